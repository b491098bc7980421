// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"slices"

	"github.com/siderolabs/gen/xslices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/admission"
)

// Disrupts returns the Machine that must hold the disruption lease before the action runs, or "".
func Disrupts(s Snapshot, action Action) string {
	switch action := any(action).(type) {
	case DeleteMachine:
		return action.Machine
	case ForwardLeadership:
		return action.Machine
	case LeaveEtcd:
		return action.Machine
	case RemoveEtcdMember:
		if !newPlanner(&s).removesDeadMember(action) {
			return action.Machine
		}
	}

	return ""
}

// removesDeadMember reports whether the action removes an unhealthy etcd member. That never waits for a node operation,
// which may itself be waiting for etcd to become healthy.
func (p *planner) removesDeadMember(action Action) bool {
	remove, ok := action.(RemoveEtcdMember)
	if !ok {
		return false
	}

	member, _ := p.etcd.Member(remove.Member)

	return !member.Healthy()
}

// noOperationInterferes defers remediation during a node operation, unless that runs elsewhere and m's member is dead.
func noOperationInterferes(p *planner, m *Machine) *rejection {
	takesNothing := m.Operation == "" && p.hasOnlyDeadMembers(m)

	return deferral(p.awaitOperations(admission.Request{Purpose: admission.Repair, TakesNothing: takesNothing}))
}

func notInMaintenance(_ *planner, m *Machine) *Decision {
	if !m.InMaintenance {
		return nil
	}

	return wait(controlplanev1.InMaintenanceReason, "Machine %s is not deleted while its node is in maintenance", m.Name)
}

func storageAllows(_ *planner, m *Machine) *Decision {
	if m.StorageBlocker == "" {
		return nil
	}

	reason := controlplanev1.StorageUnsafeReason
	if m.StorageNeedsUser {
		reason = controlplanev1.StorageBlockedReason
	}

	return wait(reason, "Waiting to delete Machine %s: %s", m.Name, m.StorageBlocker)
}

// needsSurge reports whether to create a replacement before a deleted Machine is gone. Every deleted Machine must be
// waiting for storage. One that has left etcd is always replaced, and one that needs a node for its volume replicas if
// the surge limit allows that.
func (p *planner) needsSurge() bool {
	outsideEtcd := len(xslices.Filter(p.leaving, p.heldOutsideEtcd))
	lacksMember := outsideEtcd > 0 && len(p.ours)-outsideEtcd < p.replicas()
	lacksNode := len(p.ours) < p.replicas()+p.surge() &&
		slices.ContainsFunc(p.leaving, func(m *Machine) bool { return m.NeedsStorageNode })

	return (lacksMember || lacksNode) && !slices.ContainsFunc(p.leaving, func(m *Machine) bool { return m.StorageBlocker == "" })
}

// heldByStorage reports whether a deleted Machine waits for storage, and keeps a working etcd member meanwhile.
func (m *Machine) heldByStorage() bool { return m.Hook && m.StorageBlocker != "" }

// removeHeldMember removes the dead etcd member of a Machine whose deletion waits for storage, because no new member
// can join until then. A short outage does not count as dead: EtcdMemberHealthy stays true during its grace period.
func removeHeldMember(p *planner, m *Machine) *Decision {
	members := p.etcd.MembersOf(m.Name)
	dead := len(members) > 0 && p.hasOnlyDeadMembers(m) && !m.isConditionTrue(controlplanev1.MachineEtcdMemberHealthyCondition)

	if !m.heldByStorage() || !dead || !p.etcd.MayRemove(members[0].ID).OK {
		return nil
	}

	return removeMember(p, m, members[0])
}

// heldOutsideEtcd reports whether a deleted Machine waits for storage, and certainly has no etcd member anymore.
func (p *planner) heldOutsideEtcd(m *Machine) bool {
	return m.Deletion != nil && m.heldByStorage() && len(p.possibleMembers(m)) == 0 && p.etcd.HasQuorum().OK
}

// remediatesDuringStorageWait reports whether a Machine can be remediated while storage holds a deletion. That deletion
// may be waiting for a surge Machine that never joins.
func (p *planner) remediatesDuringStorageWait() bool {
	return slices.ContainsFunc(p.leaving, (*Machine).heldByStorage) &&
		slices.ContainsFunc(p.unhealthy(), func(m *Machine) bool { return whyNotReplaceable(p, m) == nil })
}
