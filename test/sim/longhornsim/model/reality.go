// SPDX-License-Identifier: Apache-2.0

package model

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"path"
	"time"

	corev1 "k8s.io/api/core/v1"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// Pace is how fast things go.
type Pace struct {
	// RebuildBytes are copied in a second, for each copy that is made.
	RebuildBytes int64
	// DeltaPercent is how much of a volume is copied when a copy that failed is used again.
	DeltaPercent int64
	// Attach is how long attaching takes.
	Attach time.Duration
	// ManagerStart is how long longhorn-manager takes to start after its node has joined or booted.
	ManagerStart time.Duration
}

// Reality is what is behind the objects: machines, disks, processes, and what is wrong with them.
type Reality struct {
	Pace   Pace
	Faults Faults

	// SidecarReplicas is the number of pods of each CSI sidecar.
	SidecarReplicas int

	// Mounted says what is at a path of a node: an ID that it loses when it is wiped, its size, and whether there is anything. The ID may be
	// empty: what was there once is there as long as the machine is the same.
	Mounted func(node, path string) (id string, size int64, there bool)
	// Running identifies the run of a node's machine in which its pods run, and is empty while they do not. Nil: nobody knows, and the
	// Kubernetes Node has to do.
	Running func(node string) string

	machines  map[string]machine
	disks     map[diskKey]disk
	processes map[string]process
	rebuilds  map[string]rebuild
	attaching map[string]time.Time
	moves     map[string]time.Time
	backoffs  map[string]backoff
	names     int
}

// backoff is until when a failed replica is not used again.
type backoff struct {
	until time.Time
	wait  time.Duration
}

// diskKey is where a disk is, and what makes it this one.
type diskKey struct{ node, path, id string }

// machine is a node's computer.
type machine struct {
	off bool
	// id is the machine's own, which another one of its name does not have; run tells one run of it from another.
	id, run string
	// dead is since when it has not run, notReady since when its kubelet has said that it is not well. Zero: it is not so.
	dead, notReady time.Time
	// booted is when the current run was first seen with a Node. managerStarted is true once longhorn-manager has started in that run.
	booted         time.Time
	managerStarted bool
}

// disk is what is at a path.
type disk struct {
	// other is what others have stored there.
	other  int64
	wiped  int
	broken bool
}

// process is an engine or a replica that runs.
type process struct {
	node   string
	engine lh.DataEngine
	// old is true if the process runs in the instance manager of the previous Longhorn release.
	old bool
}

// rebuild is a copy that is being made.
type rebuild struct {
	volume      string
	from        string
	total, done int64
	at          time.Time
}

// NewReality returns a world in which nothing has happened.
func NewReality(pace Pace, mounted func(node, path string) (string, int64, bool)) *Reality {
	return &Reality{
		Pace: pace, Mounted: mounted, Faults: NewFaults(),
		machines: map[string]machine{}, disks: map[diskKey]disk{}, processes: map[string]process{},
		rebuilds: map[string]rebuild{}, attaching: map[string]time.Time{}, moves: map[string]time.Time{},
		backoffs: map[string]backoff{},
	}
}

func (r *Reality) clone() *Reality {
	c := *r
	c.Faults = r.Faults.clone()
	c.machines, c.disks, c.processes = maps.Clone(r.machines), maps.Clone(r.disks), maps.Clone(r.processes)
	c.rebuilds, c.attaching, c.moves = maps.Clone(r.rebuilds), maps.Clone(r.attaching), maps.Clone(r.moves)
	c.backoffs = maps.Clone(r.backoffs)

	return &c
}

// changing is what a step may change, in a form that can be compared.
func (r *Reality) changing() map[string]any {
	return map[string]any{
		"machines": len(r.machines), "processes": keys(r.processes), "rebuilds": keys(r.rebuilds),
		"attaching": keys(r.attaching), "moves": keys(r.moves), "names": r.names,
	}
}

func keys[T any](all map[string]T) map[string]bool {
	set := make(map[string]bool, len(all))
	for key := range all {
		set[key] = true
	}

	return set
}

// unique returns a suffix that no other object has. The same history gives the same names.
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

// physical returns the disk at a path of a node, and its UUID.
func (r *Reality) physical(node, at string) (d disk, uuid string, size int64, there bool) {
	key, size, there := r.at(node, at)
	d = r.disks[key]
	h := digest("disk", key.node, key.path, key.id, string(rune('a'+d.wiped)))

	return d, h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:32], size, there && !d.broken
}

