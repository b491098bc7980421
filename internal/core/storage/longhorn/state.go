// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// State is an indexed snapshot of a cluster's Nodes and Longhorn objects. It is immutable and safe for concurrent use.
type State struct {
	age time.Duration

	// reason and detail are set if there are no objects to evaluate.
	reason storage.Reason
	detail string

	namespace string
	cached    bool
	dump      bool
	hosts     map[string]*host
	volumes   []volumeState
	disks     []*disk
	diskByID  map[string]*disk
	lostDisks map[string]*lostDisk
	images    map[string]*BackingImage
	settings  settings

	// lacksPods is true for a dump that cannot show whether longhorn-manager runs.
	lacksPods bool

	// cloneSources are the names of replicas that linked clones read from.
	cloneSources map[string]bool

	// replicaNodes counts the nodes that have a disk, or may be about to get one.
	kubernetesNodes, storageNodes, replicaNodes int

	// joining are the names of the storage nodes that Longhorn has yet to add.
	joining []string
}

// host combines the objects of one node. Either node object may be nil.
type host struct {
	name       string
	kubernetes *KubernetesNode
	longhorn   *Node
	disks      []*disk
	lostDisks  []*lostDisk
	manager    managerState
	managers   []*InstanceManager
	pods       []*Pod

	// sampledDisks is true once longhorn-manager must have looked at the disks since the node started.
	sampledDisks bool

	// hasManagerPod is true even if that pod is not ready.
	hasManagerPod bool

	// volumes have a replica, shard or engine on the node. They are sorted by name.
	volumes []*volumeState

	// missing names an object that verdicts for the node need and that was not found.
	missing string

	holdsData bool
}

type disk struct {
	DiskSpec
	DiskStatus

	name string
	host *host

	// unopenable is true for a block disk that the node's V2 instance manager has failed to open.
	unopenable bool
}

// NotInstalled returns the state of a cluster without Longhorn. Every verdict is ok.
func NotInstalled() *State {
	return &State{reason: storage.ReasonNotInstalled, detail: "Longhorn is not installed"}
}

