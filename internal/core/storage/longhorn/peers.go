// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Peers names the nodes that seem to serve a copy of a volume or a backing image that the node has.
func (s *State) Peers(request storage.Request) []string {
	peers := sets.New[string]()

	for _, v := range volumesAtRisk(s, &request) {
		for _, r := range v.replicas {
			hasData := v.healthy(r) || v.complete(r)
			if h := s.hosts.get(r.Spec.NodeID); hasData && (h.reachable() || h.runs(v.Spec.DataEngine)) {
				peers.Insert(h.name)
			}
		}

		for _, shard := range v.shards {
			if s.Reachable(shard.Spec.NodeID) {
				peers.Insert(shard.Spec.NodeID)
			}
		}
	}

	for _, image := range s.images {
		if holders := s.disks.holdersOf(image); holders.Has(request.Node) {
			peers = peers.Union(holders.Delete(request.Node))
		}
	}

	return sets.List(peers)
}

// holdersOf names the nodes that have a ready copy of a backing image.
func (disks diskIndex) holdersOf(image *BackingImage) sets.Set[string] {
	holders := sets.New[string]()

	for uuid, file := range image.Status.Files {
		if d := disks.byID[uuid]; d != nil && file.State == "ready" {
			holders.Insert(d.host.name)
		}
	}

	return holders
}
