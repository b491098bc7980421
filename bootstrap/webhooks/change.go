// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/validation"
)

// changeOfTalosConfig allows only changes that can reach a running machine, as Cluster API's in-place update contract
// requires. Any change is allowed before the first render, and for a MachinePool, which gets new instances.
func changeOfTalosConfig(_ admission.Request, before, after *bootstrapv1.TalosConfig) (field.ErrorList, []string) {
	rendered := before.Status.ConfigContract != "" || before.Status.DataSecretName != ""
	ofPool := util.HasOwner(after.OwnerReferences, clusterv1.GroupVersion.String(), []string{machineconfig.KindMachinePool})

	if !rendered || ofPool {
		return nil, nil
	}

	return validation.ChangeOfRenderedConfig(before.Spec, after.Spec, before.Status.ConfigContract), nil
}

// changeOfStorage allows every change, but warns if a volume, which may already exist on nodes, is changed or removed.
func changeOfStorage(_ admission.Request, before, after *bootstrapv1.TalosStorage) (field.ErrorList, []string) {
	for _, old := range storage.Disks(&before.Spec) {
		kept := slices.ContainsFunc(storage.Disks(&after.Spec), func(disk storage.Disk) bool {
			return disk.VolumeID == old.VolumeID && equality.Semantic.DeepEqual(disk.Volume, old.Volume)
		})

		if !kept {
			return nil, []string{"volume " + old.VolumeID + " changes: a node that lacks it gets the change, but an existing volume can only grow, " +
				"which reboots its node; " + prose.ForCluster(prose.Command("plan"), after.Namespace, after.Spec.ClusterName) + " shows the result for each node"}
		}
	}

	return nil, nil
}

// changeOfClusterConfig allows every change, but warns if a move could not recreate the object.
func changeOfClusterConfig(_ admission.Request, _, after *bootstrapv1.TalosClusterConfig) (field.ErrorList, []string) {
	if fault := validation.NotCreatable(after); fault != "" {
		return nil, []string{fault}
	}

	return nil, nil
}