// Unreadable returns the state of a cluster whose storage could not be read. Every verdict is unknown.
func Unreadable(err error) *State {
	return &State{reason: storage.ReasonUnreadable, detail: "Cannot read Longhorn's state; restore access to its objects in the workload cluster: " + err.Error()}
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

// NewState indexes objects, which must not be modified afterwards.
func NewState(objects *Objects) *State {
	s := &State{
		namespace: objects.Namespace, cached: objects.Cached, age: objects.Age, dump: objects.Dump,
		settings: newSettings(objects.Settings), kubernetesNodes: len(objects.KubernetesNodes),
		hosts: map[string]*host{}, diskByID: map[string]*disk{}, lostDisks: map[string]*lostDisk{},
		images: map[string]*BackingImage{}, cloneSources: map[string]bool{},
	}

	s.indexHosts(objects)
	s.indexVolumes(objects)
	s.indexManagers(objects)
	s.countNodes()
	s.indexBlockDisks(objects)
	s.indexDisks()
	s.indexLostDisks()

	for i := range objects.BackingImages {
		s.images[objects.BackingImages[i].Name] = &objects.BackingImages[i]
	}

	if objects.Dump {
		if missing := s.missingFromDump(objects); missing != "" {
			return Incomplete("The dump lacks " + missing + "; dump the Nodes and all longhorn.io objects again")
		}
	}

	return s
}

// Cluster returns the storage of a cluster that has no other system.
func (s *State) Cluster() storage.Cluster {
	if s.reason == storage.ReasonNotInstalled {
		return storage.Cluster{}
	}

	return storage.Cluster{Longhorn: s, Nodes: s.Nodes(), NodesKnown: s.Installed(), Cached: s.cached}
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
func (s *State) Namespace() string { return s.namespace }

// HasNode reports whether any object refers to the node.
func (s *State) HasNode(node string) bool { return s.hosts[node] != nil }

// Nodes returns what identifies each Node, sorted by name. A deleted Node that Longhorn still refers to has only its name.
func (s *State) Nodes() []corev1.Node {
	nodes := make([]corev1.Node, len(s.hosts))

	for i, name := range slices.Sorted(maps.Keys(s.hosts)) {
		nodes[i].Name = name

		if known := s.hosts[name].kubernetes; known != nil {
			nodes[i].Spec.ProviderID = known.Spec.ProviderID
			nodes[i].Status.Addresses, nodes[i].Status.NodeInfo.SystemUUID = known.Status.Addresses, known.Status.NodeInfo.SystemUUID
			nodes[i].Status.Conditions = []corev1.NodeCondition{
				{Type: corev1.NodeReady, Status: corev1.ConditionStatus(known.Status.Conditions.get("Ready").Status)},
			}
		}
	}

	return nodes
}

// Reachable reports whether the Kubernetes Node exists and is ready. Longhorn evicts replicas only from such a node.
func (s *State) Reachable(node string) bool { return s.host(node).reachable() }

// HoldsData reports whether the node has a replica or a shard. It is true if Longhorn could not be read.
func (s *State) HoldsData(node string) bool {
	if !s.Installed() {
		return s.reason != storage.ReasonNotInstalled
	}

	return s.host(node).holdsData
}

// host never returns nil.
func (s *State) host(name string) *host {
	if h := s.hosts[name]; h != nil {
		return h
	}

	return &host{name: name}
}

func (s *State) addHost(name string) *host {
	if s.hosts[name] == nil {
		s.hosts[name] = &host{name: name}
	}

	return s.hosts[name]
}

func (s *State) indexHosts(o *Objects) {
	for i := range o.KubernetesNodes {
		s.addHost(o.KubernetesNodes[i].Name).kubernetes = &o.KubernetesNodes[i]
	}

	for i := range o.InstanceManagers {
		h := s.addHost(o.InstanceManagers[i].Spec.NodeID)
		h.managers = append(h.managers, &o.InstanceManagers[i])
	}

	for i := range o.InstanceManagerPods {
		h := s.addHost(o.InstanceManagerPods[i].Spec.NodeName)
		h.pods = append(h.pods, &o.InstanceManagerPods[i])
	}

	for i := range o.Nodes {
		node := &o.Nodes[i]
		h := s.addHost(node.Name)
		h.longhorn = node

		for _, name := range slices.Sorted(maps.Keys(node.Spec.Disks)) {
			d := &disk{DiskSpec: node.Spec.Disks[name], DiskStatus: node.Status.DiskStatus[name], name: name, host: h}
			h.disks = append(h.disks, d)
			s.disks = append(s.disks, d)
		}
	}
}

func (s *State) countNodes() {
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

// indexDisks finds where each disk is. One that was moved to another path or node has several records with its UUID, and only the
// most credible one describes it.
func (s *State) indexDisks() {
	for _, d := range s.disks {
		if known := s.diskByID[d.UUID]; d.UUID != "" && (known == nil || d.credibility() > known.credibility()) {
			s.diskByID[d.UUID] = d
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

func (s *State) indexVolumes(o *Objects) {
	s.volumes = make([]volumeState, len(o.Volumes))
	for i := range o.Volumes {
		s.volumes[i].Volume = &o.Volumes[i]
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
			s.addHost(r.Spec.NodeID).missing = "volume " + r.Spec.VolumeName + " of replica " + r.Name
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
	s.indexShards(o, byName)

	for i := range s.volumes {
		s.link(&s.volumes[i])
	}
}

func (s *State) indexShards(o *Objects, volumes map[string]*volumeState) {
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
			s.addHost(shard.Spec.NodeID).missing = "the shard group or volume of shard " + shard.Name
		}
	}
}

// link adds a volume to every node that it uses.
func (s *State) link(v *volumeState) {
	add := func(node string, data bool) {
		if node == "" {
			return
		}

		h := s.addHost(node)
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

// evaluate applies check to every volume that uses the node and has data.
func (s *State) evaluate(node string, check func(*volumeState) storage.VolumeVerdict) storage.Verdict {
	return s.evaluateVolumes(node, s.host(node).volumes, func(v *volumeState) storage.VolumeVerdict {
		if !v.used() {
			return pass()
		}

		return check(v)
	})
}

// evaluateVolumes also applies check to volumes that were never attached.
func (s *State) evaluateVolumes(node string, volumes []*volumeState, check func(*volumeState) storage.VolumeVerdict) storage.Verdict {
	h := s.host(node)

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

		result.Name, result.Namespace, result.PVC = v.Name, v.Status.KubernetesStatus.Namespace, v.Status.KubernetesStatus.PVCName
		verdict.Add(result)
	}

	return verdict
}

func (h *host) reachable() bool { return h.kubernetes != nil && h.kubernetes.Status.Conditions.ready() }

func (h *host) ready() bool { return h.reportedReady() && h.manager != managerDown }

// reportedReady stays true when all managers are down, because only they update a Longhorn node.
func (h *host) reportedReady() bool {
	if !h.reachable() || h.longhorn == nil {
		return false
	}

	deleting := h.kubernetes.deleting() || h.longhorn.deleting()

	return h.longhorn.Status.Conditions.ready() && !deleting
}

// available reports whether the node is ready, is not cordoned, and does not hold the disruption lease.
func (h *host) available(request *storage.Request) bool {
	return h.ready() && !h.cordoned() && !slices.Contains(request.Disrupted, h.name)
}

func (h *host) cordoned() bool { return h.kubernetes != nil && h.kubernetes.Spec.Unschedulable }

func (h *host) runs(dataEngine string) bool { return h.runningManager(dataEngine) != nil }

// runningManager returns a running instance manager of the data engine, or nil. A node has several after a Longhorn upgrade.
func (h *host) runningManager(dataEngine string) *InstanceManager {
	for _, m := range h.managers {
		if m.Status.CurrentState == stateRunning && (m.Spec.DataEngine == dataEngineV2) == (dataEngine == dataEngineV2) {
			return m
		}
	}

	return nil
}

// isStorageNode ignores health, so that an outage does not lower the number of replicas that verdicts require.
func (h *host) isStorageNode() bool {
	if h.joining() {
		return true
	}

	registered := h.kubernetes != nil && h.longhorn != nil

	return registered && h.longhorn.Spec.AllowScheduling && slices.ContainsFunc(h.disks, func(d *disk) bool { return d.AllowScheduling })
}

// mayHoldReplicas includes a new Node that Longhorn has yet to register. Its manager pod is created once it is ready.
func (h *host) mayHoldReplicas() bool {
	registering := h.longhorn == nil && (h.hasManagerPod || !h.reachable())

	return h.kubernetes != nil && (len(h.disks) > 0 || h.joining() || registering)
}

// joining reports whether the Node is labeled for a disk that Longhorn has yet to add. Longhorn registers a node only after its manager
// has started there, which can be minutes after Cluster API considers the Machine available.
func (h *host) joining() bool {
	if h.kubernetes == nil {
		return false
	}

	label := strings.ToLower(h.kubernetes.Labels.CreateDisk)
	labeled := label == storage.LonghornCreateFromConfig || label == "true"
	awaitsDisk := h.longhorn == nil || (h.longhorn.Spec.AllowScheduling && len(h.disks) == 0)

	return labeled && awaitsDisk
}

func (d *disk) ready() bool { return d.Conditions.ready() && d.host.ready() }

// verified reports whether the disk is ready by a status that is current.
func (d *disk) verified() bool { return d.ready() && d.host.checkDisks().Result == storage.ResultOK }

func (d *disk) evicting() bool { return d.EvictionRequested || d.host.longhorn.Spec.EvictionRequested }

// enabled reports whether the user allows new replicas on the disk.
func (d *disk) enabled() bool {
	return d.AllowScheduling && d.host.longhorn.Spec.AllowScheduling && !d.evicting()
}
