// SPDX-License-Identifier: Apache-2.0

package model

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"path"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// Pace sets how long simulated Longhorn takes for its work.
type Pace struct {
	// RebuildBytes is the bytes per second that each rebuild copies.
	RebuildBytes int64
	// Attach is how long attaching takes.
	Attach time.Duration
	// EnginePoll is how long an engine runs before its status lists its replicas. Longhorn takes at least 5 seconds.
	EnginePoll time.Duration
	// EvictionStart is how long it takes to mark the replicas of a node for eviction. Longhorn takes up to 20 seconds.
	EvictionStart time.Duration
}

// Reality is the simulated physical state behind Longhorn's objects: machines, disks, processes and their faults.
type Reality struct {
	Pace   Pace
	Faults Faults

	// Mounted returns the disk at a path on a node: an ID that changes when it is wiped, its size, and whether it exists.
	// With an empty ID, the disk lasts as long as the machine.
	Mounted func(node, path string) (id string, size int64, there bool)
	// Running returns an ID for the boot in which a node's pods are running, or an empty string if they are not. If it is
	// nil, the Kubernetes Node is used instead.
	Running func(node string) string

	machines  map[string]machine
	wipes     map[diskKey]int
	processes map[string]process
	rebuilds  map[string]rebuild
	attaching map[string]time.Time
	unpolled  map[string]time.Time
	evictions map[string]time.Time
	moves     map[string]time.Time
	backoffs  map[string]backoff
	tasks     map[taskKey]taskRun
	names     int

	// unopened holds the block disks that the V2 instance manager of their node has failed to open. Their keys have no ID.
	unopened map[diskKey]bool

	// endedPods are the pods that a reboot has ended. They are remembered, because the write that deletes them can fail.
	endedPods map[types.UID]bool
}

// backoff holds the time before which each failed replica is not reused.
type backoff struct {
	until time.Time
	wait  time.Duration
}

// diskKey is a disk's location and identity.
type diskKey struct{ node, path, id string }

// machine is the simulated hardware behind a Node.
type machine struct {
	// id distinguishes machines that have the same node name. run identifies the machine's current boot.
	id, run string
	// dead is when the machine stopped, and notReady when its kubelet became NotReady. Zero means neither.
	dead, notReady time.Time
	// managerStarted is true once longhorn-manager has started in the current boot.
	managerStarted bool
}

// process is a running engine or replica.
type process struct {
	node   string
	engine lh.DataEngine
	// old is true if the process runs in the instance manager of the previous Longhorn release.
	old bool
}

// rebuild is a replica rebuild in progress.
type rebuild struct {
	volume      string
	total, done int64
	at          time.Time
}

// NewReality returns an empty Reality.
func NewReality(pace Pace, mounted func(node, path string) (string, int64, bool)) *Reality {
	return &Reality{
		Pace: pace, Mounted: mounted, Faults: NewFaults(),
		machines: map[string]machine{}, wipes: map[diskKey]int{}, processes: map[string]process{},
		rebuilds: map[string]rebuild{}, attaching: map[string]time.Time{}, moves: map[string]time.Time{},
		backoffs: map[string]backoff{}, unpolled: map[string]time.Time{}, evictions: map[string]time.Time{},
		endedPods: map[types.UID]bool{}, tasks: map[taskKey]taskRun{}, unopened: map[diskKey]bool{},
	}
}

func (r *Reality) clone() *Reality {
	c := *r
	c.Faults = r.Faults.clone()
	c.machines = maps.Clone(r.machines)
	c.wipes = maps.Clone(r.wipes)
	c.processes = maps.Clone(r.processes)
	c.rebuilds = maps.Clone(r.rebuilds)
	c.attaching = maps.Clone(r.attaching)
	c.moves = maps.Clone(r.moves)
	c.backoffs = maps.Clone(r.backoffs)
	c.unpolled = maps.Clone(r.unpolled)
	c.evictions = maps.Clone(r.evictions)
	c.endedPods = maps.Clone(r.endedPods)
	c.tasks = maps.Clone(r.tasks)
	c.unopened = maps.Clone(r.unopened)

	return &c
}

// changing returns a summary of the machines, processes and rebuilds, which is compared before and after a simulation
// step to detect whether the step changed anything.
func (r *Reality) changing() map[string]any {
	return map[string]any{
		"machines": len(r.machines), "processes": keys(r.processes), "rebuilds": keys(r.rebuilds),
		"attaching": keys(r.attaching), "unpolled": keys(r.unpolled), "moves": keys(r.moves), "names": r.names, "tasks": r.tasks,
	}
}

func keys[T any](all map[string]T) map[string]bool {
	set := make(map[string]bool, len(all))
	for key := range all {
		set[key] = true
	}

	return set
}

// unique returns a name suffix that no other object has. It is deterministic: the same sequence of calls yields the
// same suffixes.
func (r *Reality) unique(parts ...string) string {
	r.names++

	return digest(append(parts, string(rune('0'+r.names%10)), time.Duration(r.names).String())...)[:8]
}

func digest(parts ...string) string {
	h := sha256.New()
	for _, part := range parts {
		h.Write([]byte(part))
		h.Write([]byte{0})
	}

	return hex.EncodeToString(h.Sum(nil))
}

// physical returns the UUID and size of the disk at a path of a node.
func (r *Reality) physical(node, at string) (uuid string, size int64, there bool) {
	key, size, there := r.at(node, at)
	h := digest("disk", key.node, key.path, key.id, string(rune('a'+r.wipes[key])))

	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:32], size, there
}

