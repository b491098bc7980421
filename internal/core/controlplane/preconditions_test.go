// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// preconditionCase is a change to a snapshot that passes a precondition, and the precondition's expected result.
type preconditionCase struct {
	when       string
	change     edit
	blocksWith string // empty if the precondition passes
}

const deferred, cannotBeRemediated = controlplanev1.MachineRemediationDeferredReason, controlplanev1.MachineCannotBeRemediatedReason

// passingSnapshot returns a snapshot that passes every precondition in the named list of controlplane.Preconditions,
// and the Machine to evaluate the preconditions for, if any.
func passingSnapshot(list string) (controlplane.Snapshot, string) {
	s := healthyReplicas(5)

	switch list {
	case "first machine":
		uninitializedWithoutRecord(&s)
		s.Machines = nil

		return s, ""
	case "creation":
		return s, ""
	case "remediation":
		killAndMarkForRemediation(&s.Machines[cp05])
	}

	return s, "cp05"
}

// Each check of controlplane.Preconditions blocks with its own reason when its precondition is broken, and passes otherwise.
//
// contract: one operation runs at a time, and none starts until every machine has a Node and is healthy and the
// topology has settled.
func TestEachPreconditionBlocksWithItsOwnReason(t *testing.T) {
	t.Parallel()

	firstMachineCases := map[string][]preconditionCase{
		"A cluster that is being deleted gets no new machine.":     {{change: clusterDeleting, blocksWith: controlplanev1.PlanClusterDeletingReason}},
		"A machine needs the cluster's network and load balancer.": {{change: noInfrastructure, blocksWith: controlplanev1.PlanWaitingForInfrastructureReason}},
		"The machine config contains the endpoint.":                {{change: func(s *controlplane.Snapshot) { s.Cluster.Endpoint = false }, blocksWith: controlplanev1.PlanWaitingForEndpointReason}},
		"The machine config contains the cluster's secrets.":       {{change: noSecrets, blocksWith: controlplanev1.PlanWaitingForSecretsReason}},
		"The infrastructure machine is cloned from the template.":  {{change: noTemplate, blocksWith: controlplanev1.PlanWaitingForTemplateReason}},
		"The machine config contains the settings of the cluster's TalosClusterConfig, if it has had one.": {{
			change:     func(s *controlplane.Snapshot) { s.ControlPlane.ClusterConfigProblem = "it is gone" },
			blocksWith: bootstrapv1.TalosConfigMissingClusterConfigReason,
		}},
	}

	// preconditionCases holds the cases of each precondition, keyed by the precondition's list in
	// controlplane.Preconditions and then by its description. Cases start from five healthy Machines, or none for "first
	// machine". The removal and remediation preconditions evaluate cp05, which for remediation is unreachable and marked.
	// A case without blocksWith passes the precondition.
	preconditionCases := map[string]map[string][]preconditionCase{
		"first machine": firstMachineCases,
		"creation": {
			"A pending topology version change would make the new Machine outdated immediately.": {
				{change: topologyWantsNewerVersion, blocksWith: controlplanev1.PlanWaitingForTopologyReason},
				{when: "it is at the step of this version", change: with(topologyWantsNewerVersion, topologyStepIsSpecVersion)},
			},
			"No Machine is created during a deletion, except to replace the last one or one that storage holds.": {
				{change: deletedUpTo(cp01, deletionStarted), blocksWith: controlplanev1.PlanMachineDeletingReason},
				{when: "the only Machine is deleted", change: func(s *controlplane.Snapshot) {
					*s = healthyReplicas(1)
					markDeleting(s, cp01, deletionStarted)
				}},
			},
			"All Machines must be healthy first. A scale-up only needs a starting one in etcd, and remediation one with a complete Kubernetes control plane.": {
				{change: healthUnknown(cp02), blocksWith: controlplanev1.PlanMachineUnhealthyReason},
				{when: "replacing a remediated Machine", change: with(healthUnknown(cp02), remediationStartedFor(alreadyDeleted))},
				{when: "Talos is unhealthy on all", change: with(talosUnhealthy(cp01, cp02, cp03, cp04, cp05), remediationStartedFor(alreadyDeleted))},
				{when: "no complete control plane", change: with(healthUnknown(cp01, cp02, cp03, cp04, cp05), remediationStartedFor(alreadyDeleted)), blocksWith: controlplanev1.PlanMachineUnhealthyReason},
			},
			"A new Machine needs a cluster to join; with no Machines, etcd is lost or a move is incomplete.":            {{change: noMachines, blocksWith: controlplanev1.PlanControlPlaneLostReason}},
			"A member that never starts must not break quorum, and etcd only adds members when all voters are healthy.": {{change: unreachable(cp02), blocksWith: controlplanev1.PlanEtcdQuorumAtRiskReason}},
		},
		"removal": {
			"A deletion cannot be undone, so it starts only if the node's volumes can be evacuated.": {{change: func(s *controlplane.Snapshot) {
				s.Machines[cp05].StorageBlocker = "1 volume blocks node cp05"
			}, blocksWith: controlplanev1.StorageUnsafeReason}, {when: "only the user can help", change: func(s *controlplane.Snapshot) {
				s.Machines[cp05].StorageBlocker = "1 volume blocks node cp05"
				s.Machines[cp05].StorageNeedsUser = true
			}, blocksWith: controlplanev1.StorageBlockedReason}},
			"Cluster deletion takes precedence.":                                    {{change: clusterDeleting, blocksWith: controlplanev1.PlanClusterDeletingReason}},
			"A pending topology version change would cause a needless replacement.": {{change: topologyWantsNewerVersion, blocksWith: controlplanev1.PlanWaitingForTopologyReason}},
			"One machine at a time.":                                                {{change: deletedUpTo(cp01, deletionStarted), blocksWith: controlplanev1.PlanMachineDeletingReason}},
			"An in-place operation already disrupts one node.":                      {{change: rebooting(cp02), blocksWith: controlplanev1.PlanOperationRunningReason}},
			"A node that the user repairs is expected back.": {
				{change: onMachines(func(m *controlplane.Machine) { m.InMaintenance = true })(cp01, cp02, cp03, cp04, cp05), blocksWith: controlplanev1.InMaintenanceReason},
			},
			"A Machine is deleted only if its replacement can be created.": {
				{change: noTemplate, blocksWith: controlplanev1.PlanWaitingForTemplateReason},
				{when: "scaling down", change: with(noTemplate, wantReplicas(3))},
			},
			"Each remaining Machine must have a Node and true health conditions; Unknown does not count.": {{change: healthUnknown(cp02), blocksWith: controlplanev1.PlanMachineUnhealthyReason}},
			"The remaining members must form a quorum.": {
				{change: unreachable(cp01, cp02), blocksWith: controlplanev1.PlanEtcdQuorumAtRiskReason},
				{when: "the deleted one is unreachable", change: unreachable(cp05)},
			},
		},
		"remediation": {
			"Cluster deletion takes precedence.":                                                 {{change: clusterDeleting, blocksWith: deferred}},
			"A pending topology version change would make the replacement outdated immediately.": {{change: topologyWantsNewerVersion, blocksWith: deferred}},
			"A node that Ichor is rebooting is not unhealthy.":                                   {{change: rebooting(cp05), blocksWith: deferred}},
			"Neither is one that the user repairs.":                                              {{change: onMachines(func(m *controlplane.Machine) { m.InMaintenance = true })(cp05), blocksWith: deferred}},
			"After an outage, the last nodes get time to return.":                                {{change: onMachines(func(m *controlplane.Machine) { m.OutageGrace = "nodes are returning" })(cp05), blocksWith: deferred}},
			"A Machine is remediated only if its replacement can be created.":                    {{change: noSecrets, blocksWith: deferred}},
			"Another replacement will not fix a failure that recurs on each one.":                {{change: with(maxRetry(1), createdByRemediation(cp05, firstRetry, time.Minute)), blocksWith: cannotBeRemediated}},
			"One deletion at a time, unless deletions are blocked by storage or unhealthy members and this Machine has no healthy member to lose.": {
				{change: deletedUpTo(cp01, deletionStarted), blocksWith: deferred},
				{when: "an unhealthy member blocks the deletion", change: with(unreachable(cp04), deletingAtEtcdHook(cp01))},
			},
			"The previous replacement is created first, unless this Machine or a pending deletion blocks it.": {
				{change: with(remediationStartedFor(alreadyDeleted), etcdMemberHealthy(cp05)), blocksWith: deferred},
				{when: "its member is dead", change: remediationStartedFor(alreadyDeleted)},
			},
			"Before initialization, the bootstrap Machine may hold the only copy of etcd.": {
				{change: func(s *controlplane.Snapshot) {
					uninitializedWithoutRecord(s)
					s.Machines[cp05].Etcd = etcd.View{Answered: true, Data: etcd.DataPresent}
				}, blocksWith: cannotBeRemediated},
				{when: "the record names it", change: func(s *controlplane.Snapshot) {
					uninitializedWithoutRecord(s)
					s.ControlPlane.Bootstrap = bootstrapPendingOn("cp05")
				}, blocksWith: cannotBeRemediated},
				{when: "it is another Machine", change: uninitializedWithoutRecord},
			},
			"The only machine has all the data.": {{change: func(s *controlplane.Snapshot) { s.Machines = s.Machines[cp05:] }, blocksWith: cannotBeRemediated}},
			"A starting Machine may restore health, unless this one prevents it from joining etcd.": {
				{change: withoutNode(cp01), blocksWith: deferred},
				{when: "it waits for etcd", change: func(s *controlplane.Snapshot) {
					s.Machines = append(s.Machines, controlplane.Machine{Name: "cp06", Ours: true, Hook: true, Etcd: etcd.View{Answered: true, Data: etcd.DataAbsent}})
				}},
			},
			"Another machine must have a whole Kubernetes control plane, or no replacement can join.": {{change: healthUnknown(cp01, cp02, cp03, cp04), blocksWith: cannotBeRemediated}},
			"The remaining members must form a quorum.": {
				{change: unreachable(cp01, cp02), blocksWith: deferred},
				{when: "the deleted one is healthy", change: with(unreachable(cp01, cp02), etcdMemberHealthy(cp05)), blocksWith: cannotBeRemediated},
			},
		},
	}
	maps.Copy(preconditionCases["creation"], firstMachineCases)

	preconditions := controlplane.Preconditions()
	delete(preconditions, "steps") // the order of the planner's steps, which are no preconditions

	for list, descriptions := range preconditions {
		check.EqualIn(t, list+": preconditions with cases", slices.Sorted(slices.Values(descriptions)), slices.Sorted(maps.Keys(preconditionCases[list])))

		for i, why := range descriptions {
			t.Run(fmt.Sprintf("%s/%d", list, i+1), func(t *testing.T) {
				t.Parallel()

				s, machine := passingSnapshot(list)
				check.EqualIn(t, why+", with nothing wrong", "", controlplane.PreconditionOf(list, i, s, machine))

				blocks := false

				for _, tc := range preconditionCases[list][why] {
					s, machine = passingSnapshot(list)
					check.EqualIn(t, why+" "+tc.when, tc.blocksWith, controlplane.PreconditionOf(list, i, edited(s, tc.change), machine))
					blocks = blocks || tc.blocksWith != ""
				}

				if !blocks {
					t.Errorf("%q: no case makes it block", why)
				}
			})
		}
	}
}

// Three unhealthy Machines block scaling from five to seven. The message stays short by naming only one of them.
func TestPlanMessageNamesOnlyOneOfSeveralUnhealthyMachines(t *testing.T) {
	t.Parallel()

	const machineMention = "Machine cp" // as in "Machine cp01"

	s := edited(healthyReplicas(5), wantReplicas(7), withoutNode(cp01), healthUnknown(cp02, cp03))

	if d := controlplane.Plan(s); d.Reason != controlplanev1.PlanMachineUnhealthyReason || strings.Count(d.Message, machineMention) != 1 {
		t.Errorf("got %s: %s", d.Reason, d.Message)
	}
}
