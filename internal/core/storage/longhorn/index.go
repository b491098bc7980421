// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"cmp"
	"maps"
	"slices"
)

// NewState indexes objects, which must not be modified afterwards.
func NewState(objects *Objects) *State {
	s := &State{
		commands: commands{objects.Namespace}, cached: objects.Cached, age: objects.Age, dump: objects.Dump,
		settings: newSettings(objects.Settings), kubernetesNodes: len(objects.KubernetesNodes),
		hosts: hostIndex{}, disks: diskIndex{byID: map[string]*disk{}, lost: map[string]*lostDisk{}},
		images: map[string]*BackingImage{}, cloneSources: map[string]bool{},
	}

	indexHosts(s, objects)
	indexVolumes(s, objects)
	indexManagers(s, objects)
	countNodes(s)
	indexBlockDisks(s, objects)
	indexDisks(s)
	indexLostDisks(s)

	for i := range objects.BackingImages {
		s.images[objects.BackingImages[i].Name] = &objects.BackingImages[i]
	}

	if objects.Dump {
		if missing := missingFromDump(s, objects); missing != "" {
			return Incomplete("The dump lacks " + missing + "; dump the Nodes and all longhorn.io objects again")
		}
	}

	return s
}

func indexHosts(s *State, o *Objects) {
	for i := range o.KubernetesNodes {
		s.hosts.add(o.KubernetesNodes[i].Name).kubernetes = &o.KubernetesNodes[i]
	}

	for i := range o.InstanceManagers {
		h := s.hosts.add(o.InstanceManagers[i].Spec.NodeID)
		h.managers = append(h.managers, &o.InstanceManagers[i])
	}

	for i := range o.InstanceManagerPods {
		h := s.hosts.add(o.InstanceManagerPods[i].Spec.NodeName)
		h.pods = append(h.pods, &o.InstanceManagerPods[i])
	}

	for i := range o.Nodes {
		node := &o.Nodes[i]
		h := s.hosts.add(node.Name)
		h.longhorn = node

		for _, name := range slices.Sorted(maps.Keys(node.Spec.Disks)) {
			d := &disk{DiskSpec: node.Spec.Disks[name], DiskStatus: node.Status.DiskStatus[name], name: name, host: h}
			h.disks = append(h.disks, d)
			s.disks.all = append(s.disks.all, d)
		}
	}
}

func countNodes(s *State) {
	for _, h := range s.hosts {
		if h.isStorageNode() {
			s.storageNodes++
		}

		if h.mayHoldReplicas() {
			s.replicaNodes++
		}

		if h.joining() {
			s.joining = append(s.joining, h.name)
		}
	}
}

// indexDisks maps each disk UUID to its record. A disk that was moved to another path or node has several records, and
// the one with the highest credibility is used.
func indexDisks(s *State) {
	for _, d := range s.disks.all {
		if known := s.disks.byID[d.UUID]; d.UUID != "" && (known == nil || d.credibility() > known.credibility()) {
			s.disks.byID[d.UUID] = d
		}
	}
}

func (d *disk) credibility() int {
	switch {
	case d.verified():
		return 3
	case d.ready():
		return 2
	case !d.changed():
		return 1
	}

	return 0
}

func indexVolumes(s *State, o *Objects) {
	s.volumes = make([]volumeState, len(o.Volumes))
	for i := range o.Volumes {
		s.volumes[i] = volumeState{Volume: &o.Volumes[i], settings: s.settings.of(o.Volumes[i].Spec.DataEngine)}
	}

	slices.SortFunc(s.volumes, func(a, b volumeState) int { return cmp.Compare(a.Name, b.Name) })

	byName := make(map[string]*volumeState, len(s.volumes))
	for i := range s.volumes {
		byName[s.volumes[i].Name] = &s.volumes[i]
	}

	for i := range o.Replicas {
		r := &o.Replicas[i]

		switch v := byName[r.Spec.VolumeName]; {
		case r.deleting():
		case v == nil:
			s.hosts.add(r.Spec.NodeID).missing = "volume " + r.Spec.VolumeName + " of replica " + r.Name
		default:
			v.replicas = append(v.replicas, r)
			s.cloneSources[r.Spec.LinkedCloneSource] = true
		}
	}

	for i := range o.Engines {
		if e := &o.Engines[i]; byName[e.Spec.VolumeName] != nil && e.Spec.Active && !e.deleting() {
			v := byName[e.Spec.VolumeName]
			v.engines = append(v.engines, e)
		}
	}

	indexTickets(o, byName)
	indexShards(s, o, byName)

	for i := range s.volumes {
		link(s, &s.volumes[i])
	}
}

func indexShards(s *State, o *Objects, volumes map[string]*volumeState) {
	byGroup := map[string]*volumeState{}

	for i := range o.ShardGroups {
		if v := volumes[o.ShardGroups[i].Spec.VolumeName]; v != nil {
			v.group = &o.ShardGroups[i]
			byGroup[v.group.Name] = v
		}
	}

	for i := range o.Shards {
		shard := &o.Shards[i]
		if v := byGroup[shard.Spec.ShardGroupName]; v != nil {
			v.shards = append(v.shards, shard)
		} else if !shard.deleting() {
			s.hosts.add(shard.Spec.NodeID).missing = "the shard group or volume of shard " + shard.Name
		}
	}
}

// link adds a volume to every node that it uses.
func link(s *State, v *volumeState) {
	add := func(node string, data bool) {
		if node == "" {
			return
		}

		h := s.hosts.add(node)
		h.holdsData = h.holdsData || data

		if n := len(h.volumes); n == 0 || h.volumes[n-1] != v {
			h.volumes = append(h.volumes, v)
		}

		if h.longhorn == nil && data {
			h.missing = "the Longhorn node (nodes.longhorn.io) that holds data of volume " + v.Name
		}
	}

	for _, r := range v.replicas {
		add(r.Spec.NodeID, true)
	}

	for _, shard := range v.shards {
		add(shard.Spec.NodeID, true)
	}

	for _, e := range v.engines {
		add(e.Spec.NodeID, false)
	}

	add(v.Status.CurrentNodeID, false)
	add(cmp.Or(v.Spec.MigrationNodeID, v.Status.CurrentMigrationNodeID), false)
}
