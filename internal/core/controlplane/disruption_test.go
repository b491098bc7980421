// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

func TestDeletionHeldByStorageStillAllowsOneSurgeMachineAndTheRemovalOfDeadMembers(t *testing.T) {
	needsStorageNode := func(s *controlplane.Snapshot) {
		markDeleting(s, cp02, deletionStarted)
		s.Machines[cp02].StorageBlocker, s.Machines[cp02].NeedsStorageNode = "1 volume blocks node cp02", true
	}

	failedSurge := func(s *controlplane.Snapshot) {
		needsStorageNode(s)

		surge := settled(4).Machines[cp04]
		markForRemediation(&surge)
		surge.NodeName, surge.RecordedMembers, surge.AddressRecorded, surge.Etcd = "", nil, true, etcd.View{}
		s.Machines = append(s.Machines, surge)
		s.ControlPlane.Remediation = &controlplane.RemediationRecord{Machine: surge.Name}
	}

	checkDecisions(t, map[string]planCase{
		"a surge Machine that never joins is remediated": {
			settled(3), failedSurge, decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanRemediatingReason},
		},
		"it is not remediated without quorum": {settled(3), with(failedSurge, unreachable(cp01, cp03)), wait(controlplanev1.PlanMachineDeletingReason)},
		"a Machine with a healthy member is not remediated": {
			settled(4), func(s *controlplane.Snapshot) {
				needsStorageNode(s)
				markForRemediation(&s.Machines[cp04])
				s.Machines[cp04].Etcd, s.ControlPlane.Spec.Replicas = settled(4).Machines[cp04].Etcd, new(int32(3))
			},
			wait(controlplanev1.PlanMachineDeletingReason),
		},
		"a held Machine loses its dead member": {
			settled(3), with(dead(cp02), needsStorageNode),
			decision{controlplane.RemoveEtcdMember{Machine: "cp02", Member: 2, Through: "cp03"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"but not during a short outage":         {settled(3), with(needsStorageNode, func(s *controlplane.Snapshot) { s.Machines[cp02].Etcd = etcd.View{} }), wait(controlplanev1.PlanMachineDeletingReason)},
		"nor without quorum":                    {settled(3), with(dead(cp02, cp03), needsStorageNode), wait(controlplanev1.PlanMachineDeletingReason)},
		"a surge Machine receives the replicas": {settled(3), needsStorageNode, decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason}},
		"there is only one surge Machine":       {settled(4), with(needsStorageNode, wantReplicas(3)), wait(controlplanev1.PlanMachineDeletingReason)},
		"maxSurge 0 allows none":                {settled(3), with(needsStorageNode, noSurge), wait(controlplanev1.PlanMachineDeletingReason)},
		"an obstacle other than capacity creates no Machine": {
			settled(3), with(needsStorageNode, func(s *controlplane.Snapshot) { s.Machines[cp02].NeedsStorageNode = false }),
			wait(controlplanev1.PlanMachineDeletingReason),
		},
		"a dead member is removed during an operation on another Machine": {
			settled(3), with(unreachable(cp02), atItsHook(cp02), rebooting(cp01)),
			decision{controlplane.RemoveEtcdMember{Machine: "cp02", Member: 2, Through: "cp03"}, controlplanev1.PlanLeavingEtcdReason},
		},
	})
}
