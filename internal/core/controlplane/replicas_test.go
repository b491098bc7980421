// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

func TestScalingUpWaitsForItsPreconditionsAndForHealthyMachines(t *testing.T) {
	t.Parallel()

	const talosHealthy = 4 // the index of a Machine's last health condition

	checkDecisions(t, map[string]planCase{
		"too few, and the infrastructure is gone": {
			healthyReplicas(3), with(wantReplicas(5), noInfrastructure), wait(controlplanev1.PlanWaitingForInfrastructureReason),
		},
		"too few, and the secrets are gone": {healthyReplicas(3), with(wantReplicas(5), noSecrets), wait(controlplanev1.PlanWaitingForSecretsReason)},
		"too few, and a reboot does not block creation": {
			healthyReplicas(3), with(wantReplicas(5), rebooting(cp01)), decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"too few, and the topology is ahead": {healthyReplicas(3), with(wantReplicas(5), topologyWantsNewerVersion), wait(controlplanev1.PlanWaitingForTopologyReason)},
		"too few, and the topology is at this step": {
			healthyReplicas(3), with(wantReplicas(5), topologyWantsNewerVersion, topologyStepIsSpecVersion),
			decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"too few, and one condition is unknown": {
			healthyReplicas(3), with(wantReplicas(5), func(s *controlplane.Snapshot) {
				s.Machines[cp03].Conditions = slices.Clone(s.Machines[cp03].Conditions)
				s.Machines[cp03].Conditions[talosHealthy].Status = metav1.ConditionUnknown
			}),
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and a new Machine's scheduler is still starting": {
			healthyReplicas(3), with(wantReplicas(5), schedulerUnhealthy(cp03), func(s *controlplane.Snapshot) {
				s.Machines[cp03].Created = s.Now
				s.Machines[cp03].ComponentsStarting = true
			}),
			wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and one condition is missing": {
			healthyReplicas(3), with(wantReplicas(5), func(s *controlplane.Snapshot) { s.Machines[cp03].Conditions = allHealthy[:talosHealthy] }),
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and the Cluster is being deleted": {healthyReplicas(3), with(wantReplicas(5), clusterDeleting), wait(controlplanev1.PlanClusterDeletingReason)},
		"none has a scheduler, and all are up to date": {
			healthyReplicas(3), with(wantReplicas(5), schedulerUnhealthy(cp01, cp02, cp03)), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and one runs no control plane after StartWait": {
			healthyReplicas(3), with(wantReplicas(5), unhealthyAtAge(cp03, controlplane.StartWait, controlplanev1.MachineComponentMissingReason)),
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and the control plane of a new one does not start": {
			healthyReplicas(3), with(wantReplicas(5), unhealthyAtAge(cp03, justNow, controlplanev1.MachineComponentNotReadyReason)), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"enough, and one has a Node and runs no control plane yet": {
			healthyReplicas(3), unhealthyAtAge(cp03, justNow, controlplanev1.MachineComponentMissingReason), wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and one has a Node and runs no control plane yet": {
			healthyReplicas(3), with(wantReplicas(5), unhealthyAtAge(cp03, controlplane.StartWait-time.Second, controlplanev1.MachineComponentMissingReason)),
			wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and Talos is unhealthy on one": {healthyReplicas(3), with(wantReplicas(5), talosUnhealthy(cp02)), wait(controlplanev1.PlanMachineUnhealthyReason)},
		"a replacement after remediation does not wait for Talos health": {
			healthyReplicas(3), with(wantReplicas(5), remediationStartedFor(alreadyDeleted), talosUnhealthy(cp01, cp02, cp03)),
			decision{controlplane.CreateMachine{Remediation: &controlplane.RemediationRecord{Machine: alreadyDeleted}}, controlplanev1.PlanRemediatingReason},
		},
	})
}

// contract: the delete-machine annotation is respected, and failure domains are balanced.
func TestScalingBalancesFailureDomainsAndDeletesMarkedOrUnhealthyMachinesFirst(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"the failure domain with the fewest Machines": {
			edited(healthyReplicas(3), wantReplicas(5)), func(s *controlplane.Snapshot) {
				s.Cluster.FailureDomains = []string{"c", "b", "a"}
				s.Machines[cp01].FailureDomain = "a"
				s.Machines[cp02].FailureDomain = "b"
				s.Machines[cp03].FailureDomain = "a"
			},
			decision{controlplane.CreateMachine{FailureDomain: "c"}, controlplanev1.PlanScalingUpReason},
		},
		"too many: the one with the delete-machine annotation": {
			healthyReplicas(5), with(wantReplicas(3), deleteMachineAnnotated(cp04)), decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanScalingDownReason},
		},
		"too many: the one outside the control-plane failure domains": {
			edited(healthyReplicas(5), wantReplicas(3)), func(s *controlplane.Snapshot) {
				s.Cluster.FailureDomains = []string{"a"}

				for i := range s.Machines {
					s.Machines[i].FailureDomain = "a"
				}

				s.Machines[cp03].FailureDomain = "old"
			},
			decision{controlplane.DeleteMachine{Machine: "cp03"}, controlplanev1.PlanScalingDownReason},
		},
		"too many: the unhealthy one": {
			healthyReplicas(5), with(wantReplicas(3), remediationStartedFor("cp04"), deadAndMarkedForRemediation(cp04)),
			decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanRemediatingReason},
		},
		"too many: the dead one before an outdated one": {
			healthyReplicas(5), with(wantReplicas(3), dead(cp04), cp02PredatesRolloutAfter(controlplanev1.OnDeleteRollout)),
			decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanScalingDownReason},
		},
		"too many, but a second dead Machine blocks deleting the first": {healthyReplicas(5), with(wantReplicas(3), dead(cp03, cp04)), wait(controlplanev1.PlanMachineUnhealthyReason)},
	})
}

