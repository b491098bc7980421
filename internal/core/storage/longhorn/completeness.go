// SPDX-License-Identifier: Apache-2.0

package longhorn

import "cmp"

// missingFromDump names an object that a dump refers to but does not contain. Live lists need no such check: there, a
// dangling reference is a status that Longhorn has not updated yet.
func missingFromDump(s *State, o *Objects) string {
	switch {
	case len(o.KubernetesNodes) == 0:
		return "the Kubernetes Nodes"
	case len(o.Nodes) == 0:
		return "nodes.longhorn.io"
	case len(o.InstanceManagers) == 0:
		return "instancemanagers.longhorn.io"
	}

	for i := range o.Nodes {
		if node := &o.Nodes[i]; node.Status.Conditions.ready() && s.hosts.get(node.Name).kubernetes == nil {
			return "Kubernetes Node " + node.Name
		}
	}

	for i := range o.KubernetesNodes {
		if h := s.hosts.get(o.KubernetesNodes[i].Name); h.holdsData && h.longhorn == nil {
			return "Longhorn node " + h.name
		}
	}

	return cmp.Or(missingData(s), missingScheduledReplica(s, o))
}

// missingData names the objects that a dump lacks to show where a volume's data is, or returns "".
func missingData(s *State) string {
	for i := range s.volumes {
		switch v := &s.volumes[i]; {
		case v.deleting() || v.Status.State == "creating":
		case v.Status.State == "" && v.used():
			return "the status of volume " + v.Name
		case v.sharded() && v.missing() != "":
			return "the " + v.missing() + " of volume " + v.Name
		case !v.sharded() && len(v.replicas) == 0:
			return "the replicas.longhorn.io of volume " + v.Name
		}
	}

	return ""
}

// missingScheduledReplica names the replicas that a disk's status lists and the dump lacks, or returns "".
func missingScheduledReplica(s *State, o *Objects) string {
	known := make(map[string]bool, len(o.Replicas))
	for i := range o.Replicas {
		known[o.Replicas[i].Name] = true
	}

	for i := range o.Shards {
		known[o.Shards[i].Name] = true
	}

	for _, d := range s.disks.all {
		// The disk status of a node that is down keeps listing replicas that were deleted.
		if !d.host.ready() && len(known) > 0 {
			continue
		}

		for name := range d.ScheduledReplica {
			if !known[name] {
				return "replicas.longhorn.io that are scheduled on node " + d.host.name
			}
		}
	}

	return ""
}
