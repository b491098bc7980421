// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// scheduler predicts whether Longhorn finds a disk for every replica that leaves a node. It follows longhorn-manager,
// scheduler/replica_scheduler.go, and reserves space as it goes, so that volumes compete for it.
type scheduler struct {
	state   *State
	request *storage.Request

	// targets are copies of the disks that accept replicas.
	targets []disk
}

// obstacle is a scheduling rule that no disk satisfies.
type obstacle struct {
	reason storage.Reason
	detail string
}

// The scheduling rules, in the order in which they are applied.
const (
	ruleNode = iota
	ruleTags
	ruleTopology
	ruleZone
	ruleSpace
	allRulesMet
)

var obstacles = [...]obstacle{
	ruleNode:     {storage.ReasonNoNodeLeft, "has no other node to move to, so add a storage node"},
	ruleTags:     {storage.ReasonTagMismatch, "has no other disk that matches its nodeSelector and diskSelector, so add or tag one"},
	ruleTopology: {storage.ReasonTopologyMismatch, "has no other node that matches its topologyRequirement, so add one"},
	ruleZone:     {storage.ReasonZoneAntiAffinity, "has no node in an unused zone to move to, so add one"},
	ruleSpace:    {storage.ReasonNoSpace, "does not fit on any other disk, so add capacity"},
}

func newScheduler(s *State, request *storage.Request) *scheduler {
	result := &scheduler{state: s, request: request}

	for _, d := range s.disks.all {
		h := d.host

		nodeAccepts := result.remainsUsable(h) && !h.cordoned() && h.longhorn.Status.Conditions.schedulable()
		if nodeAccepts && d.enabled() && d.Conditions.ready() {
			result.targets = append(result.targets, *d)
		}
	}

	return result
}

func (s *scheduler) remainsUsable(h *host) bool {
	return h.name != s.request.Node && h.ready() && !slices.Contains(s.request.Disrupted, h.name)
}

// usesAllNodes reports whether every other node that may hold replicas is in service, so that waiting adds no target.
func (s *scheduler) usesAllNodes() bool {
	for _, h := range s.state.hosts {
		starting := h.manager != managerCurrent || h.joining() || slices.ContainsFunc(h.disks, func(d *disk) bool { return !d.Conditions.ready() })
		if h.name != s.request.Node && h.mayHoldReplicas() && (starting || !h.available(s.request)) {
			return false
		}
	}

	return true
}

func (s *scheduler) hasSpace(size int64) bool {
	return slices.ContainsFunc(s.targets, func(d disk) bool { return d.Conditions.schedulable() && d.StorageAvailable > size })
}

type placement struct {
	volume *volumeState

	// used are the disks that keep or receive a replica, and wanted is how many there must be.
	used   []*disk
	wanted int

	size, actualSize                   int64
	overProvisioning, minimalAvailable int64
	shareNode, shareZone, shareDisk    bool
	anyNode, anyDisk                   bool
}

func (s *scheduler) placement(v *volumeState) placement {
	settings := v.settings
	p := placement{
		volume: v, wanted: v.Spec.NumberOfReplicas, size: v.Spec.Size.Value(), actualSize: v.Status.ActualSize,
		overProvisioning: settings.number(settingOverProvisioning), minimalAvailable: settings.number(settingMinimalAvailable),
		shareNode: settings.enabled(settingNodeSoftAffinity, v.Spec.ReplicaSoftAntiAffinity),
		shareZone: settings.enabled(settingZoneSoftAffinity, v.Spec.ReplicaZoneSoftAntiAffinity),
		shareDisk: settings.enabled(settingDiskSoftAffinity, v.Spec.ReplicaDiskSoftAntiAffinity),
		anyNode:   settings.enabled(settingEmptyNodeSelector, ""), anyDisk: settings.enabled(settingEmptyDiskSelector, ""),
	}

	for _, r := range v.replicas {
		d := s.state.disks.byID[r.Spec.DiskID]
		if r.Spec.NodeID == "" || d == nil {
			continue
		}

		intact := r.Spec.Active && r.Spec.FailedAt == ""
		if intact && s.remainsUsable(d.host) && !d.evicting() {
			p.used = append(p.used, d)
		}
	}

	if v.sharded() {
		chunks := int64(max(1, v.group.Spec.DataChunks))
		p.wanted = len(v.shards)
		p.size /= chunks
		p.actualSize /= chunks
		p.shareNode = false

		for _, shard := range v.shards {
			if h := s.state.hosts.get(shard.Spec.NodeID); s.remainsUsable(h) {
				p.used = append(p.used, &disk{host: h})
			}
		}
	}

	return p
}

// place reserves disks for all of a volume's missing replicas, because Longhorn evicts only from an otherwise complete
// volume. It returns nil on success, and otherwise the last rule that excluded a disk.
func (s *scheduler) place(v *volumeState) *obstacle {
	for p := s.placement(v); len(p.used) < p.wanted; {
		var best *disk

		latestViolatedRule := ruleNode

		for i := range s.targets {
			d := &s.targets[i]
			if best != nil && d.unscheduled() <= best.unscheduled() {
				continue
			}

			rule := p.violatedRule(d)
			latestViolatedRule = max(latestViolatedRule, rule)

			if rule == allRulesMet {
				best = d
			}
		}

		if best == nil {
			return &obstacles[latestViolatedRule]
		}

		best.StorageScheduled += p.size
		best.StorageAvailable -= p.actualSize
		p.used = append(p.used, best)
	}

	return nil
}

func (d *disk) unscheduled() int64 { return d.StorageMaximum - d.StorageReserved - d.StorageScheduled }

// violatedRule returns the first scheduling rule that excludes the disk, or allRulesMet.
func (p *placement) violatedRule(d *disk) int {
	spec := &p.volume.Spec
	node := d.host.longhorn

	switch {
	case !d.host.runs(spec.DataEngine), d.block() != (spec.DataEngine == dataEngineV2), p.occupies(d):
		return ruleNode
	case !matchesTags(spec.NodeSelector, node.Spec.Tags, p.anyNode), !matchesTags(spec.DiskSelector, d.Tags, p.anyDisk):
		return ruleTags
	case len(spec.TopologyRequirement) > 0 && !slices.ContainsFunc(spec.TopologyRequirement, node.inTopology):
		return ruleTopology
	case !p.shareZone && slices.ContainsFunc(p.used, func(u *disk) bool { return u.host.longhorn.Status.Zone == node.Status.Zone }):
		return ruleZone
	case !d.Conditions.schedulable(), d.StorageAvailable-p.actualSize <= d.StorageMaximum*p.minimalAvailable/100,
		d.StorageScheduled+p.size > (d.StorageMaximum-d.StorageReserved)*p.overProvisioning/100:
		return ruleSpace
	}

	return allRulesMet
}

// occupies reports whether node or disk anti-affinity excludes the disk.
func (p *placement) occupies(d *disk) bool {
	return slices.ContainsFunc(p.used, func(u *disk) bool {
		diskExcluded := !p.shareDisk && u.name == d.name

		return u.host == d.host && (!p.shareNode || diskExcluded)
	})
}

func (n *Node) inTopology(term TopologyTerm) bool {
	inZone := term.Zone == "" || term.Zone == n.Status.Zone
	inRegion := term.Region == "" || term.Region == n.Status.Region

	return inZone && inRegion
}

func matchesTags(selector, tags []string, allowEmpty bool) bool {
	if len(selector) == 0 {
		return allowEmpty || len(tags) == 0
	}

	return !slices.ContainsFunc(selector, func(tag string) bool { return !slices.Contains(tags, tag) })
}
