// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// State is an indexed snapshot of a cluster's Nodes and Longhorn objects. It is immutable and safe for concurrent use.
type State struct {
	age time.Duration

	// reason and detail are set if there are no objects to evaluate.
	reason storage.Reason
	detail string

	commands commands
	cached   bool
	dump     bool
	hosts    hostIndex
	volumes  []volumeState
	disks    diskIndex
	images   map[string]*BackingImage
	settings settings

	// lacksPods is true for a dump that cannot show whether longhorn-manager runs.
	lacksPods bool

	// cloneSources are the names of replicas that linked clones read from.
	cloneSources map[string]bool

	// replicaNodes counts the nodes that have a disk, or may be about to get one.
	kubernetesNodes, storageNodes, replicaNodes int

	// joining are the names of the storage nodes that Longhorn has yet to add.
	joining []string
}

// NotInstalled returns the state of a cluster without Longhorn. Every verdict is ok.
func NotInstalled() *State {
	return &State{reason: storage.ReasonNotInstalled, detail: "Longhorn is not installed"}
}

// Unreadable returns the state of a cluster whose storage could not be read. Every verdict is unknown.
func Unreadable(err error) *State {
	return &State{reason: storage.ReasonUnreadable, detail: "Cannot read Longhorn's state; restore access to its objects in the workload cluster: " + err.Error()}
}

// Unreachable is Unreadable for a cluster that may not have Longhorn at all.
func Unreachable(err error) *State {
	return &State{reason: storage.ReasonUnreadable, detail: "Cannot list the volumes; restore access to the workload cluster: " + err.Error()}
}

// Incomplete returns a state that lacks an object which verdicts need. Every verdict is unknown.
func Incomplete(message string) *State {
	return &State{reason: storage.ReasonDataIncomplete, detail: message}
}

// UnknownVersion returns the state of a cluster whose Longhorn API is not supported. Every verdict is unknown.
func UnknownVersion(found string) *State {
	return &State{reason: storage.ReasonUnknownVersion, detail: "Longhorn uses API version " + found +
		", but Ichor reads only longhorn.io/v1beta2; use versions of Longhorn and Ichor that are compatible"}
}

// Cluster returns the storage of a cluster that has no other system.
func (s *State) Cluster() storage.Cluster {
	if s.reason == storage.ReasonNotInstalled {
		return storage.Cluster{}
	}

	return storage.Cluster{Systems: storage.Systems{s}, Nodes: s.Nodes(), NodesKnown: s.Installed(), Cached: s.cached}
}

// Guards implements storage.System. Longhorn has a say unless it is known to be absent, or the strategy is None.
func (s *State) Guards(policy storage.Policy) bool {
	return s.reason != storage.ReasonNotInstalled && policy.Delete.Strategy != bootstrapv1.StorageStrategyNone
}

// Installed reports whether Longhorn was found and read.
func (s *State) Installed() bool { return s.reason == "" }

// Unavailable explains why Installed is false.
func (s *State) Unavailable() (reason storage.Reason, message string) { return s.reason, s.detail }

// Cached reports whether the state may lag behind the cluster. Such a state must not permit a disruption.
func (s *State) Cached() bool { return s.cached }

// Age is Objects.Age. It is zero unless Longhorn is installed, and was read live.
func (s *State) Age() time.Duration { return s.age }

// Namespace returns the namespace in which Longhorn was found.
func (s *State) Namespace() string { return s.commands.namespace }

// HasNode reports whether any object refers to the node.
func (s *State) HasNode(node string) bool { return s.hosts[node] != nil }

// Nodes returns what identifies each Node, sorted by name. A deleted Node that Longhorn still lists has only its name.
func (s *State) Nodes() []corev1.Node {
	nodes := make([]corev1.Node, len(s.hosts))

	for i, name := range slices.Sorted(maps.Keys(s.hosts)) {
		nodes[i].Name = name

		if known := s.hosts[name].kubernetes; known != nil {
			nodes[i].Spec.ProviderID = known.Spec.ProviderID
			nodes[i].Status.Addresses = known.Status.Addresses
			nodes[i].Status.NodeInfo.SystemUUID = known.Status.NodeInfo.SystemUUID
			nodes[i].Status.Conditions = []corev1.NodeCondition{
				{Type: corev1.NodeReady, Status: corev1.ConditionStatus(known.Status.Conditions.get("Ready").Status)},
			}
		}
	}

	return nodes
}

// Reachable reports whether the Kubernetes Node exists and is ready. Longhorn evicts replicas only from such a node.
func (s *State) Reachable(node string) bool { return s.hosts.get(node).reachable() }

// HoldsData reports whether the node has a replica or a shard. It is true if Longhorn could not be read.
func (s *State) HoldsData(node string) bool {
	if !s.Installed() {
		return s.reason != storage.ReasonNotInstalled
	}

	return s.hosts.get(node).holdsData
}

// evaluate applies check to every volume that uses the node and has data.
func (s *State) evaluate(node string, check func(*volumeState) storage.VolumeVerdict) storage.Verdict {
	return s.evaluateVolumes(node, s.hosts.get(node).volumes, func(v *volumeState) storage.VolumeVerdict {
		if !v.used() {
			return pass()
		}

		return check(v)
	})
}

// evaluateVolumes combines the results of check for the volumes, including those that were never attached.
func (s *State) evaluateVolumes(node string, volumes []*volumeState, check func(*volumeState) storage.VolumeVerdict) storage.Verdict {
	h := s.hosts.get(node)

	switch {
	case s.reason == storage.ReasonNotInstalled:
		return storage.NodeVerdict(node, storage.ResultOK, s.reason, s.detail)
	case !s.Installed():
		return storage.NodeVerdict(node, storage.ResultUnknown, s.reason, s.detail)
	case h.missing != "":
		return storage.NodeVerdict(node, storage.ResultUnknown, storage.ReasonDataIncomplete, "Cannot evaluate node "+node+": "+h.missing+" was not found")
	}

	verdict := storage.Permit(node)
	if s.lacksPods {
		verdict.Warnings = []string{noPodsWarning}
	}

	for _, v := range volumes {
		result := pass()

		switch missing := v.missing(); {
		case v.deleting():
		case missing != "":
			result = storage.VolumeVerdict{Result: storage.ResultUnknown, Reason: storage.ReasonDataIncomplete, Detail: "cannot be evaluated without its " + missing}
		default:
			result = check(v)
		}

		if result.Result != storage.ResultOK {
			verdict.Progress += max(0, v.rebuildProgress())
		}

		result.Name = v.Name
		result.Namespace = v.Status.KubernetesStatus.Namespace
		result.PVC = v.Status.KubernetesStatus.PVCName
		verdict.Add(result)
	}

	return verdict
}
