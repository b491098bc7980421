// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Absence names the volumes with a replica on the node, and a volume that has lost a replica elsewhere. That may be any
// volume, because Longhorn has only one setting for how long all of them wait before a rebuild.
func (s *State) Absence(request storage.Request) (absence storage.Absence) {
	var affected []string

	for i := range s.volumes {
		v := &s.volumes[i]

		if slices.ContainsFunc(v.replicas, func(r *Replica) bool { return r.Spec.NodeID == request.Node }) {
			affected = append(affected, v.Name)
		}

		if node := s.lostReplicaOf(v, &request); node != "" && absence.Failure == "" {
			absence.Failure = fmt.Sprintf("Longhorn volume %s has lost its replica on node %s", v.Name, node)
		}
	}

	if absence.HasReplica = len(affected) > 0; absence.HasReplica {
		absence.AtRisk = "Longhorn volumes have one replica fewer: " + prose.Names(affected)
	}

	return absence
}

// lostReplicaOf returns the node of a replica that an attached volume has lost and not replaced, or "". The replicas on
// nodes that are disrupted on purpose count as present.
func (s *State) lostReplicaOf(v *volumeState, request *storage.Request) (node string) {
	present := 0

	for _, r := range v.replicas {
		switch away := r.Spec.NodeID == request.Node || slices.Contains(request.Disrupted, r.Spec.NodeID); {
		case !r.Spec.Active, r.Spec.NodeID == "":
		case away, r.Spec.FailedAt == "" && s.hosts.get(r.Spec.NodeID).reachable():
			present++
		default:
			node = r.Spec.NodeID
		}
	}

	if !v.attached() || present >= v.Spec.NumberOfReplicas {
		return ""
	}

	return node
}

// Unready names the nodes with data on which Longhorn or one of its disks is not ready.
func (s *State) Unready() (nodes []string) {
	for name, h := range s.hosts {
		diskUnready := slices.ContainsFunc(h.disks, func(d *disk) bool { return !d.Conditions.ready() })

		if h.holdsData && (!h.ready() || diskUnready) {
			nodes = append(nodes, name)
		}
	}

	slices.Sort(nodes)

	return nodes
}
