// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"cmp"
	"slices"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// LostByRestore returns the volumes that lose their data if etcd is restored to the snapshot s, and only the remaining
// nodes keep their disks. Longhorn then knows only the replicas and shards in s (controller/monitor/disk_monitor.go).
// current is the live state. If readable, it shows which of them still exist, which nodes are down, and newer volumes.
func (s *State) LostByRestore(remaining []string, current *State) []string {
	evaluated := s
	if current.Installed() {
		evaluated = current
		remaining = slices.DeleteFunc(slices.Clone(remaining), func(node string) bool { return !current.Reachable(node) })
	}

	var lost []string

	for i := range evaluated.volumes {
		v := &evaluated.volumes[i]
		if !v.used() || v.deleting() {
			continue
		}

		if restored := s.volumeNamed(v.Name); restored == nil || !restored.survivesOn(remaining, v) {
			lost = append(lost, v.Name)
		}
	}

	return lost
}

// EraseAll is Erase for nodes that lose their disks at once. It returns the first objection.
func (s *State) EraseAll(requests []storage.Request) storage.Verdict {
	nodes := xslices.Map(requests, func(request storage.Request) string { return request.Node })

	for _, request := range requests {
		request.Disrupted = nodes
		if verdict := s.Erase(request); !verdict.OK() {
			return verdict
		}
	}

	return storage.Permit("")
}

func (s *State) volumeNamed(name string) *volumeState {
	i, found := slices.BinarySearchFunc(s.volumes, name, func(v volumeState, name string) int { return cmp.Compare(v.Name, name) })
	if !found {
		return nil
	}

	return &s.volumes[i]
}

// survivesOn reports whether enough of v's data is on the nodes, and is still part of the volume's latest known state.
func (v *volumeState) survivesOn(nodes []string, latest *volumeState) bool {
	if v.sharded() && v.group != nil {
		intact := lists.Count(v.shards, func(shard *Shard) bool {
			exists := slices.ContainsFunc(latest.shards, func(other *Shard) bool { return other.Name == shard.Name && other.Spec == shard.Spec })

			return exists && slices.Contains(nodes, shard.Spec.NodeID)
		})

		return intact >= v.group.Spec.DataChunks
	}

	return slices.ContainsFunc(v.replicas, func(r *Replica) bool {
		exists := slices.ContainsFunc(latest.replicas, func(other *Replica) bool {
			return other.Name == r.Name && other.Spec.NodeID == r.Spec.NodeID && !other.empty()
		})

		return exists && v.healthy(r) && slices.Contains(nodes, r.Spec.NodeID)
	})
}
