// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"cmp"
	"maps"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Health is the state of a volume or of one of its replicas, by the rules that verdicts use.
type Health string

// Volumes are healthy, degraded, faulted, empty or unknown. Replicas are healthy, rebuilding, failed, unavailable or empty.
const (
	HealthHealthy    Health = "Healthy"
	HealthDegraded   Health = "Degraded"
	HealthFaulted    Health = "Faulted"
	HealthRebuilding Health = "Rebuilding"
	HealthFailed     Health = "Failed"

	// HealthUnavailable is a replica that has all data, on a node that is not ready.
	HealthUnavailable Health = "Unavailable"

	// HealthUnknown is a volume whose status no longhorn-manager keeps current.
	HealthUnknown Health = "Unknown"

	// HealthEmpty means that no data was ever written.
	HealthEmpty Health = "Empty"
)

// Overview lists the nodes and volumes of a State, sorted by name.
type Overview struct {
	Nodes   []NodeOverview
	Volumes []VolumeOverview
}

// NodeOverview describes a node that Kubernetes or Longhorn knows.
type NodeOverview struct {
	Name                      string
	Ready, Cordoned, Evicting bool

	// Replicas counts the replicas and shards on the node.
	Replicas int
}

// VolumeOverview describes a volume.
type VolumeOverview struct {
	Name, Namespace, PVC string

	// AttachedTo is the node that uses the volume, if any.
	AttachedTo string
	Health     Health

	// Healthy counts the healthy replicas or shards, and Wanted is how many there should be.
	Healthy, Wanted int

	// Replicas are the scheduled replicas or shards, sorted by node.
	Replicas []ReplicaOverview
}

// ReplicaOverview describes a replica or a shard.
type ReplicaOverview struct {
	Node   string
	Health Health
}

// Overview returns all nodes and volumes. It is empty unless Longhorn is installed.
func (s *State) Overview() Overview {
	overview := Overview{Volumes: make([]VolumeOverview, len(s.volumes))}
	replicas := map[string]int{}

	for i := range s.volumes {
		overview.Volumes[i] = volumeOverview(s.hosts, &s.volumes[i])

		for _, replica := range overview.Volumes[i].Replicas {
			replicas[replica.Node]++
		}
	}

	for _, name := range slices.Sorted(maps.Keys(s.hosts)) {
		if h := s.hosts[name]; name != "" {
			overview.Nodes = append(overview.Nodes, NodeOverview{
				Name: name, Ready: h.ready() || (h.reachable() && h.longhorn == nil), Cordoned: h.cordoned(),
				Evicting: h.longhorn != nil && h.longhorn.Spec.EvictionRequested, Replicas: replicas[name],
			})
		}
	}

	return overview
}

func volumeOverview(hosts hostIndex, v *volumeState) VolumeOverview {
	result := VolumeOverview{
		Name: v.Name, Namespace: v.Status.KubernetesStatus.Namespace, PVC: v.Status.KubernetesStatus.PVCName,
		AttachedTo: v.Status.CurrentNodeID, Wanted: v.Spec.NumberOfReplicas, Replicas: replicaOverviews(hosts, v),
	}

	if v.group != nil {
		result.Wanted = v.group.Spec.DataChunks + v.group.Spec.ParityChunks
	}

	result.Healthy = lists.Count(result.Replicas, func(replica ReplicaOverview) bool { return replica.Health == HealthHealthy })

	switch {
	case hosts.checkStatus(v).Result != storage.ResultOK:
		result.Health = HealthUnknown
	case v.faulted():
		result.Health = HealthFaulted
	case !v.used():
		result.Health = HealthEmpty
	case result.Healthy < result.Wanted:
		result.Health = HealthDegraded
	default:
		result.Health = HealthHealthy
	}

	return result
}

func replicaOverviews(hosts hostIndex, v *volumeState) []ReplicaOverview {
	replicas := make([]ReplicaOverview, 0, len(v.replicas)+len(v.shards))

	add := func(node string, health Health) {
		if health == HealthHealthy && !hosts.get(node).ready() {
			health = HealthUnavailable
		}

		if node != "" {
			replicas = append(replicas, ReplicaOverview{Node: node, Health: health})
		}
	}

	for _, r := range v.replicas {
		add(r.Spec.NodeID, v.healthOf(r))
	}

	for _, shard := range v.shards {
		if shard.Status.State == "normal" {
			add(shard.Spec.NodeID, HealthHealthy)
		} else {
			add(shard.Spec.NodeID, HealthFailed)
		}
	}

	slices.SortStableFunc(replicas, func(a, b ReplicaOverview) int { return cmp.Compare(a.Node, b.Node) })

	return replicas
}

func (v *volumeState) healthOf(r *Replica) Health {
	switch {
	case v.healthy(r):
		return HealthHealthy
	case r.empty() && v.attached():
		return HealthRebuilding
	case r.empty():
		return HealthEmpty
	default:
		return HealthFailed
	}
}
