// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// contract: the delete-machine annotation is respected, and failure domains are balanced.
func TestScalingChoosesWhichMachineToAddOrDelete(t *testing.T) {
	t.Parallel()
	checkDecisions(t, map[string]planCase{
		"too few, and the infrastructure is gone": {
			3, with(wantReplicas(5), noInfrastructure), wait(controlplanev1.PlanWaitingForInfrastructureReason),
		},
		"too few, and the secrets are gone": {3, with(wantReplicas(5), noSecrets), wait(controlplanev1.PlanWaitingForSecretsReason)},
		"too few, and an operation is running": {
			3, func(s *controlplane.Snapshot) {
				s.ControlPlane.Spec.Replicas = ptr.To[int32](5)
				s.Machines[0].Operation = "upgrade to Talos v1.14.1"
			},
			decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"too few, and the topology is ahead": {3, with(wantReplicas(5), topologyAhead), wait(controlplanev1.PlanWaitingForTopologyReason)},
		"too few, and the topology is at this step": {
			3, func(s *controlplane.Snapshot) {
				s.ControlPlane.Spec.Replicas = ptr.To[int32](5)
				s.Cluster.TopologyVersion, s.Cluster.UpgradeStep = "v1.37.0", "v1.36.1"
			},
			decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"too few, and one condition is unknown": {
			3, func(s *controlplane.Snapshot) {
				s.ControlPlane.Spec.Replicas = ptr.To[int32](5)
				s.Machines[2].Conditions = slices.Clone(s.Machines[2].Conditions)
				s.Machines[2].Conditions[4].Status = metav1.ConditionUnknown
			},
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and a new Machine's scheduler is still starting": {
			3, func(s *controlplane.Snapshot) {
				s.ControlPlane.Spec.Replicas = ptr.To[int32](5)
				s.Machines[2].Created, s.Machines[2].ComponentsStarting = s.Now, true
				s.Machines[2].Conditions = slices.Clone(s.Machines[2].Conditions)
				s.Machines[2].Conditions[2].Status = metav1.ConditionFalse
			},
			wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and one condition is missing": {
			3, func(s *controlplane.Snapshot) {
				s.ControlPlane.Spec.Replicas = ptr.To[int32](5)
				s.Machines[2].Conditions = s.Machines[2].Conditions[:4]
			},
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and the Cluster is being deleted": {3, with(wantReplicas(5), clusterDeleting), wait(controlplanev1.PlanClusterDeletingReason)},
		"the failure domain with the fewest Machines": {
			3, func(s *controlplane.Snapshot) {
				s.ControlPlane.Spec.Replicas = ptr.To[int32](5)
				s.Cluster.FailureDomains = []string{"c", "b", "a"}
				s.Machines[0].FailureDomain, s.Machines[1].FailureDomain, s.Machines[2].FailureDomain = "a", "b", "a"
			},
			decision{controlplane.CreateMachine{FailureDomain: "c"}, controlplanev1.PlanScalingUpReason},
		},
		"too many: the one with the delete-machine annotation": {
			5, with(wantReplicas(3), deleteRequested(3)), decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanScalingDownReason},
		},
		"too many: the one outside the control-plane failure domains": {
			5, func(s *controlplane.Snapshot) {
				s.ControlPlane.Spec.Replicas = ptr.To[int32](3)
				s.Cluster.FailureDomains = []string{"a"}

				for i := range s.Machines {
					s.Machines[i].FailureDomain = "a"
				}

				s.Machines[2].FailureDomain = "old"
			},
			decision{controlplane.DeleteMachine{Machine: "cp03"}, controlplanev1.PlanScalingDownReason},
		},
		"too many: the unhealthy one": {
			5, with(wantReplicas(3), remediating("cp04"), toRemediate(3)),
			decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanRemediatingReason},
		},
		"too many: the dead one before an outdated one": {
			5, with(wantReplicas(3), dead(3), outdatedByRolloutAfter(controlplanev1.OnDeleteRollout)),
			decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanScalingDownReason},
		},
		"too many, and two are dead": {
			5, with(wantReplicas(3), dead(2, 3)), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
	})
}

func TestOutdatedMachinesAreReplacedWhenOthersAreHealthy(t *testing.T) {
	t.Parallel()
	checkDecisions(t, map[string]planCase{
		"created before spec.rollout.after, in place": {
			3, outdatedByRolloutAfter(controlplanev1.InPlaceRollout), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"created before spec.rollout.after, on deletion": {
			3, outdatedByRolloutAfter(controlplanev1.OnDeleteRollout), wait(controlplanev1.PlanOnDeleteReason),
		},
		"outdated: a new Machine is created first": {
			3, outdated(0, 1, 2), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"outdated, maxSurge is 0, and the template is missing": {
			3, with(outdated(0, 1, 2), noTemplate, noSurge), wait(controlplanev1.PlanWaitingForTemplateReason),
		},
		"outdated and unhealthy, and the template is missing": {
			3, with(outdated(0, 1, 2), noTemplate, talosUnhealthy(1)), wait(controlplanev1.PlanWaitingForTemplateReason),
		},
		"unhealthy, and the template is missing": {
			3, with(remediating("cp02"), toRemediate(1), noTemplate), wait(controlplanev1.MachineRemediationDeferredReason),
		},
		"outdated and unhealthy, with the others healthy: it is replaced first": {
			3, with(outdated(1), dead(1)), decision{controlplane.DeleteMachine{Machine: "cp02"}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is outdated, and its Talos is unhealthy": {
			1, with(outdated(0), talosUnhealthy(0)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is deleted, and its Talos is unhealthy": {
			1, with(atItsHook(0), talosUnhealthy(0)), decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"all outdated, and Talos is unhealthy on all": {
			3, with(outdated(0, 1, 2), talosUnhealthy(0, 1, 2)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, Talos is unhealthy on all, and maxSurge is 0": {
			3, with(outdated(0, 1, 2), talosUnhealthy(0, 1, 2), noSurge),
			decision{controlplane.DeleteMachine{Machine: "cp01"}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, Talos is unhealthy on all, and one is shutting down": {
			3, func(s *controlplane.Snapshot) {
				outdated(0, 1, 2)(s)
				talosUnhealthy(0, 1, 2)(s)

				s.Machines[1].Steady = false
			},
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"outdated, and Talos is unhealthy on an up-to-date one": {
			3, with(outdated(0, 1), talosUnhealthy(2)), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"the only one outdated, and without a scheduler": {
			1, with(outdated(0), schedulerUnhealthy(0)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is deleted, and has no scheduler": {
			1, with(atItsHook(0), schedulerUnhealthy(0)), decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"all outdated, and none has a scheduler": {
			3, with(outdated(0, 1, 2), schedulerUnhealthy(0, 1, 2)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, none has a scheduler, and maxSurge is 0": {
			3, with(outdated(0, 1, 2), schedulerUnhealthy(0, 1, 2), noSurge),
			decision{controlplane.DeleteMachine{Machine: "cp01"}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, and the one with the only scheduler is marked for deletion": {
			3, with(outdated(0, 1, 2), schedulerUnhealthy(0, 1), deleteRequested(2), noSurge), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"none has a scheduler, and all are up to date": {
			3, with(wantReplicas(5), schedulerUnhealthy(0, 1, 2)), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and one has a Node and runs no control plane": {
			3, with(wantReplicas(5), failing(2, controlplane.StartWait, controlplanev1.MachineComponentMissingReason)),
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and the control plane of a new one does not start": {
			3, with(wantReplicas(5), failing(2, 0, controlplanev1.MachineComponentNotReadyReason)), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"enough, and one has a Node and runs no control plane yet": {
			3, failing(2, 0, controlplanev1.MachineComponentMissingReason), wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and one has a Node and runs no control plane yet": {
			3, with(wantReplicas(5), failing(2, controlplane.StartWait-time.Second, controlplanev1.MachineComponentMissingReason)),
			wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and Talos is unhealthy on one": {3, with(wantReplicas(5), talosUnhealthy(1)), wait(controlplanev1.PlanMachineUnhealthyReason)},
		"one was remediated, and Talos is unhealthy on all": {
			3, with(wantReplicas(5), remediating("gone"), talosUnhealthy(0, 1, 2)),
			decision{controlplane.CreateMachine{Remediation: &controlplane.RemediationRecord{Machine: "gone"}}, controlplanev1.PlanRemediatingReason},
		},
		"outdated, and another is unhealthy": {3, with(outdated(1), dead(2)), wait(controlplanev1.PlanMachineUnhealthyReason)},
		"the only one is outdated and unhealthy": {
			1, func(s *controlplane.Snapshot) {
				outdated(0)(s)
				s.Machines[0].Conditions = nil
			},
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
	})
}
