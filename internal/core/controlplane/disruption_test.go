// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// The deletion of cp02 is held until its volume replicas can move to another storage node. That must not deadlock the
// control plane: the plan creates one extra (surge) Machine if maxSurge allows, which it does by default, and
// remediates it if it never joins. It also removes a dead etcd member if the others have quorum. Through is the newest
// healthy Machine, which serves the call.
func TestDeletionHeldByStorageStillAllowsOneSurgeMachineAndTheRemovalOfDeadMembers(t *testing.T) {
	cp02DeletionNeedsStorageNode := func(s *controlplane.Snapshot) {
		markDeleting(s, cp02, deletionStarted)
		s.Machines[cp02].StorageBlocker = "1 volume blocks node cp02"
		s.Machines[cp02].NeedsStorageNode = true
	}

	surgeMachineNeverJoined := func(s *controlplane.Snapshot) {
		cp02DeletionNeedsStorageNode(s)

		surge := healthyReplicas(4).Machines[cp04]
		killAndMarkForRemediation(&surge)
		surge.NodeName = ""
		surge.RecordedMembers = nil
		surge.AddressRecorded = true
		surge.Etcd = etcd.View{}
		s.Machines = append(s.Machines, surge)
		s.ControlPlane.Remediation = &controlplane.RemediationRecord{Machine: surge.Name}
	}

	checkDecisions(t, map[string]planCase{
		"a surge Machine that never joins is remediated": {
			start: healthyReplicas(3), change: surgeMachineNeverJoined, want: decision{controlplane.DeleteMachine{Machine: "cp04"}, controlplanev1.PlanRemediatingReason},
		},
		"that surge Machine is not remediated without quorum": {start: healthyReplicas(3), change: with(surgeMachineNeverJoined, unreachable(cp01, cp03)), want: wait(controlplanev1.PlanMachineDeletingReason)},
		"a Machine with a healthy member is not remediated": {
			start: healthyReplicas(4), change: with(wantReplicas(3), cp02DeletionNeedsStorageNode, deadAndMarkedForRemediation(cp04), etcdMemberHealthy(cp04)), want: wait(controlplanev1.PlanMachineDeletingReason),
		},
		"a held Machine loses its dead member": {
			start: healthyReplicas(3), change: with(dead(cp02), cp02DeletionNeedsStorageNode),
			want: decision{controlplane.RemoveEtcdMember{Machine: "cp02", Member: cp02Member, Through: "cp03"}, controlplanev1.PlanLeavingEtcdReason},
		},
		"a held Machine keeps a member that only missed a probe": {start: healthyReplicas(3), change: with(cp02DeletionNeedsStorageNode, func(s *controlplane.Snapshot) { s.Machines[cp02].Etcd = etcd.View{} }), want: wait(controlplanev1.PlanMachineDeletingReason)},
		"a held Machine keeps its dead member without quorum":    {start: healthyReplicas(3), change: with(dead(cp02, cp03), cp02DeletionNeedsStorageNode), want: wait(controlplanev1.PlanMachineDeletingReason)},
		"a surge Machine is created for the volume replicas":     {start: healthyReplicas(3), change: cp02DeletionNeedsStorageNode, want: decision{controlplane.CreateMachine{}, controlplanev1.PlanScalingUpReason}},
		"there is only one surge Machine":                        {healthyReplicas(4), with(cp02DeletionNeedsStorageNode, wantReplicas(3)), wait(controlplanev1.PlanMachineDeletingReason)},
		"maxSurge 0 allows none":                                 {healthyReplicas(3), with(cp02DeletionNeedsStorageNode, maxSurgeZero), wait(controlplanev1.PlanMachineDeletingReason)},
		"an obstacle other than capacity creates no Machine": {
			start: healthyReplicas(3), change: with(cp02DeletionNeedsStorageNode, func(s *controlplane.Snapshot) { s.Machines[cp02].NeedsStorageNode = false }),
			want: wait(controlplanev1.PlanMachineDeletingReason),
		},
		"a dead member is removed during an operation on another Machine": {
			start: healthyReplicas(3), change: with(unreachable(cp02), deletingAtEtcdHook(cp02), rebooting(cp01)),
			want: decision{controlplane.RemoveEtcdMember{Machine: "cp02", Member: cp02Member, Through: "cp03"}, controlplanev1.PlanLeavingEtcdReason},
		},
	})
}
