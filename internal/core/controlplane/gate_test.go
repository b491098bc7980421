// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/ptr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// gateCase is a change to a snapshot that passes a safety gate, and the gate's expected result.
type gateCase struct {
	change edit
	want   string // the blocking reason, or empty if the check passes
}

const (
	deferred = controlplanev1.MachineRemediationDeferredReason
	cannot   = controlplanev1.MachineCannotBeRemediatedReason
)

var preconditionCases = map[string]gateCase{
	"A cluster that is being deleted gets no new machine.":     {clusterDeleting, controlplanev1.PlanClusterDeletingReason},
	"A machine needs the cluster's network and load balancer.": {noInfrastructure, controlplanev1.PlanWaitingForInfrastructureReason},
	"The machine config contains the endpoint.":                {func(s *controlplane.Snapshot) { s.Cluster.Endpoint = false }, controlplanev1.PlanWaitingForEndpointReason},
	"The machine config contains the cluster's secrets.":       {noSecrets, controlplanev1.PlanWaitingForSecretsReason},
	"The infrastructure machine is cloned from the template.":  {noTemplate, controlplanev1.PlanWaitingForTemplateReason},
}

// gateCases holds the cases that make each safety gate block, keyed by the gate's list in controlplane.Gates and then by its description. A case
// whose key has a suffix after "|" must pass the gate instead.
var gateCases = map[string]map[string]gateCase{
	"first machine": preconditionCases,
	"creation": mergeCases(preconditionCases, map[string]gateCase{
		"A pending topology version change would make the new Machine outdated immediately.":                                     {topologyAhead, controlplanev1.PlanWaitingForTopologyReason},
		"A pending topology version change would make the new Machine outdated immediately. | it is at the step of this version": {func(s *controlplane.Snapshot) { topologyAhead(s); s.Cluster.UpgradeStep = "v1.36.1" }, ""},
		"No Machine is created during a deletion, except to replace the last one.":                                               {machineDeleting, controlplanev1.PlanMachineDeletingReason},
		"No Machine is created during a deletion, except to replace the last one. | the only Machine is deleted": {func(s *controlplane.Snapshot) {
			*s = settled(1)
			markDeleting(s, 0, stages[1])
		}, ""},
		"All Machines must be healthy first; remediation only needs one with a complete Kubernetes control plane.":                                  {healthUnknown, controlplanev1.PlanMachineUnhealthyReason},
		"All Machines must be healthy first; remediation only needs one with a complete Kubernetes control plane. | replacing a remediated Machine": {with(healthUnknown, remediating("gone")), ""},
		"All Machines must be healthy first; remediation only needs one with a complete Kubernetes control plane. | Talos is unhealthy on all":      {with(talosUnhealthy(0, 1, 2, 3, 4), remediating("gone")), ""},
		"All Machines must be healthy first; remediation only needs one with a complete Kubernetes control plane. | no complete control plane": {func(s *controlplane.Snapshot) {
			for i := range s.Machines {
				s.Machines[i].Conditions = allUnknown
			}

			s.ControlPlane.Remediation = &controlplane.RemediationRecord{Machine: "gone"}
		}, controlplanev1.PlanMachineUnhealthyReason},
		"A new Machine needs a cluster to join; with no Machines, etcd is lost or a move is incomplete.":            {noMachines, controlplanev1.PlanControlPlaneLostReason},
		"A member that never starts must not break quorum, and etcd only adds members when all voters are healthy.": {unreachable(1), controlplanev1.PlanEtcdQuorumAtRiskReason},
	}),
	"removal": {
		"A deletion cannot be undone, so it starts only if the node's volumes can be evacuated.": {func(s *controlplane.Snapshot) {
			s.Machines[4].StorageBlocker = "1 volume blocks node cp05"
		}, controlplanev1.StorageUnsafeReason},
		"Cluster deletion takes precedence.":                                                          {clusterDeleting, controlplanev1.PlanClusterDeletingReason},
		"A pending topology version change would cause a needless replacement.":                       {topologyAhead, controlplanev1.PlanWaitingForTopologyReason},
		"One machine at a time.":                                                                      {machineDeleting, controlplanev1.PlanMachineDeletingReason},
		"An in-place operation already disrupts one node.":                                            {rebooting(1), controlplanev1.PlanOperationRunningReason},
		"A Machine is deleted only if its replacement can be created.":                                {noTemplate, controlplanev1.PlanWaitingForTemplateReason},
		"A Machine is deleted only if its replacement can be created. | scaling down":                 {with(noTemplate, wantReplicas(3)), ""},
		"Each remaining Machine must have a Node and true health conditions; Unknown does not count.": {healthUnknown, controlplanev1.PlanMachineUnhealthyReason},
		"The remaining members must form a quorum.":                                                   {unreachable(0, 1), controlplanev1.PlanEtcdQuorumAtRiskReason},
		"The remaining members must form a quorum. | the deleted one is unreachable":                  {unreachable(4), ""},
	},
	"remediation": {
		"Cluster deletion takes precedence.":                                                 {clusterDeleting, deferred},
		"A pending topology version change would make the replacement outdated immediately.": {topologyAhead, deferred},
		"A node that Ichor is rebooting is not unhealthy.":                                   {rebooting(4), deferred},
		"A Machine is remediated only if its replacement can be created.":                    {noSecrets, deferred},
		"Another replacement will not fix a failure that recurs on each one.": {func(s *controlplane.Snapshot) {
			s.ControlPlane.Spec.Remediation.MaxRetry = ptr.To[int32](1)
			s.Machines[4].RemediationFor = &controlplane.RemediationRecord{Machine: "gone", Timestamp: s.Now.Add(-time.Minute), RetryCount: 1}
		}, cannot},
		"One deletion at a time, unless deletions are blocked by storage or unhealthy members and this Machine has no healthy member to lose.":                                           {machineDeleting, deferred},
		"One deletion at a time, unless deletions are blocked by storage or unhealthy members and this Machine has no healthy member to lose. | an unhealthy member blocks the deletion": {with(unreachable(3), atItsHook(0)), ""},
		"The previous replacement is created first, unless this Machine or a pending deletion blocks it.": {func(s *controlplane.Snapshot) {
			s.ControlPlane.Remediation = &controlplane.RemediationRecord{Machine: "gone"}
			s.Machines[4].Etcd = settled(5).Machines[4].Etcd
		}, deferred},
		"The previous replacement is created first, unless this Machine or a pending deletion blocks it. | its member is dead": {remediating("gone"), ""},
		"Before initialization, the bootstrap Machine may hold the only copy of etcd.": {func(s *controlplane.Snapshot) {
			uninitialized(s)
			s.Machines[4].Etcd = etcd.View{Answered: true, Data: etcd.DataPresent}
		}, cannot},
		"Before initialization, the bootstrap Machine may hold the only copy of etcd. | the record names it": {func(s *controlplane.Snapshot) {
			uninitialized(s)
			s.ControlPlane.Bootstrap = controlplane.BootstrapMark{Set: true, Record: controlplane.BootstrapRecord{Machine: "cp05"}}
		}, cannot},
		"Before initialization, the bootstrap Machine may hold the only copy of etcd. | it is another Machine": {uninitialized, ""},
		"The only machine has all the data.": {func(s *controlplane.Snapshot) { s.Machines = s.Machines[4:] }, cannot},
		"A starting Machine may restore health, unless this one prevents it from joining etcd.": {func(s *controlplane.Snapshot) {
			s.Machines[0].NodeName = ""
		}, deferred},
		"A starting Machine may restore health, unless this one prevents it from joining etcd. | it waits for etcd": {func(s *controlplane.Snapshot) {
			s.Machines = append(s.Machines, controlplane.Machine{Name: "cp06", Ours: true, Hook: true, Etcd: etcd.View{Answered: true, Data: etcd.DataAbsent}})
		}, ""},
		"Another machine must have a whole Kubernetes control plane, or no replacement can join.": {func(s *controlplane.Snapshot) {
			for i := range s.Machines[:4] {
				s.Machines[i].Conditions = allUnknown
			}
		}, cannot},
		"The remaining members must form a quorum.":                              {unreachable(0, 1), deferred},
		"The remaining members must form a quorum. | the deleted one is healthy": {func(s *controlplane.Snapshot) { unreachable(0, 1)(s); s.Machines[4].Etcd = settled(5).Machines[4].Etcd }, cannot},
	},
}

