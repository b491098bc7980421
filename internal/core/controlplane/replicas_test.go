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

func TestScalingUpWaitsForItsPreconditionsAndForHealthyMachines(t *testing.T) {
	t.Parallel()
	checkDecisions(t, map[string]planCase{
		"too few, and the infrastructure is gone": {
			settled(3), with(wantReplicas(5), noInfrastructure), wait(controlplanev1.PlanWaitingForInfrastructureReason),
		},
		"too few, and the secrets are gone": {settled(3), with(wantReplicas(5), noSecrets), wait(controlplanev1.PlanWaitingForSecretsReason)},
		"too few, and an operation is running": {
			settled(3), with(wantReplicas(5), rebooting(cp01)), decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"too few, and the topology is ahead": {settled(3), with(wantReplicas(5), topologyAhead), wait(controlplanev1.PlanWaitingForTopologyReason)},
		"too few, and the topology is at this step": {
			settled(3), with(wantReplicas(5), topologyAhead, func(s *controlplane.Snapshot) { s.Cluster.UpgradeStep = "v1.36.1" }),
			decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"too few, and one condition is unknown": {
			settled(3), func(s *controlplane.Snapshot) {
				s.ControlPlane.Spec.Replicas = ptr.To[int32](5)
				s.Machines[cp03].Conditions = slices.Clone(s.Machines[cp03].Conditions)
				s.Machines[cp03].Conditions[4].Status = metav1.ConditionUnknown
			},
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and a new Machine's scheduler is still starting": {
			settled(3), with(wantReplicas(5), schedulerUnhealthy(cp03), func(s *controlplane.Snapshot) {
				s.Machines[cp03].Created, s.Machines[cp03].ComponentsStarting = s.Now, true
			}),
			wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and one condition is missing": {
			settled(3), with(wantReplicas(5), func(s *controlplane.Snapshot) { s.Machines[cp03].Conditions = allHealthy[:4] }),
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and the Cluster is being deleted": {settled(3), with(wantReplicas(5), clusterDeleting), wait(controlplanev1.PlanClusterDeletingReason)},
		"none has a scheduler, and all are up to date": {
			settled(3), with(wantReplicas(5), schedulerUnhealthy(cp01, cp02, cp03)), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and one has a Node and runs no control plane": {
			settled(3), with(wantReplicas(5), failing(cp03, controlplane.StartWait, controlplanev1.MachineComponentMissingReason)),
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and the control plane of a new one does not start": {
			settled(3), with(wantReplicas(5), failing(cp03, 0, controlplanev1.MachineComponentNotReadyReason)), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"enough, and one has a Node and runs no control plane yet": {
			settled(3), failing(cp03, 0, controlplanev1.MachineComponentMissingReason), wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and one has a Node and runs no control plane yet": {
			settled(3), with(wantReplicas(5), failing(cp03, controlplane.StartWait-time.Second, controlplanev1.MachineComponentMissingReason)),
			wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and Talos is unhealthy on one": {settled(3), with(wantReplicas(5), talosUnhealthy(cp02)), wait(controlplanev1.PlanMachineUnhealthyReason)},
		"one was remediated, and Talos is unhealthy on all": {
			settled(3), with(wantReplicas(5), remediating("gone"), talosUnhealthy(cp01, cp02, cp03)),
			decision{controlplane.CreateMachine{Remediation: &controlplane.RemediationRecord{Machine: "gone"}}, controlplanev1.PlanRemediatingReason},
		},
	})
}

// contract: the delete-machine annotation is respected, and failure domains are balanced.
func TestScalingBalancesFailureDomainsAndDeletesMarkedOrUnhealthyMachinesFirst(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"the failure domain with the fewest Machines": {
			settled(3), func(s *controlplane.Snapshot) {
				s.ControlPlane.Spec.Replicas = ptr.To[int32](5)
				s.Cluster.FailureDomains = []string{"c", "b", "a"}
				s.Machines[cp01].FailureDomain, s.Machines[cp02].FailureDomain, s.Machines[cp03].FailureDomain = "a", "b", "a"
			},
			decision{controlplane.CreateMachine{FailureDomain: "c"}, controlplanev1.PlanScalingUpReason},
		},
		"too many: the one with the delete-machine annotation": {
			settled(5), with(wantReplicas(3), deleteRequested(cp04)), decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanScalingDownReason},
		},
		"too many: the one outside the control-plane failure domains": {
			settled(5), func(s *controlplane.Snapshot) {
				s.ControlPlane.Spec.Replicas = ptr.To[int32](3)
				s.Cluster.FailureDomains = []string{"a"}

				for i := range s.Machines {
					s.Machines[i].FailureDomain = "a"
				}

				s.Machines[cp03].FailureDomain = "old"
			},
			decision{controlplane.DeleteMachine{Machine: "cp03"}, controlplanev1.PlanScalingDownReason},
		},
		"too many: the unhealthy one": {
			settled(5), with(wantReplicas(3), remediating("cp04"), toRemediate(cp04)),
			decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanRemediatingReason},
		},
		"too many: the dead one before an outdated one": {
			settled(5), with(wantReplicas(3), dead(cp04), outdatedByRolloutAfter(controlplanev1.OnDeleteRollout)),
			decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanScalingDownReason},
		},
		"too many, and two are dead": {settled(5), with(wantReplicas(3), dead(cp03, cp04)), wait(controlplanev1.PlanMachineUnhealthyReason)},
	})
}

