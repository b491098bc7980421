// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/validation"
)

// changeOfTalosConfig allows changes that can take effect on a running machine, as Cluster API's in-place update contract
// requires, and rejects the rest. Any change is allowed before the first render, and for a MachinePool, which gets new
// instances.
func changeOfTalosConfig(_ admission.Request, before, after *bootstrapv1.TalosConfig) (field.ErrorList, []string) {
	if !isRendered(before) || isOfPool(after) {
		return nil, nil
	}

	return validation.ChangeOfRenderedConfig(before.Spec, after.Spec, before.Status.ConfigContract), nil
}

func isRendered(config *bootstrapv1.TalosConfig) bool {
	return config.Status.ConfigContract != "" || config.Status.DataSecretName != ""
}

func isOfPool(config *bootstrapv1.TalosConfig) bool {
	return util.HasOwner(config.OwnerReferences, clusterv1.GroupVersion.String(), []string{machineconfig.KindMachinePool})
}

// changeOfStorage allows every change, but warns that existing disk layouts stay unchanged.
func changeOfStorage(_ admission.Request, before, after *bootstrapv1.TalosStorage) (field.ErrorList, []string) {
	if before.Spec.Preset == after.Spec.Preset && equality.Semantic.DeepEqual(before.Spec.Volume, after.Spec.Volume) {
		return nil, nil
	}

	return nil, []string{"spec.volume: the change only affects new machines, because Talos does not change an existing disk layout"}
}

// changeOfClusterConfig allows every change, but warns if a move could not recreate the object.
func changeOfClusterConfig(_ admission.Request, _, after *bootstrapv1.TalosClusterConfig) (field.ErrorList, []string) {
	if fault := validation.NotCreatable(after); fault != "" {
		return nil, []string{fault}
	}

	return nil, nil
}
