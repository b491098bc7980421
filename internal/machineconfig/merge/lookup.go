// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"reflect"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
)

// Find returns the first document of type T.
func Find[T config.Document](documents []config.Document) (T, bool) {
	for _, document := range documents {
		if typed, ok := document.(T); ok {
			return typed, true
		}
	}

	var none T

	return none, false
}

// Legacy returns the legacy document's parts, never nil.
func Legacy(documents []config.Document) (*v1alpha1.MachineConfig, *v1alpha1.ClusterConfig) {
	machine, cluster := &v1alpha1.MachineConfig{}, &v1alpha1.ClusterConfig{}

	if document, ok := Find[*v1alpha1.Config](documents); ok {
		if document.MachineConfig != nil {
			machine = document.MachineConfig
		}

		if document.ClusterConfig != nil {
			cluster = document.ClusterConfig
		}
	}

	return machine, cluster
}

// Replaces reports whether a patch replaces the field at the path as a whole instead of merging into it.
func Replaces(document config.Document, path []string) bool {
	p, err := planFor(reflect.TypeOf(document).Elem())
	if err != nil {
		return false
	}

	for _, token := range path {
		if p = p.target(); p.shape == shapeMap || p.shape == shapeList {
			p = p.elem

			continue
		}

		field := p.field(token)
		if field == nil || field.replace {
			return field != nil
		}

		p = field.plan
	}

	return false
}
