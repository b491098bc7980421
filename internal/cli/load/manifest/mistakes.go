// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/text/suggest"
)

// This file finds the mistakes that make a part of a cluster look like another provider's, and so leave it unchecked.

var referenceFields = []string{
	"spec.controlPlaneRef", "spec.infrastructureRef", "spec.bootstrap.configRef", "spec.template.spec.infrastructureRef", "spec.template.spec.bootstrap.configRef",
}

// checkReferences requires the API group in the references of an object of Cluster API.
func (s *Set) checkReferences(object *Object) {
	if object.GVK.GroupVersion() != clusterv1.GroupVersion {
		return
	}

	for _, field := range referenceFields {
		if ref, _, _ := unstructured.NestedStringMap(object.content, strings.Split(field, ".")...); len(ref) > 0 && ref["apiGroup"] == "" {
			s.problem(object, field+".apiGroup", "is required in %s: write the API group without a version, instead of any apiVersion", clusterv1.GroupVersion)
		}
	}
}

// intendedKind returns the kind that a misspelled one resembles in its API group, or "".
func intendedKind(gvk schema.GroupVersionKind) string {
	var names []string

	for known := range kinds {
		if known.Group == gvk.Group && known.Kind != gvk.Kind {
			names = append(names, known.Kind)
		}
	}

	return suggest.Nearest(gvk.Kind, names)
}
