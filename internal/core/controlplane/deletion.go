// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"fmt"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// planDeletion deletes the Machines of a deleted control plane, without removing their etcd members. Unless the Cluster
// is gone, it first waits for the workers, whose drain needs the API server.
func planDeletion(p *planner) *Decision {
	if !p.ControlPlane.Deleting {
		return nil
	}

	// Once the Machines are orphaned, a stale cache cannot delete them, because deletes have preconditions.
	if p.ControlPlane.Orphaning {
		return wait(controlplanev1.PlanDeletingReason,
			"TalosControlPlane %s was deleted with --cascade=orphan: waiting for the garbage collector to orphan its Machines", p.ControlPlane.Name)
	}

	// A control plane without Machines has no reason to wait for workers.
	if p.Cluster != nil && len(p.Workers) > 0 && len(p.ours) > 0 {
		// A Machine deleted earlier still leaves etcd normally, because the workers need etcd.
		if d := planLeave(p); d != nil && Acts(d.Action) {
			return d
		}

		how := ""
		if !p.Cluster.Deleting {
			how = fmt.Sprintf(". Delete their MachineDeployments, or delete Cluster %s", p.Cluster.Name)
		}

		return wait(controlplanev1.PlanWaitingForWorkersReason, "Waiting for the workers to be deleted before deleting the control plane: %s%s", prose.Names(p.Workers), how)
	}

	hooked := p.hooked()
	undeleted := namesOf(p.live)

	switch {
	case len(hooked) > 0:
		return do(ReleaseHooks{hooked}, controlplanev1.PlanDeletingReason, "Removing the etcd hook from %s because the whole control plane is being deleted", prose.Names(hooked))
	case len(undeleted) > 0:
		return do(DeleteMachines{undeleted}, controlplanev1.PlanDeletingReason, "Deleting %s because the control plane is being deleted", prose.Names(undeleted))
	case len(p.ours) > 0 && p.Cluster == nil:
		return wait(controlplanev1.PlanMachineDeletingReason,
			"Machines are being deleted: %s. Cluster API cannot delete Machines without their Cluster: recreate the Cluster with the same name until they are gone",
			prose.Names(namesOf(p.ours)))
	case len(p.ours) > 0:
		return wait(controlplanev1.PlanMachineDeletingReason, "Machines are being deleted: %s", prose.Names(namesOf(p.ours)))
	default:
		return do(ReleaseControlPlane{}, controlplanev1.PlanDeletingReason, "All control-plane Machines have been deleted")
	}
}

// hooked lists the Machines with the etcd hook, including orphaned ones, which no other controller would release.
func (p *planner) hooked() []string {
	return p.namesWhere(func(m *Machine) bool { return m.Hook && (m.Ours || m.Orphan) })
}

// beforeInfrastructure is true until Cluster API starts deleting the Machine's infrastructure.
func (d *Deletion) beforeInfrastructure() bool {
	switch d.Stage {
	case "", clusterv1.MachineNotDeletingReason, clusterv1.MachineDeletingReason, clusterv1.MachineDeletingInternalErrorReason,
		clusterv1.MachineDeletingWaitingForPreDrainHookReason, clusterv1.MachineDeletingDrainingNodeReason,
		clusterv1.MachineDeletingWaitingForVolumeDetachReason, clusterv1.MachineDeletingWaitingForPreTerminateHookReason:
		return true
	default:
		return false
	}
}
