// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// maxRebuildRetries is how often Longhorn tries to reuse a failed replica (scheduler.FailedReplicaMaxRetryCount).
const maxRebuildRetries = 5

// Baseline records the storage of a node before a reboot. Its size does not depend on the number of volumes.
type Baseline struct {
	// Ready is true if Longhorn was working on the node.
	Ready bool `json:"ready,omitempty"`

	// Cordoned is true if the node was already cordoned.
	Cordoned bool `json:"cordoned,omitempty"`

	// Disks maps the names of the ready disks to their UUIDs.
	Disks map[string]string `json:"disks,omitempty"`

	// Pods are the UIDs of the instance manager pods. They do not survive a reboot.
	Pods []string `json:"pods,omitempty"`

	// LastFailure is the latest failedAt among the node's replicas. The reboot did not cause failures up to that time.
	LastFailure string `json:"lastFailure,omitempty"`
}

// Baseline returns what Healed compares with. Take it before the cordon, from the State that permitted the reboot.
func (s *State) Baseline(node string) Baseline {
	h := s.hosts.get(node)
	if h.longhorn == nil {
		return Baseline{}
	}

	baseline := Baseline{Ready: h.ready(), Cordoned: h.cordoned(), Disks: map[string]string{}}

	for _, d := range h.disks {
		if d.Conditions.ready() {
			baseline.Disks[d.name] = d.UUID
		}
	}

	for _, pod := range h.pods {
		baseline.Pods = append(baseline.Pods, pod.UID)
	}

	for _, v := range h.volumes {
		for _, r := range v.replicas {
			if r.Spec.NodeID == node {
				baseline.LastFailure = max(baseline.LastFailure, r.Spec.FailedAt)
			}
		}
	}

	return baseline
}

// Healed checks that a node's storage has recovered. Call it only after the node has rebooted and been uncordoned.
//
// Longhorn's objects can still look healthy just after a reboot, so they count only once the node has a new instance
// manager pod. Healed does not wait for what was broken before, or for replicas that Longhorn will not rebuild; the
// verdict for the next node accounts for those. It also catches a disk change that Longhorn, which samples disks every
// 30 seconds, reports late. ReasonDiskChanged needs the user to act.
func (s *State) Healed(node string, before Baseline) storage.Verdict {
	if !before.Ready && len(before.Disks) == 0 {
		return storage.Permit(node)
	}

	h := s.hosts.get(node)

	if d := h.changedDisk(before); d != nil {
		remedy := "check that the node has the right disk"
		if lost := s.disks.lost[before.Disks[d.name]]; lost != nil {
			remedy = denyLost(s, lost).Detail
		}

		return storage.NodeVerdict(node, storage.ResultBlocked, storage.ReasonDiskChanged,
			fmt.Sprintf("Longhorn disk %s of node %s (%s) was wiped or replaced during the reboot; %s", d.name, node, d.Path, remedy))
	}

	if !before.Ready || (before.Cordoned && h.cordoned()) {
		verdict := storage.Permit(node)
		verdict.Warnings = []string{"Not waiting for the replicas of node " + node + ", which was already cordoned or not ready"}

		return verdict
	}

	if problem := h.recovering(before); s.Installed() && problem != "" {
		return storage.NodeVerdict(node, storage.ResultBlocked, storage.ReasonStorageNotReady, "Waiting for Longhorn on node "+node+": "+problem)
	}

	return s.evaluate(node, s.hosts.ifCurrent(func(v *volumeState) storage.VolumeVerdict { return healedVolume(s, v, h, before) }))
}

func (h *host) changedDisk(before Baseline) *disk {
	return lists.First(h.disks, func(d *disk) bool {
		uuid, known := before.Disks[d.name]
		hasNewUUID := d.UUID != "" && d.UUID != uuid

		return known && (d.changed() || hasNewUUID)
	})
}

// recovering returns what Longhorn still lacks on the rebooted node, or "" once it has recovered.
func (h *host) recovering(before Baseline) string {
	switch {
	case h.cordoned():
		return "no instance manager starts on a cordoned node, so uncordon it"
	case !h.ready() || !h.longhorn.Status.Conditions.schedulable():
		return "the node is not ready; if this persists, check its longhorn-manager pod and system extensions"
	case len(before.Pods) > 0 && !slices.ContainsFunc(h.managers, func(m *InstanceManager) bool { return h.restarted(m, before) }):
		return "its instance manager has not restarted yet"
	}

	for _, d := range h.disks {
		if before.Disks[d.name] != "" && !d.Conditions.ready() {
			return "disk " + d.name + " is not ready; if this persists, check that " + d.Path + " is mounted"
		}
	}

	return ""
}

// restarted reports whether the instance manager runs in a pod that was created after the baseline.
func (h *host) restarted(m *InstanceManager, before Baseline) bool {
	return m.Status.CurrentState == stateRunning && slices.ContainsFunc(h.pods, func(pod *Pod) bool {
		return pod.Name == m.Name && pod.Status.Conditions.ready() && !slices.Contains(before.Pods, pod.UID)
	})
}

// serves reports whether the replica's process has started since the baseline.
func (h *host) serves(r *Replica, before Baseline) bool {
	return slices.ContainsFunc(h.managers, func(m *InstanceManager) bool {
		return m.Status.InstanceReplicas[r.Name].Status.State == stateRunning && h.restarted(m, before)
	})
}

// healedVolume waits for a volume's replica on the rebooted node, if Longhorn can be expected to rebuild it.
func healedVolume(s *State, v *volumeState, h *host, before Baseline) storage.VolumeVerdict {
	rebuilding := pending(storage.ReasonWaitingForRebuild, "waiting for Longhorn to rebuild its replica"+v.progressSuffix())
	if v.sharded() && v.attached() && v.group.Status.State != "healthy" {
		return rebuilding
	}

	result := pass()
	c := redundancy{s, &storage.Request{Node: h.name}}.copies(v)

	for _, r := range v.replicas {
		switch {
		case r.Spec.NodeID != h.name, !r.Spec.Active, c.elsewhere >= v.Spec.NumberOfReplicas:
		case v.healthy(r):
			if v.attached() && !h.serves(r, before) {
				return rebuilding
			}
		case c.rebuildingElsewhere, willRebuild(s.disks, v, r, before):
			return rebuilding
		default:
			result = warn("stays degraded: Longhorn is not rebuilding its replica on this node")
		}
	}

	return result
}

// willRebuild reports whether Longhorn can be expected to repair an unhealthy replica in place.
func willRebuild(disks diskIndex, v *volumeState, r *Replica, before Baseline) bool {
	staysDetached := !v.attached() && (v.faulted() || !v.rebuildsOffline())
	if v.rebuildsDisabled() || staysDetached {
		return false
	}

	if r.Spec.FailedAt == "" {
		return v.attached()
	}

	failedInReboot := r.Spec.FailedAt > before.LastFailure
	hasRetriesLeft := r.Spec.RebuildRetryCount < maxRebuildRetries
	needed := v.Status.Robustness != "healthy"

	if !failedInReboot || !hasRetriesLeft || !needed {
		return false
	}

	d := disks.byID[r.Spec.DiskID]

	return d != nil && d.enabled() && d.Conditions.schedulable()
}