// The strategy is RollingUpdate, and maxSurge defaults to 1. Unhealthy Talos or a missing scheduler does not block a
// rollout if all Machines are outdated and share that failure, because the new spec may fix it.
func TestOutdatedMachinesAreReplacedWhenOthersAreHealthy(t *testing.T) {
	t.Parallel()
	checkDecisions(t, map[string]planCase{
		"spec.rollout.after replaces even with strategy InPlace": {
			healthyReplicas(3), cp02PredatesRolloutAfter(controlplanev1.InPlaceRollout), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"spec.rollout.after waits for the user with strategy OnDelete": {
			healthyReplicas(3), cp02PredatesRolloutAfter(controlplanev1.OnDeleteRollout), wait(controlplanev1.PlanOnDeleteReason),
		},
		"outdated: a new Machine is created first": {
			healthyReplicas(3), outdated(cp01, cp02, cp03), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"outdated, maxSurge is 0, and the template is missing": {
			healthyReplicas(3), with(outdated(cp01, cp02, cp03), noTemplate, maxSurgeZero), wait(controlplanev1.PlanWaitingForTemplateReason),
		},
		"outdated and unhealthy, and the template is missing": {
			healthyReplicas(3), with(outdated(cp01, cp02, cp03), noTemplate, talosUnhealthy(cp02)), wait(controlplanev1.PlanWaitingForTemplateReason),
		},
		"unhealthy, and the template is missing": {
			healthyReplicas(3), with(remediationStartedFor("cp02"), deadAndMarkedForRemediation(cp02), noTemplate), wait(controlplanev1.MachineRemediationDeferredReason),
		},
		"outdated and unhealthy, with the others healthy: it is replaced first": {
			healthyReplicas(3), with(outdated(cp02), dead(cp02)), decision{controlplane.DeleteMachine{Machine: "cp02"}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is outdated, and its Talos is unhealthy": {
			healthyReplicas(1), with(outdated(cp01), talosUnhealthy(cp01)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is deleted, and its Talos is unhealthy": {
			healthyReplicas(1), with(deletingAtEtcdHook(cp01), talosUnhealthy(cp01)), decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"all outdated, and Talos is unhealthy on all": {
			healthyReplicas(3), with(outdated(cp01, cp02, cp03), talosUnhealthy(cp01, cp02, cp03)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, Talos is unhealthy on all, and maxSurge is 0": {
			healthyReplicas(3), with(outdated(cp01, cp02, cp03), talosUnhealthy(cp01, cp02, cp03), maxSurgeZero),
			decision{controlplane.DeleteMachine{Machine: "cp01"}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, Talos is unhealthy on all, and one is shutting down": {
			healthyReplicas(3), with(outdated(cp01, cp02, cp03), talosUnhealthy(cp01, cp02, cp03), func(s *controlplane.Snapshot) { s.Machines[cp02].Steady = false }),
			wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"outdated, and Talos is unhealthy on an up-to-date one": {
			healthyReplicas(3), with(outdated(cp01, cp02), talosUnhealthy(cp03)), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"the only one outdated, and without a scheduler": {
			healthyReplicas(1), with(outdated(cp01), schedulerUnhealthy(cp01)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is deleted, and has no scheduler": {
			healthyReplicas(1), with(deletingAtEtcdHook(cp01), schedulerUnhealthy(cp01)), decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"all outdated, and none has a scheduler": {
			healthyReplicas(3), with(outdated(cp01, cp02, cp03), schedulerUnhealthy(cp01, cp02, cp03)), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, none has a scheduler, and maxSurge is 0": {
			healthyReplicas(3), with(outdated(cp01, cp02, cp03), schedulerUnhealthy(cp01, cp02, cp03), maxSurgeZero),
			decision{controlplane.DeleteMachine{Machine: "cp01"}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, and the one with the only scheduler is marked for deletion": {
			healthyReplicas(3), with(outdated(cp01, cp02, cp03), schedulerUnhealthy(cp01, cp02), deleteMachineAnnotated(cp03), maxSurgeZero), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"outdated, and another is unhealthy": {healthyReplicas(3), with(outdated(cp02), dead(cp03)), wait(controlplanev1.PlanMachineUnhealthyReason)},
		"the only one is outdated and unhealthy": {
			healthyReplicas(1), with(outdated(cp01), func(s *controlplane.Snapshot) { s.Machines[cp01].Conditions = nil }), wait(controlplanev1.PlanMachineUnhealthyReason),
		},
	})
}
