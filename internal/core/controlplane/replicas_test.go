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

// The plan adds a Machine only if it can be built and all existing Machines are healthy. A new Machine whose components
// have not started yet is reported as starting (WaitingForMachine) until it is StartWait old, and as unhealthy after
// that. "Too few" means three Machines for five replicas.
func TestScalingUpWaitsForItsPreconditionsAndForHealthyMachines(t *testing.T) {
	t.Parallel()

	const talosHealthy = 4 // the index of a Machine's last health condition

	checkDecisions(t, map[string]planCase{
		"too few, and the infrastructure is gone": {
			start: healthyReplicas(3), change: with(wantReplicas(5), noInfrastructure), want: wait(controlplanev1.PlanWaitingForInfrastructureReason),
		},
		"too few, and the secrets are gone": {start: healthyReplicas(3), change: with(wantReplicas(5), noSecrets), want: wait(controlplanev1.PlanWaitingForSecretsReason)},
		"too few, and a reboot does not block creation": {
			start: healthyReplicas(3), change: with(wantReplicas(5), rebooting(cp01)), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"too few, and the topology is ahead": {start: healthyReplicas(3), change: with(wantReplicas(5), topologyWantsNewerVersion), want: wait(controlplanev1.PlanWaitingForTopologyReason)},
		"too few, and the topology is at this step": {
			start: healthyReplicas(3), change: with(wantReplicas(5), topologyWantsNewerVersion, topologyStepIsSpecVersion),
			want: decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"too few, and one condition is unknown": {
			start: healthyReplicas(3), change: with(wantReplicas(5), func(s *controlplane.Snapshot) {
				s.Machines[cp03].Conditions = slices.Clone(s.Machines[cp03].Conditions)
				s.Machines[cp03].Conditions[talosHealthy].Status = metav1.ConditionUnknown
			}),
			want: wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and a new Machine's scheduler is still starting": {
			start: healthyReplicas(3), change: with(wantReplicas(5), schedulerUnhealthy(cp03), func(s *controlplane.Snapshot) {
				s.Machines[cp03].Created = s.Now
				s.Machines[cp03].ComponentsStarting = true
			}),
			want: decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"too few, and a new Machine's etcd member is a learner": {
			start: healthyReplicas(3), change: with(wantReplicas(5), unhealthyAtAge(cp03, justNow, controlplanev1.MachineComponentMissingReason), withMember(cp03Member, asLearner)),
			want: wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and a new Machine with a member has no Node": {
			start: healthyReplicas(3), change: with(wantReplicas(5), unhealthyAtAge(cp03, justNow, controlplanev1.MachineComponentMissingReason), withoutNode(cp03)),
			want: wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and the first Machine with a new spec is starting": {
			start: healthyReplicas(3), change: with(wantReplicas(5), unhealthyAtAge(cp03, justNow, controlplanev1.MachineComponentMissingReason), func(s *controlplane.Snapshot) {
				s.Machines[cp01].Differences = []controlplane.Difference{{Message: "Version v1.35.4, v1.36.1 required"}}
			}),
			want: wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and one condition is missing": {
			start: healthyReplicas(3), change: with(wantReplicas(5), func(s *controlplane.Snapshot) { s.Machines[cp03].Conditions = allHealthy[:talosHealthy] }),
			want: wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and the Cluster is being deleted": {start: healthyReplicas(3), change: with(wantReplicas(5), clusterDeleting), want: wait(controlplanev1.PlanClusterDeletingReason)},
		"none has a scheduler, and all are up to date": {
			start: healthyReplicas(3), change: with(wantReplicas(5), schedulerUnhealthy(cp01, cp02, cp03)), want: wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and one runs no control plane after StartWait": {
			start: healthyReplicas(3), change: with(wantReplicas(5), unhealthyAtAge(cp03, controlplane.StartWait, controlplanev1.MachineComponentMissingReason)),
			want: wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"too few, and the control plane of a new one does not start": {
			start: healthyReplicas(3), change: with(wantReplicas(5), unhealthyAtAge(cp03, justNow, controlplanev1.MachineComponentNotReadyReason)), want: wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"enough, and one has a Node and runs no control plane yet": {
			start: healthyReplicas(3), change: unhealthyAtAge(cp03, justNow, controlplanev1.MachineComponentMissingReason), want: wait(controlplanev1.PlanWaitingForMachineReason),
		},
		"too few, and one has a Node and runs no control plane yet": {
			start: healthyReplicas(3), change: with(wantReplicas(5), unhealthyAtAge(cp03, controlplane.StartWait-time.Second, controlplanev1.MachineComponentMissingReason)),
			want: decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"too few, and Talos is unhealthy on one": {start: healthyReplicas(3), change: with(wantReplicas(5), talosUnhealthy(cp02)), want: wait(controlplanev1.PlanMachineUnhealthyReason)},
		"a replacement after remediation does not wait for Talos health": {
			start: healthyReplicas(3), change: with(wantReplicas(5), remediationStartedFor(alreadyDeleted), talosUnhealthy(cp01, cp02, cp03)),
			want: decision{controlplane.CreateMachine{Remediation: &controlplane.RemediationRecord{Machine: alreadyDeleted}}, controlplanev1.PlanRemediatingReason},
		},
	})
}

// A new Machine goes to the failure domain with the fewest Machines. When scaling down from five to three ("too many"),
// the plan first deletes a Machine that is annotated for deletion, unhealthy, or outside the Cluster's failure domains.
//
// contract: the delete-machine annotation is respected, and failure domains are balanced.
func TestScalingBalancesFailureDomainsAndDeletesMarkedOrUnhealthyMachinesFirst(t *testing.T) {
	checkDecisions(t, map[string]planCase{
		"the failure domain with the fewest Machines": {
			start: edited(healthyReplicas(3), wantReplicas(5)), change: func(s *controlplane.Snapshot) {
				s.Cluster.FailureDomains = []string{"c", "b", "a"}
				s.Machines[cp01].FailureDomain = "a"
				s.Machines[cp02].FailureDomain = "b"
				s.Machines[cp03].FailureDomain = "a"
			},
			want: decision{controlplane.CreateMachine{FailureDomain: "c"}, controlplanev1.PlanScalingUpReason},
		},
		"too many: the one with the delete-machine annotation": {
			start: healthyReplicas(5), change: with(wantReplicas(3), deleteMachineAnnotated(cp04)), want: decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanScalingDownReason},
		},
		"too many: the one outside the control-plane failure domains": {
			start: edited(healthyReplicas(5), wantReplicas(3)), change: func(s *controlplane.Snapshot) {
				s.Cluster.FailureDomains = []string{"a"}

				for i := range s.Machines {
					s.Machines[i].FailureDomain = "a"
				}

				s.Machines[cp03].FailureDomain = "old"
			},
			want: decision{controlplane.DeleteMachine{Machine: "cp03"}, controlplanev1.PlanScalingDownReason},
		},
		"too many: the unhealthy one": {
			start: healthyReplicas(5), change: with(wantReplicas(3), remediationStartedFor("cp04"), deadAndMarkedForRemediation(cp04)),
			want: decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanRemediatingReason},
		},
		"too many: the dead one before an outdated one": {
			start: healthyReplicas(5), change: with(wantReplicas(3), dead(cp04), cp02PredatesRolloutAfter(controlplanev1.OnDeleteRollout)),
			want: decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanScalingDownReason},
		},
		"too many, but a second dead Machine blocks deleting the first": {start: healthyReplicas(5), change: with(wantReplicas(3), dead(cp03, cp04)), want: wait(controlplanev1.PlanMachineUnhealthyReason)},
	})
}

// An outdated Machine is replaced only if the others are healthy and its replacement can be created. Unhealthy Talos or
// a missing scheduler does not block the rollout if all Machines are outdated and share that failure, because the new
// spec may fix it. The strategy is RollingUpdate unless stated: with the default maxSurge of 1 it creates a Machine
// first, and with 0 it deletes one first.
func TestOutdatedMachinesAreReplacedWhenOthersAreHealthy(t *testing.T) {
	t.Parallel()
	checkDecisions(t, map[string]planCase{
		"spec.rollout.after replaces even with strategy InPlace": {
			start: healthyReplicas(3), change: cp02PredatesRolloutAfter(controlplanev1.InPlaceRollout), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"spec.rollout.after waits for the user with strategy OnDelete": {
			start: healthyReplicas(3), change: cp02PredatesRolloutAfter(controlplanev1.OnDeleteRollout), want: wait(controlplanev1.PlanOnDeleteReason),
		},
		"outdated: a new Machine is created first": {
			start: healthyReplicas(3), change: outdated(cp01, cp02, cp03), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"outdated, maxSurge is 0, and the template is missing": {
			start: healthyReplicas(3), change: with(outdated(cp01, cp02, cp03), noTemplate, maxSurgeZero), want: wait(controlplanev1.PlanWaitingForTemplateReason),
		},
		"outdated and unhealthy, and the template is missing": {
			start: healthyReplicas(3), change: with(outdated(cp01, cp02, cp03), noTemplate, talosUnhealthy(cp02)), want: wait(controlplanev1.PlanWaitingForTemplateReason),
		},
		"unhealthy, and the template is missing": {
			start: healthyReplicas(3), change: with(remediationStartedFor("cp02"), deadAndMarkedForRemediation(cp02), noTemplate), want: wait(controlplanev1.MachineRemediationDeferredReason),
		},
		"outdated and unhealthy, with the others healthy: it is replaced first": {
			start: healthyReplicas(3), change: with(outdated(cp02), dead(cp02)), want: decision{controlplane.DeleteMachine{Machine: "cp02"}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is outdated, and its Talos is unhealthy": {
			start: healthyReplicas(1), change: with(outdated(cp01), talosUnhealthy(cp01)), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is deleted, and its Talos is unhealthy": {
			start: healthyReplicas(1), change: with(deletingAtEtcdHook(cp01), talosUnhealthy(cp01)), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"all outdated, and Talos is unhealthy on all": {
			start: healthyReplicas(3), change: with(outdated(cp01, cp02, cp03), talosUnhealthy(cp01, cp02, cp03)), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, Talos is unhealthy on all, and maxSurge is 0": {
			start: healthyReplicas(3), change: with(outdated(cp01, cp02, cp03), talosUnhealthy(cp01, cp02, cp03), maxSurgeZero),
			want: decision{controlplane.DeleteMachine{Machine: "cp01"}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, Talos is unhealthy on all, and one is shutting down": {
			start: healthyReplicas(3), change: with(outdated(cp01, cp02, cp03), talosUnhealthy(cp01, cp02, cp03), func(s *controlplane.Snapshot) { s.Machines[cp02].Steady = false }),
			want: wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"outdated, and Talos is unhealthy on an up-to-date one": {
			start: healthyReplicas(3), change: with(outdated(cp01, cp02), talosUnhealthy(cp03)), want: wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"the only one outdated, and without a scheduler": {
			start: healthyReplicas(1), change: with(outdated(cp01), schedulerUnhealthy(cp01)), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"the only one is deleted, and has no scheduler": {
			start: healthyReplicas(1), change: with(deletingAtEtcdHook(cp01), schedulerUnhealthy(cp01)), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason},
		},
		"all outdated, and none has a scheduler": {
			start: healthyReplicas(3), change: with(outdated(cp01, cp02, cp03), schedulerUnhealthy(cp01, cp02, cp03)), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, none has a scheduler, and maxSurge is 0": {
			start: healthyReplicas(3), change: with(outdated(cp01, cp02, cp03), schedulerUnhealthy(cp01, cp02, cp03), maxSurgeZero),
			want: decision{controlplane.DeleteMachine{Machine: "cp01"}, controlplanev1.PlanRollingOutReason},
		},
		"all outdated, and the one with the only scheduler is marked for deletion": {
			start: healthyReplicas(3), change: with(outdated(cp01, cp02, cp03), schedulerUnhealthy(cp01, cp02), deleteMachineAnnotated(cp03), maxSurgeZero), want: wait(controlplanev1.PlanMachineUnhealthyReason),
		},
		"outdated, and another is unhealthy": {start: healthyReplicas(3), change: with(outdated(cp02), dead(cp03)), want: wait(controlplanev1.PlanMachineUnhealthyReason)},
		"the only one is outdated and unhealthy": {
			start: healthyReplicas(1), change: with(outdated(cp01), func(s *controlplane.Snapshot) { s.Machines[cp01].Conditions = nil }), want: wait(controlplanev1.PlanMachineUnhealthyReason),
		},
	})
}
