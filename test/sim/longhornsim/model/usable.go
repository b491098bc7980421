// SPDX-License-Identifier: Apache-2.0

package model

import (
	"fmt"
	"slices"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// UsableCopies returns the nodes with a complete, currently readable copy of a volume: the machine runs, the disk is
// present, and it holds the data. It uses the physical state, not the objects.
func (s *State) UsableCopies(volume string) []string {
	var nodes []string

	for _, r := range s.replicasOf(volume) {
		n, name := s.disk(r.Spec.DiskID)
		runs, same := s.Reality.sinceThen(r.Spec.NodeID)

		if !availableHealthy(r) || !r.Spec.Active || !s.Alive(r.Spec.NodeID) || !runs || n == nil {
			continue
		}

		uuid, _, there := s.Reality.physical(r.Spec.NodeID, n.Spec.Disks[name].Path)
		if !there || uuid != r.Spec.DiskID {
			continue
		}

		if e := s.engineOf(volume); e != nil && s.runs(e.Name) && (!s.receivesWrites(e, r) || !same) {
			continue
		}

		if !slices.Contains(nodes, r.Spec.NodeID) {
			nodes = append(nodes, r.Spec.NodeID)
		}
	}

	return nodes
}

// receivesWrites reports whether a running engine writes to the replica, even if no manager has recorded that it has stopped.
func (s *State) receivesWrites(e *lh.Engine, r *lh.Replica) bool {
	_, unpolled := s.Reality.unpolled[e.Name]

	return s.runs(r.Name) && (unpolled || e.Status.ReplicaModeMap[r.Name] == lh.ModeRW)
}

// Used reports whether a volume has ever had data.
func (s *State) Used(volume string) bool {
	return slices.ContainsFunc(s.replicasOf(volume), func(r *lh.Replica) bool { return r.Spec.LastHealthyAt != "" })
}

// Unusable returns the volumes that have data but no readable copy.
func (s *State) Unusable() []string {
	var volumes []string

	for _, v := range sorted(s.Volumes) {
		if s.Used(v.Name) && len(s.UsableCopies(v.Name)) == 0 {
			volumes = append(volumes, v.Name)
		}
	}

	return volumes
}

// Inconsistent returns a message for each contradiction between the objects that this package's rules should make impossible.
func (s *State) Inconsistent() []string {
	faults := slices.Concat(s.wrongEngines(), s.wrongModes(), s.overfullDisks())

	for _, im := range sorted(s.InstanceManagers) {
		needsBudget := !s.cordoned(im.Spec.NodeID) && (!s.on(SettingClusterAutoscaler) || !s.mayDeleteBudget(im))
		if im.Status.CurrentState == lh.ManagerRunning && s.Budgets[im.Name] == nil && needsBudget {
			faults = append(faults, fmt.Sprintf("instance manager %s of node %s has no disruption budget", im.Name, im.Spec.NodeID))
		}
	}

	return faults
}

func (s *State) wrongEngines() []string {
	var faults []string

	for _, v := range sorted(s.Volumes) {
		engines := 0

		for _, e := range s.Engines {
			if e.Spec.VolumeName == v.Name && s.runs(e.Name) {
				engines++
			}
		}

		if engines > 1 && !migrating(v) {
			faults = append(faults, fmt.Sprintf("volume %s has %d engines that run", v.Name, engines))
		}

		if v.Status.State == lh.VolumeDetached && engines > 0 {
			faults = append(faults, fmt.Sprintf("volume %s is detached, and its engine runs", v.Name))
		}
	}

	return faults
}

func (s *State) wrongModes() []string {
	var faults []string

	for _, e := range sorted(s.Engines) {
		for name, mode := range e.Status.ReplicaModeMap {
			r := s.Replicas[name]
			if r == nil {
				faults = append(faults, fmt.Sprintf("engine %s has a replica %s that is not there", e.Name, name))
			} else if mode == lh.ModeRW && (r.Spec.HealthyAt == "" || r.Spec.FailedAt != "") {
				faults = append(faults, fmt.Sprintf("engine %s reads replica %s, which is not healthy", e.Name, name))
			}
		}
	}

	return faults
}

func (s *State) overfullDisks() []string {
	var faults []string

	for _, n := range sorted(s.Nodes) {
		for _, name := range sortedKeys(n.Status.DiskStatus) {
			status := n.Status.DiskStatus[name]
			total := int64(0)

			for _, size := range status.ScheduledReplica {
				total += size
			}

			for _, size := range status.ScheduledBackingImage {
				total += size
			}

			if total != status.StorageScheduled {
				faults = append(faults, fmt.Sprintf("disk %s of node %s has %d bytes scheduled, and lists %d", name, n.Name, status.StorageScheduled, total))
			}
		}
	}

	return faults
}
