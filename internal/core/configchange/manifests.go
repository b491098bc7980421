// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Manifest is an inline or extra manifest of a config.
type Manifest struct {
	// ID is that of Talos' Manifest resource: a priority and the Name.
	ID, Name string

	// URL is empty for an inline manifest.
	URL string

	// content may hold secrets.
	content string
}

// ExtraManifests returns a control plane's inline and extra manifests (Talos' ControlPlaneExtraManifestsController).
func (c Config) ExtraManifests(talos version.Talos) []Manifest {
	if c.isWorker() {
		return nil
	}

	var all []Manifest

	add := func(priority string, name, url, content any) {
		all = append(all, Manifest{ID: priority + "-" + stringOf(name), Name: stringOf(name), URL: stringOf(url), content: stringOf(content)})
	}
	inCluster := func(path ...string) []any {
		items, _ := lookup(c.fields(legacyKind, "")["cluster"], path).([]any)

		return items
	}

	// The priority orders the manifests, and is part of the ID that Talos gives each one.
	cniPriority := "05"
	if talos.Contract().AtLeast(14) {
		cniPriority = "99"
	}

	for _, url := range inCluster("network", "cni", "urls") {
		add(cniPriority, url, url, nil)
	}

	for _, url := range inCluster("externalCloudProvider", "manifests") {
		add("30", url, url, nil)
	}

	for _, url := range inCluster("extraManifests") {
		add("99", url, url, nil)
	}

	for _, inline := range inCluster("inlineManifests") {
		add("99", lookup(inline, []string{"name"}), nil, lookup(inline, []string{"contents"}))
	}

	for _, d := range c.documents {
		if d.kind == "KubeExternalManifestConfig" || d.kind == "KubeInlineManifestConfig" {
			add("99", d.name, d.fields["url"], d.fields["manifest"])
		}
	}

	return all
}

func stringOf(value any) string {
	text, _ := value.(string)

	return text
}

// Objects decodes an inline manifest as Talos does. Errors never quote the content, which may be secret. aliases limits
// YAML alias expansion, so pass the same one for all manifests whose objects are in memory together.
func (m Manifest) Objects(aliases *yamlsyntax.AliasBudget) ([]map[string]any, error) {
	if err := aliases.Spend([]byte(m.content)); err != nil {
		return nil, fmt.Errorf("inline manifest %s: %w", m.Name, err)
	}

	objects, err := decodeObjects(m.content)
	if err != nil {
		return nil, fmt.Errorf("inline manifest %s is not a series of Kubernetes objects", m.Name)
	}

	return objects, nil
}

func decodeObjects(content string) ([]map[string]any, error) {
	var objects []map[string]any

	for reader := utilyaml.NewYAMLReader(bufio.NewReader(strings.NewReader(content))); ; {
		text, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return objects, nil
		}

		object := &unstructured.Unstructured{}
		if err = errors.Join(err, utilyaml.Unmarshal(text, &object.Object)); err != nil {
			return nil, err
		}

		if object.IsList() {
			err = object.EachListItem(func(item runtime.Object) error {
				fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(item)
				objects = append(objects, fields)

				return err
			})
		} else if len(object.Object) > 0 {
			objects = append(objects, object.Object)
		}

		if err != nil {
			return nil, err
		}
	}
}

// ManifestChange is a manifest before and after a change. One that is added or removed is zero on the other side.
type ManifestChange struct {
	ID            string
	Before, After Manifest
}

// ChangedManifests returns the inline and extra manifests that differ between two configs. A manifest counts as
// unchanged if it only moves to its own document, or only gets another name or other headers.
func ChangedManifests(running, desired Config, talos version.Talos) []ManifestChange {
	var changes []ManifestChange

	before, after := running.ExtraManifests(talos), desired.ExtraManifests(talos)

	for _, manifest := range slices.Concat(after, before) {
		change := ManifestChange{ID: manifest.ID, Before: withID(before, manifest.ID), After: withID(after, manifest.ID)}
		unchanged := change.Before.isAmong(after) && change.After.isAmong(before)

		if !unchanged && !slices.Contains(changes, change) {
			changes = append(changes, change)
		}
	}

	return changes
}

// isAmong reports whether one of the manifests has m's URL and content. It is true for a zero m, which means none.
func (m Manifest) isAmong(manifests []Manifest) bool {
	return m.ID == "" || slices.ContainsFunc(manifests, func(other Manifest) bool { return other.URL == m.URL && other.content == m.content })
}

func withID(manifests []Manifest, id string) Manifest {
	return lists.First(manifests, func(m Manifest) bool { return m.ID == id })
}

// ManifestNotes describes what a config change does to the objects of inline and extra manifests.
func ManifestNotes(running, desired Config, talos version.Talos, prune bool) []string {
	fate := "stay in the cluster, unless nodeOperations.pruneManifests is set"
	if prune {
		fate = "are deleted, except for namespaces, CRDs, volumes and what another tool has taken over"
	}

	var notes []string

	remaining := objectsByName(desired.ExtraManifests(talos)...)

	for _, change := range ChangedManifests(running, desired, talos) {
		before, after := objectsByName(change.Before), objectsByName(change.After)
		changed := namesWhere(after, func(name string) bool { return !reflect.DeepEqual(before[name], after[name]) })
		removed := namesWhere(before, func(name string) bool { return remaining[name] == nil })

		switch {
		case len(changed) > 0:
			notes = append(notes, fmt.Sprintf("manifest %s is applied to the cluster, with changes to %s", change.After.Name, prose.Names(changed)))
		case change.After.ID != "":
			notes = append(notes, fmt.Sprintf("manifest %s is applied to the cluster", change.After.Name))
		}

		switch {
		case len(removed) > 0:
			notes = append(notes, fmt.Sprintf("objects that leave manifest %s %s: %s", change.Before.Name, fate, strings.Join(removed, ", ")))
		case change.Before.URL != "":
			notes = append(notes, fmt.Sprintf("objects that only %s has %s", change.Before.URL, fate))
		}
	}

	return notes
}

// objectsByName maps "KIND [NAMESPACE/]NAME" to each object. It skips unreadable manifests, which validation reports.
func objectsByName(manifests ...Manifest) map[string]map[string]any {
	byName := map[string]map[string]any{}
	aliases := &yamlsyntax.AliasBudget{}

	for _, manifest := range manifests {
		objects, _ := manifest.Objects(aliases)

		for _, fields := range objects {
			object := unstructured.Unstructured{Object: fields}
			name := object.GetName()

			if namespace := object.GetNamespace(); namespace != "" && namespace != metav1.NamespaceDefault {
				name = namespace + "/" + name
			}

			byName[object.GetKind()+" "+name] = fields
		}
	}

	return byName
}

func namesWhere(objects map[string]map[string]any, keep func(name string) bool) []string {
	return xslices.Filter(slices.Sorted(maps.Keys(objects)), keep)
}
