// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
)

// Placeholders for referenced values, used when a patch is checked without its Secrets and ConfigMaps.
const (
	placeholder    = "stand-in"
	placeholderPod = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"stand-in","namespace":"kube-system"},"spec":{"containers":[{"name":"stand-in","image":"stand-in"}]}}`
)

// filledFields maps the path of each document to the fields that hold placeholders.
type filledFields map[string][]string

// has reports whether a placeholder may have caused the error. That is never true for an invalid reference.
func (f filledFields) has(fault *Error) bool {
	return fault.Reason != ReasonInvalidReference && merge.WithinAny(fault.Field, f[fault.Source.Path])
}

// sampled reports whether an error may be due to the sample value that stands in for a per-machine placeholder.
func (p *Patch) sampled(fault *Error) bool {
	// These rules are broken whatever the real value is. A secret next to a placeholder, for example, is still stored.
	certain := []rules.ID{rules.PlaintextSecret, rules.ClusterSecret, rules.ControlPlaneOnly}
	if fault.Reason == ReasonInvalidReference || slices.Contains(certain, fault.Rule) {
		return false
	}

	overlaps := func(field values.Field) bool {
		return merge.Within(fault.Field, field.Pointer) || merge.Within(field.Pointer, fault.Field)
	}

	for i, fields := range p.fields {
		if fault.Source.Path == documentPath(i) && slices.ContainsFunc(fields, overlaps) {
			return true
		}
	}

	return false
}

// withPlaceholders returns a copy in which every reference is resolved to a placeholder, and every value to a sample.
func (p *Patch) withPlaceholders() (*Patch, filledFields) {
	objects := map[ObjectKey]Object{}
	filled := filledFields{}

	for _, i := range p.waiting {
		for _, reference := range p.object.Spec.Documents[i].References() {
			object := ObjectKey{reference.Source.Kind, reference.Source.Name}
			if _, ok := objects[object]; !ok {
				objects[object] = Object{data: map[string][]byte{}}
			}

			filled[documentPath(i)] = append(filled[documentPath(i)], reference.Field)

			if reference.Pod || reference.Object {
				objects[object].data[reference.Source.Key] = []byte(placeholderPod)
			} else if objects[object].data[reference.Source.Key] == nil {
				objects[object].data[reference.Source.Key] = []byte(placeholder)
			}
		}
	}

	references := NewReferences(objects)
	references.reserved = reservedNames(p.object.Spec.ClusterName, nil)

	return p.resolve(references, func(field values.Field) (string, error) { return field.Sample(), nil }), filled
}
