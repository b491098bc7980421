// SPDX-License-Identifier: Apache-2.0

package clusterctl

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/tools/release"
)

// Settings that exist only in the simulated earlier release, so that upgrade tests can check their removal.
const (
	// EarlierRole is the name of a Role that only the earlier release has.
	EarlierRole = "earlier-role"

	// EarlierArgument is a manager flag that only the earlier release has.
	EarlierArgument = "--sync-period=11m"
)

// LaterFields lists the spec fields missing from the earlier version, by provider and CRD.
var LaterFields = map[string]map[string]string{
	"bootstrap-ichor":     {"talosconfigpatches.bootstrap.ichor.maesh.dev": "priority"},
	"control-plane-ichor": {"taloscontrolplanes.controlplane.ichor.maesh.dev": "remediation"},
}

// makeEarlier edits a provider's components to simulate an earlier version for upgrade tests. It removes a CRD field,
// and adds a manager flag and an object that the upgrade must remove.
func makeEarlier(repository, label, file string) error {
	path := filepath.Join(repository, label, EarlierVersion, file)

	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}

	objects, err := management.DecodeYAML(content)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}

	namespace := ""
	changed := 0

	for _, object := range objects {
		switch object.GetKind() {
		case "Deployment":
			namespace = object.GetNamespace()
			err = addArgument(object)
			changed++
		case "CustomResourceDefinition":
			if field, ok := LaterFields[label][object.GetName()]; ok {
				err = dropField(object, field)
				changed++
			}
		}

		if err != nil {
			return fmt.Errorf("%s: %s %s: %w", path, object.GetKind(), object.GetName(), err)
		}
	}

	if want := 1 + len(LaterFields[label]); changed != want {
		return fmt.Errorf("%s: %d objects could be made those of an earlier version, and not %d", path, changed, want)
	}

	objects = append(objects, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role",
		"metadata": map[string]any{
			"name": EarlierRole, "namespace": namespace, "labels": map[string]any{"cluster.x-k8s.io/provider": label},
		},
	}})

	var made bytes.Buffer

	for _, object := range objects {
		manifest, err := yaml.Marshal(object.Object)
		if err != nil {
			return err
		}

		made.WriteString("---\n")
		made.Write(manifest)
	}

	return os.WriteFile(path, made.Bytes(), 0o644)
}

// makeAllEarlier calls makeEarlier for each released provider.
func makeAllEarlier(repository string, providers []release.Provider) error {
	for _, provider := range providers {
		if provider.RepositoryOnly {
			continue
		}

		if err := makeEarlier(repository, provider.Label, provider.ComponentsFile); err != nil {
			return err
		}
	}

	return nil
}

func addArgument(deployment *unstructured.Unstructured) error {
	containers, _, err := unstructured.NestedSlice(deployment.Object, "spec", "template", "spec", "containers")
	if err != nil {
		return err
	}

	container, ok := containers[0].(map[string]any)
	if !ok {
		return fmt.Errorf("the container is a %T", containers[0])
	}

	arguments, _, err := unstructured.NestedStringSlice(container, "args")
	if err != nil {
		return err
	}

	if err := unstructured.SetNestedStringSlice(container, append(arguments, EarlierArgument), "args"); err != nil {
		return err
	}

	return unstructured.SetNestedSlice(deployment.Object, containers, "spec", "template", "spec", "containers")
}

// dropField removes a spec field from a single-version CRD.
func dropField(definition *unstructured.Unstructured, field string) error {
	versions, _, err := unstructured.NestedSlice(definition.Object, "spec", "versions")
	if err != nil {
		return err
	}

	version, ok := versions[0].(map[string]any)
	if !ok || len(versions) != 1 {
		return fmt.Errorf("there are %d versions, the first a %T", len(versions), versions[0])
	}

	path := []string{"schema", "openAPIV3Schema", "properties", "spec", "properties", field}
	if _, found, err := unstructured.NestedMap(version, path...); !found {
		return fmt.Errorf("spec has no field %s: %w", field, err)
	}

	unstructured.RemoveNestedField(version, path...)

	return unstructured.SetNestedSlice(definition.Object, versions, "spec", "versions")
}
