// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
)

// convertibleKinds are the kinds of Sidero's providers, which have the names of Ichor's.
var convertibleKinds = []schema.GroupKind{
	{Group: "bootstrap.cluster.x-k8s.io", Kind: "TalosConfig"},
	{Group: "bootstrap.cluster.x-k8s.io", Kind: "TalosConfigTemplate"},
	{Group: "controlplane.cluster.x-k8s.io", Kind: "TalosControlPlane"},
	{Group: "controlplane.cluster.x-k8s.io", Kind: "TalosControlPlaneTemplate"},
}

// CheckGroups returns an error for each of Ichor's kinds that the documents have in another API group, for a command
// that does not load them. It ignores the documents that do not parse.
func CheckGroups(documents []Document, rules *admission.Rules) error {
	var errs []error

	for _, document := range documents {
		found, _ := parse(document, "")

		for _, object := range found {
			for _, problem := range wrongGroups(object, rules.Kinds()) {
				errs = append(errs, fmt.Errorf("%s: %s %s: %s: %s", object.At(problem.Field), object.Kind, object.Name, problem.Field, problem.Message))
			}
		}
	}

	return errors.Join(errs...)
}

// wrongGroups reports an object, or a reference in it, that has one of Ichor's kinds with another API group. It would
// be mistaken for another provider's, and be left out of the machine configs.
func wrongGroups(object *Object, ichorKinds []schema.GroupVersionKind) []Problem {
	if api, wrong := apiOf(object.GVK.GroupKind(), ichorKinds); wrong {
		return []Problem{{Object: object, Field: "apiVersion", Message: fmt.Sprintf("is %s, but the kind belongs to Ichor: use %s", object.GVK.GroupVersion(), api)}}
	}

	if group := object.GVK.Group; group != clusterv1.GroupVersion.Group && group != controlplanev1.GroupVersion.Group {
		return nil
	}

	return wrongReferences(object, "spec", object.content["spec"], ichorKinds)
}

// wrongReferences finds the references below a value that name one of Ichor's kinds with another API group.
func wrongReferences(object *Object, path string, value any, ichorKinds []schema.GroupVersionKind) (problems []Problem) {
	items, _ := value.([]any)
	for i, item := range items {
		problems = append(problems, wrongReferences(object, fmt.Sprintf("%s[%d]", path, i), item, ichorKinds)...)
	}

	fields, _ := value.(map[string]any)
	kind, _ := fields["kind"].(string)

	for _, key := range slices.Sorted(maps.Keys(fields)) {
		written, _ := fields[key].(string)
		if (key != "apiGroup" && key != "apiVersion") || written == "" {
			problems = append(problems, wrongReferences(object, path+"."+key, fields[key], ichorKinds)...)

			continue
		}

		group, _, _ := strings.Cut(written, "/")
		if api, wrong := apiOf(schema.GroupKind{Group: group, Kind: kind}, ichorKinds); wrong {
			problems = append(problems, Problem{
				Object: object, Field: path + "." + key, Message: fmt.Sprintf("is %s, but %s belongs to Ichor: use the API group %s", written, kind, api.Group),
			})
		}
	}

	return problems
}

// apiOf returns Ichor's API for a kind or its list, and whether written has another group, except Sidero's.
func apiOf(written schema.GroupKind, ichorKinds []schema.GroupVersionKind) (api schema.GroupVersion, wrong bool) {
	written.Kind = strings.TrimSuffix(written.Kind, "List")

	for _, gvk := range ichorKinds {
		if gvk.Kind == written.Kind {
			return gvk.GroupVersion(), gvk.Group != written.Group && !slices.Contains(convertibleKinds, written)
		}
	}

	return api, false
}