func mergeCases(some, more map[string]gateCase) map[string]gateCase {
	out := maps.Clone(some)
	maps.Copy(out, more)

	return out
}

// passingSnapshot returns a snapshot that passes every safety gate in the named list of controlplane.Gates, and the Machine to evaluate the
// gates for, if any.
func passingSnapshot(list string) (controlplane.Snapshot, string) {
	s := settled(5)

	switch list {
	case "first machine":
		uninitialized(&s)
		s.Machines = nil

		return s, ""
	case "creation":
		return s, ""
	case "remediation":
		markForRemediation(&s.Machines[4])
	}

	return s, "cp05"
}

// Each check of controlplane.Gates blocks with its own reason when its precondition is broken, and passes otherwise.
//
// contract: one operation runs at a time, and none starts until every machine has a Node and is healthy and the topology has settled.
func TestEachSafetyGateBlocksWithItsOwnReason(t *testing.T) {
	t.Parallel()

	gates := controlplane.Gates()
	delete(gates, "steps")

	for list, reasons := range gates {
		var unused []string
		for key := range gateCases[list] {
			if why, _, _ := strings.Cut(key, " | "); !slices.Contains(reasons, why) {
				unused = append(unused, key)
			}
		}

		if len(unused) > 0 {
			t.Errorf("%s has no gate for %s", list, strings.Join(unused, "; "))
		}

		for i, why := range reasons {
			t.Run(fmt.Sprintf("%s/%d", list, i+1), func(t *testing.T) {
				t.Parallel()

				s, machine := passingSnapshot(list)
				check.EqualIn(t, why+", with nothing wrong", "", controlplane.GateOf(list, i, s, machine))

				blocks := false

				for key, tc := range gateCases[list] {
					if of, _, _ := strings.Cut(key, " | "); of != why {
						continue
					}

					s, machine = passingSnapshot(list)
					tc.change(&s)

					check.EqualIn(t, key, tc.want, controlplane.GateOf(list, i, s, machine))

					blocks = blocks || tc.want != ""
				}

				if !blocks {
					t.Errorf("%q: no case makes it block", why)
				}
			})
		}
	}
}

func TestPlanMessageNamesOnlyOneOfSeveralUnhealthyMachines(t *testing.T) {
	t.Parallel()

	s, _ := passingSnapshot("creation")
	s.ControlPlane.Spec.Replicas = new(int32(len(s.Machines) + 2))
	s.Machines[0].NodeName = ""
	s.Machines[1].Conditions, s.Machines[2].Conditions = allUnknown, allUnknown

	if d := controlplane.Plan(s); d.Reason != controlplanev1.PlanMachineUnhealthyReason || strings.Count(d.Message, "Machine cp") != 1 {
		t.Errorf("got %s: %s", d.Reason, d.Message)
	}
}