// at is what is at a path of a node. What nobody has an ID for is the machine's.
func (r *Reality) at(node, at string) (key diskKey, size int64, there bool) {
	at = path.Clean(at)

	id, size, there := r.Mounted(node, at)
	if id == "" {
		id = r.machines[node].id
	}

	return diskKey{node, at, id}, size, there
}

// change changes the disk at a path.
func (r *Reality) change(node, at string, change func(*disk)) {
	key, _, _ := r.at(node, at)
	d := r.disks[key]
	change(&d)
	r.disks[key] = d
}

// Fill has others use so many bytes of a disk.
func (r *Reality) Fill(node, at string, bytes int64) {
	r.change(node, at, func(d *disk) { d.other = bytes })
}

// Wipe makes the disk empty: it has another UUID, and what was on it is gone.
func (r *Reality) Wipe(node, at string) {
	r.change(node, at, func(d *disk) { d.wiped++ })
}

// Pull takes the disk out, or puts it back.
func (r *Reality) Pull(node, at string, out bool) {
	r.change(node, at, func(d *disk) { d.broken = out })
}

// Power switches a node's machine off or on.
func (r *Reality) Power(node string, on bool) {
	m := r.machines[node]
	m.off = !on
	r.machines[node] = m
}

// Crash ends every process of a node's instance manager of a data engine, as its pod does that crashes.
func (r *Reality) Crash(node string, engine lh.DataEngine) {
	for name, p := range r.processes {
		if p.node == node && p.engine == engine {
			delete(r.processes, name)
		}
	}
}

// Kill ends one process: an engine or a replica.
func (r *Reality) Kill(name string) { delete(r.processes, name) }

// syncReality follows the machines, and lets copies grow.
func (s *State) syncReality() {
	r := s.Reality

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

	// A kubelet that says nothing is a machine that does not run, where nobody knows better; one that is not well says so.
	runs, run := ready != corev1.ConditionUnknown, ""
	if kube != nil {
		m.id, run = kube.Status.NodeInfo.SystemUUID, kube.Status.NodeInfo.BootID
	}

	if r.Running != nil {
		run = r.Running(name)
		runs = run != ""
	}

	if !m.off && runs {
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
		m.booted, m.managerStarted = time.Time{}, false
	}

	r.machines[name] = m

	if stopped {
		s.endProcesses(name)
	}

	s.startManager(name)
}

// startManager starts the longhorn-manager of a running machine. It exits before it registers the node if its environment check fails,
// and the kubelet restarts it. Source: app/daemon.go, startManager and environmentCheck.
func (s *State) startManager(node string) {
	r := s.Reality

	m := r.machines[node]
	if m.managerStarted || !s.alive(node) {
		return
	}

	if m.booted.IsZero() {
		m.booted = s.Now
	}

	due := m.booted.Add(r.Pace.ManagerStart)
	s.wakeAt(due)

	m.managerStarted = !s.Now.Before(due) && !r.Faults.NoISCSI[node] && !r.Faults.NoISCSI["*"]
	r.machines[node] = m
}

// endProcesses is what a node loses when it stops. Its pods start no more, so that others take their places.
func (s *State) endProcesses(node string) {
	for name, p := range s.Reality.processes {
		if p.node == node {
			delete(s.Reality.processes, name)
		}
	}

	// Those of a machine that is known to stand are there until it comes back.
	m := s.Reality.machines[node]
	if m.off || (s.Reality.Running != nil && !m.dead.IsZero()) || s.KubeNodes[node] == nil {
		return
	}

	for name, pod := range s.Pods {
		if pod.Spec.NodeName == node {
			delete(s.Pods, name)
		}
	}
}

// sinceThen is what has become of a machine since the last step: whether it runs at this moment, and whether it is still the same run, in which
// the processes are that were there.
func (r *Reality) sinceThen(node string) (runs, same bool) {
	if r.Running == nil {
		return true, true
	}

	now := r.Running(node)

	return now != "", now == r.machines[node].run
}

// alive is whether the node's machine runs.
func (s *State) alive(node string) bool {
	m, known := s.Reality.machines[node]

	return known && m.dead.IsZero() && s.KubeNodes[node] != nil
}

// Alive is whether the node's machine runs.
func (s *State) Alive(node string) bool { return s.alive(node) }

// managerUp is whether the longhorn-manager of a node works. What it alone does stays undone otherwise.
func (s *State) managerUp(node string) bool {
	r := s.Reality

	return s.alive(node) && r.machines[node].managerStarted && !r.Faults.ManagerDown[node] && !r.Faults.ManagerMissing[node]
}

// downOrDeleted is Longhorn's own judgement of a node (datastore, IsNodeDownOrDeleted): it goes by the Ready condition.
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
