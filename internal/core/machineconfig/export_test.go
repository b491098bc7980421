// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/targeting"
)

// TalosPatch builds a patch from a document in Talos' format, so that tests can check the merged config with values
// that the API types reject. The patch is in the object's layer and targets its cluster.
func TalosPatch(object *bootstrapv1.TalosConfigPatch, document string) (*Patch, error) {
	loaded, err := merge.Load([]byte(document))
	if err != nil {
		return nil, err
	}

	return &Patch{
		selects: targeting.Machines(object.Spec.MachineTargeting), object: object, layer: Layer(object.Spec.Layer), documents: []*merge.Patch{loaded},
		size: func() int { return encodedSize(object) },
	}, nil
}
