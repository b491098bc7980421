// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"bytes"
	"cmp"
	"errors"
	"reflect"
	"strings"

	xmaps "github.com/siderolabs/gen/maps"
	"github.com/siderolabs/gen/xslices"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	sigsyaml "sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Compare checks that converting the files of a kustomization has the same result as converting its output. It takes
// the output before and after, and the Secrets of the files. An error names the first difference, and quotes no value.
func Compare(before, after, credentials []byte, options Options) error {
	options.Secrets = true

	converted, err := Convert(xslices.Map(manifest.Split("", before), func(d manifest.Document) convert.Document {
		return convert.Document{LinesBefore: d.Line - 1, Data: d.Data}
	}), options)
	if invalid, ok := errors.AsType[*convert.Error](err); ok {
		return errors.New(invalid.Faults[0].String())
	}

	if err != nil {
		return err
	}

	want, wantErr := clustersIn(append(converted.Documents, converted.Secrets)...)

	got, gotErr := clustersIn(after, credentials)
	if err = cmp.Or(wantErr, gotErr); err != nil {
		return err
	}

	if path := firstDifference(want, got); len(path) > 0 {
		return errors.New(prose.JoinNonEmpty(" in ", path[0]+" would differ", strings.Join(path[1:], ".")))
	}

	return nil
}

type output []*unstructured.Unstructured

// clustersIn returns the objects that define clusters, by a name for messages. Patches and their values stand in place
// of the references to them, because generated names do not matter.
func clustersIn(streams ...[]byte) (map[string]any, error) {
	var objects output

	for _, document := range manifest.Split("", bytes.Join(streams, []byte("\n---\n"))) {
		object := &unstructured.Unstructured{}
		if sigsyaml.Unmarshal(document.Data, &object.Object) != nil {
			return nil, errors.New("its output is not valid YAML until its variables are substituted")
		}

		objects = append(objects, object)
	}

	clusters := map[string]any{}

	for _, o := range objects {
		name := o.GetKind() + " " + prose.JoinNonEmpty("/", o.GetNamespace(), o.GetName())
		group := o.GroupVersionKind().Group

		switch {
		case o.GetKind() == machineconfig.KindTalosConfigPatch:
		case o.GetKind() == machineconfig.KindTalosClusterConfig:
			clusters[name] = map[string]any{"spec": o.Object["spec"]}
		case strings.HasPrefix(o.GetKind(), "Talos"):
			clusters[name] = objects.inline(o.GetNamespace(), "", o.Object)
		case strings.HasSuffix(group, clusterv1.GroupVersion.Group):
			clusters[name] = o.Object
		}
	}

	return clusters, nil
}

// inline returns a copy of a field's value, in which each reference that can be resolved is replaced with its target.
func (objects output) inline(namespace, field string, value any) any {
	switch value := value.(type) {
	case []any:
		return xslices.Map(value, func(item any) any { return objects.inline(namespace, field, item) })
	case map[string]any:
		if target := objects.resolve(namespace, field, value); target != nil {
			return objects.inline(namespace, "", target)
		}

		return xmaps.Map(value, func(name string, each any) (string, any) { return name, objects.inline(namespace, name, each) })
	default:
		return value
	}
}

// resolve returns the patch spec, or the value of a Secret or ConfigMap, that a reference in field points to.
func (objects output) resolve(namespace, field string, ref map[string]any) (target any) {
	key, _ := ref["key"].(string)
	kind := "Secret"
	path := []string{"stringData", key}

	switch field {
	case "patchRefs":
		kind = machineconfig.KindTalosConfigPatch
		path = []string{"spec"}
	case "configMapKeyRef":
		kind = "ConfigMap"
		path = []string{"data", key}
	}

	for _, o := range objects {
		// A Secret in another namespace is a fallback, because no kustomization sets the namespace in the secrets file.
		if o.GetKind() == kind && o.GetName() == ref["name"] && (o.GetNamespace() == namespace || (kind == "Secret" && target == nil)) {
			target, _, _ = unstructured.NestedFieldNoCopy(o.Object, path...)
		}
	}

	return target
}

// firstDifference returns the keys that lead to a value which differs, or nil. An empty map equals a missing one.
func firstDifference(want, got map[string]any) []string {
	for _, key := range sets.List(sets.KeySet(want).Union(sets.KeySet(got))) {
		a, aIsMap := want[key].(map[string]any)
		b, bIsMap := got[key].(map[string]any)
		areMaps := (aIsMap || want[key] == nil) && (bIsMap || got[key] == nil)

		if below := firstDifference(a, b); below != nil || (!areMaps && !reflect.DeepEqual(want[key], got[key])) {
			return append([]string{key}, below...)
		}
	}

	return nil
}