func TestOutdatedMachinesAreReplacedWhenOthersAreHealthy(t *testing.T) {
	t.Parallel()
	checkDecisions(t, map[string]planCase{
		"created before spec.rollout.after, in place": {
			settled(3), outdatedByRolloutAfter(controlplanev1.InPlaceRollout), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"created before spec.rollout.after, on deletion": {
			settled(3), outdatedByRolloutAfter(controlplanev1.OnDeleteRollout), wait(controlplanev1.PlanOnDeleteReason),
		},
		"outdated: a new Machine is created first": {
			settled(3), outdated(cp01, cp02, cp03), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"outdated, maxSurge is 0, and the template is missing": {
			settled(3), with(outdated(cp01, cp02, cp03), noTemplate, noSurge), wait(controlplanev1.PlanWaitingForTemplateReason),
		},
		"outdated and unhealthy, and the template is missing": {
			settled(3), with(outdated(cp01, cp02, cp03), noTemplate, talosUnhealthy(cp02)), wait(controlplanev1.PlanWaitingForTemplateReason),
		},
		"unhealthy, and the template is missing": {
			settled(3), with(remediating("cp02"), toRemediate(cp02), noTemplate), wait(controlplanev1.MachineRemediationDeferredReason),
		},
		"outdated and unhealthy, with the others healthy: it is replaced first": {
			settled(3), with(outdated(cp02), dead(cp02)), decision{controlplane.DeleteMachine{Machine: "cp02"}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is outdated, and its Talos is unhealthy": {
			settled(1), with(outdated(cp01), talosUnhealthy(cp01)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is deleted, and its Talos is unhealthy": {
			settled(1), with(atItsHook(cp01), talosUnhealthy(cp01)), decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"all outdated, and Talos is unhealthy on all": {
			settled(3), with(outdated(cp01, cp02, cp03), talosUnhealthy(cp01, cp02, cp03)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, Talos is unhealthy on all, and maxSurge is 0": {
			settled(3), with(outdated(cp01, cp02, cp03), talosUnhealthy(cp01, cp02, cp03), noSurge),
			decision{controlplane.DeleteMachine{Machine: "cp01"}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, Talos is unhealthy on all, and one is shutting down": {
			settled(3), with(outdated(cp01, cp02, cp03), talosUnhealthy(cp01, cp02, cp03), func(s *controlplane.Snapshot) { s.Machines[cp02].Steady = false }),
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"outdated, and Talos is unhealthy on an up-to-date one": {
			settled(3), with(outdated(cp01, cp02), talosUnhealthy(cp03)), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"the only one outdated, and without a scheduler": {
			settled(1), with(outdated(cp01), schedulerUnhealthy(cp01)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is deleted, and has no scheduler": {
			settled(1), with(atItsHook(cp01), schedulerUnhealthy(cp01)), decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"all outdated, and none has a scheduler": {
			settled(3), with(outdated(cp01, cp02, cp03), schedulerUnhealthy(cp01, cp02, cp03)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, none has a scheduler, and maxSurge is 0": {
			settled(3), with(outdated(cp01, cp02, cp03), schedulerUnhealthy(cp01, cp02, cp03), noSurge),
			decision{controlplane.DeleteMachine{Machine: "cp01"}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, and the one with the only scheduler is marked for deletion": {
			settled(3), with(outdated(cp01, cp02, cp03), schedulerUnhealthy(cp01, cp02), deleteRequested(cp03), noSurge), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"outdated, and another is unhealthy": {settled(3), with(outdated(cp02), dead(cp03)), wait(controlplanev1.PlanMachineUnhealthyReason)},
		"the only one is outdated and unhealthy": {
			settled(1), with(outdated(cp01), func(s *controlplane.Snapshot) { s.Machines[cp01].Conditions = nil }), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
	})
}