// at returns the key and size of the disk at a path on a node. A disk without its own ID uses the machine's ID.
func (r *Reality) at(node, at string) (key diskKey, size int64, there bool) {
	at = path.Clean(at)

	id, size, there := r.Mounted(node, at)
	if id == "" {
		id = r.machines[node].id
	}

	return diskKey{node, at, id}, size, there
}

// Wipe erases the disk, which gets a new UUID.
func (r *Reality) Wipe(node, at string) {
	key, _, _ := r.at(node, at)
	r.wipes[key]++
}

// Crash kills every process in a node's instance manager for a data engine, as a pod crash does.
func (r *Reality) Crash(node string, engine lh.DataEngine) {
	for name, p := range r.processes {
		if p.node == node && p.engine == engine {
			delete(r.processes, name)
		}
	}
}

// Kill kills one engine or replica process.
func (r *Reality) Kill(name string) { delete(r.processes, name) }

// syncReality tracks the machines' state and advances the rebuilds.
func (s *State) syncReality() {
	r := s.Reality

	maps.DeleteFunc(s.Pods, func(_ string, pod *corev1.Pod) bool { return pod.UID != "" && r.endedPods[pod.UID] })

	for name := range s.Nodes {
		if _, known := s.KubeNodes[name]; !known {
			s.followMachine(name, nil)
		}
	}

	for _, kube := range sorted(s.KubeNodes) {
		s.followMachine(kube.Name, kube)
	}

	for name, copying := range r.rebuilds {
		if _, runs := r.processes[name]; !runs || s.Replicas[name] == nil {
			delete(r.rebuilds, name)

			continue
		}

		r.rebuilds[name] = s.grow(copying)
	}
}

func (s *State) followMachine(name string, kube *corev1.Node) {
	r := s.Reality
	m := r.machines[name]

	ready := corev1.ConditionUnknown
	if kube != nil {
		ready = kubeReady(kube)
	}

	switch {
	case ready == corev1.ConditionTrue:
		m.notReady = time.Time{}
	case m.notReady.IsZero():
		m.notReady = s.Now
	}

	// Without Reality.Running, treat an unresponsive kubelet (Ready is Unknown) as a machine that is down. An unhealthy
	// kubelet reports NotReady instead.
	runs := ready != corev1.ConditionUnknown
	run := ""
	if kube != nil {
		m.id = kube.Status.NodeInfo.SystemUUID
		run = kube.Status.NodeInfo.BootID
	}

	if r.Running != nil {
		run = r.Running(name)
		runs = run != ""
	}

	if runs {
		m.dead = time.Time{}
	} else if m.dead.IsZero() {
		m.dead = s.Now
	}

	before := m.run
	if run != "" {
		m.run = run
	}

	stopped := !m.dead.IsZero() || (before != "" && before != m.run)
	if stopped {
		m.managerStarted = false
	}

	r.machines[name] = m

	if stopped {
		s.endProcesses(name)
	}

	s.startManager(name)
}

// startManager starts the longhorn-manager of a running machine. It exits before it registers the node if its
// environment check fails, and the kubelet restarts it. Source: app/daemon.go, startManager and environmentCheck.
func (s *State) startManager(node string) {
	r := s.Reality

	m := r.machines[node]
	if m.managerStarted || !s.Alive(node) {
		return
	}

	m.managerStarted = !r.Faults.NoISCSI[node] && !r.Faults.NoISCSI["*"]
	r.machines[node] = m
}

// endProcesses ends the engines and replicas of a node that stopped or rebooted. It also deletes Longhorn's pods on the
// node, so that they are replaced instead of restarted.
func (s *State) endProcesses(node string) {
	for name, p := range s.Reality.processes {
		if p.node == node {
			delete(s.Reality.processes, name)
		}
	}

	// Keep the pods of a machine that is known to be down. They are deleted only when the machine is back.
	m := s.Reality.machines[node]
	if (s.Reality.Running != nil && !m.dead.IsZero()) || s.KubeNodes[node] == nil {
		return
	}

	for name, pod := range s.Pods {
		if pod.Spec.NodeName == node {
			s.Reality.endedPods[pod.UID] = true

			delete(s.Pods, name)
		}
	}
}

// sinceThen reports whether a machine is running, and whether it is in the same boot as at the last simulation step, in
// which case its processes survive.
func (r *Reality) sinceThen(node string) (runs, same bool) {
	if r.Running == nil {
		return true, true
	}

	now := r.Running(node)

	return now != "", now == r.machines[node].run
}

// Alive reports whether the node's machine is running.
func (s *State) Alive(node string) bool {
	m, known := s.Reality.machines[node]

	return known && m.dead.IsZero() && s.KubeNodes[node] != nil
}

// downOrDeleted is Longhorn's own view of a node, based on the Ready condition (datastore, IsNodeDownOrDeleted).
func (s *State) downOrDeleted(node string) bool {
	n := s.Nodes[node]
	if n == nil {
		return true
	}

	ready := lh.FindCondition(n.Status.Conditions, lh.ConditionReady)

	return ready.Status == lh.ConditionFalse &&
		(ready.Reason == lh.ReasonKubernetesNodeGone || ready.Reason == lh.ReasonKubernetesNodeNotReady)
}

func (s *State) cordoned(node string) bool {
	kube := s.KubeNodes[node]

	return kube != nil && kube.Spec.Unschedulable
}

func kubeReady(kube *corev1.Node) corev1.ConditionStatus {
	for _, condition := range kube.Status.Conditions {
		if condition.Type == corev1.NodeReady {
			return condition.Status
		}
	}

	return corev1.ConditionUnknown
}
