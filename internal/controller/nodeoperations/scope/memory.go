// SPDX-License-Identifier: Apache-2.0

package scope

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/ineffective"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
)

// Memories holds the Memory of each Cluster.
type Memories struct {
	mu       sync.Mutex
	clusters map[client.ObjectKey]*Memory
}

// Memory is the cache that the scheduler and the executors of a Cluster share. Losing it costs one poll of each node.
type Memory struct {
	// Connection is nil until the scheduler has run, and LastVerdict until it has evaluated the rollouts.
	Connection  atomic.Pointer[Connection]
	LastVerdict atomic.Pointer[rolloutwatch.Verdict]

	// PullAhead holds the result of schedule.PullAhead. It is nil until the scheduler has admitted work.
	PullAhead atomic.Pointer[[]string]

	// SnapshotEnded is when the last attempt at an etcd snapshot ended.
	SnapshotEnded atomic.Pointer[time.Time]

	// RestartsFailing holds when a CA rotation first failed to restart each workload. Only the scheduler's reconcile uses it.
	RestartsFailing map[nodeops.Workload]time.Time

	// Rewritten is how far a rotation has rewritten the Secrets. Only the scheduler's reconcile uses it too.
	Rewritten Position

	mu       sync.Mutex
	results  map[string]Result
	unjoined map[string]UnjoinedNode
	states   map[string]decodedState
	delays   map[string]nodeops.Delay
	changes  Changes
}

// Position is a place in a list. It is valid for one version of the bundle Secret.
type Position struct {
	Version, Continue string
}

// Changes are what the scheduler has yet to see: the Machines with a new object or Result, and any new shared input.
type Changes struct {
	Machines sets.Set[string]
	Inputs   bool
}

// NoteMachine records that the scheduler must read a Machine again.
func (m *Memory) NoteMachine(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.changes.Machines.Insert(name)
}

func (m *Memory) noteInputs() {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.changes.Inputs = true
}

// TakeChanges returns the changes since its last call.
func (m *Memory) TakeChanges() Changes {
	m.mu.Lock()
	defer m.mu.Unlock()

	taken := m.changes
	m.changes = Changes{Machines: sets.New[string]()}

	return taken
}

// Verdict returns the last result of the rollout watch, or the zero value.
func (m *Memory) Verdict() rolloutwatch.Verdict {
	return ptr.Deref(m.LastVerdict.Load(), rolloutwatch.Verdict{})
}

type decodedState struct {
	nodeops.State

	resourceVersion string
}

// Result is the executor's last assessment of a node.
type Result struct {
	nodeops.Assessment

	// Basis and LastOperation are those at the time of the assessment. If either changes, the result is stale.
	Basis         Basis
	LastOperation string

	// Key is a digest of all inputs of the assessment. DisksKey is one of the node's disks, if it has read them.
	Key, DisksKey string

	// Fingerprint identifies the inputs of the desired config, and Generations holds the metadata.generation of each input object.
	Fingerprint string
	Generations map[machineconfig.ObjectKey]int64

	// Ready is true if the node responded and Talos considers it ready. Otherwise, Unhealthy is the cause.
	Ready     bool
	Unhealthy string

	// KubeletCertificateExpires is set only if the kubelet's self-signed serving certificate has expired or is about to.
	KubeletCertificateExpires time.Time

	// OtherCA is true if the node's certificate is not from a CA of the cluster.
	OtherCA bool

	// ServiceError describes a failing service of a Machine without a Node.
	ServiceError string

	// Settings tells which settings have no effect on the node.
	Settings ineffective.Monitor

	// FinalPoll is the poll that ended an operation, and FinalPollTime when it began. The next reconcile can reuse it.
	FinalPoll     *nodeops.Node
	FinalPollTime time.Time
}

// UnjoinedNode is what Cluster API does not know yet about the node of a Machine without a Node.
type UnjoinedNode struct {
	Name      string
	Addresses clusterv1.MachineAddresses
}

// Of returns the Memory of a Cluster, which it creates if there is none.
func (m *Memories) Of(cluster client.ObjectKey) *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.clusters == nil {
		m.clusters = map[client.ObjectKey]*Memory{}
	}

	if m.clusters[cluster] == nil {
		m.clusters[cluster] = &Memory{
			results: map[string]Result{}, unjoined: map[string]UnjoinedNode{}, states: map[string]decodedState{},
			delays: map[string]nodeops.Delay{}, changes: Changes{Machines: sets.New[string]()}, RestartsFailing: map[nodeops.Workload]time.Time{},
		}
	}

	return m.clusters[cluster]
}

// Forget drops the Memory of a Cluster.
func (m *Memories) Forget(cluster client.ObjectKey) {
	m.mu.Lock()
	defer m.mu.Unlock()

	delete(m.clusters, cluster)
}

// NoteMachine maps a changed Machine to a request for its Cluster, and adds it to that Cluster's Changes.
func (m *Memories) NoteMachine(ctx context.Context, machine client.Object) []reconcile.Request {
	m.mu.Lock()
	defer m.mu.Unlock()

	requests := objects.LabeledCluster(ctx, machine)

	for _, request := range requests {
		if cluster := m.clusters[request.NamespacedName]; cluster != nil {
			cluster.NoteMachine(machine.GetName())
		}
	}

	return requests
}

// NoteInputs records that a shared input has changed, for each Cluster in the namespace whose Connection matches or
// does not exist yet. It returns requests for those Clusters.
func (m *Memories) NoteInputs(namespace string, match func(*Connection) bool) []reconcile.Request {
	m.mu.Lock()
	defer m.mu.Unlock()

	var requests []reconcile.Request

	for key, cluster := range m.clusters {
		if c := cluster.Connection.Load(); key.Namespace == namespace && (c == nil || match(c)) {
			cluster.noteInputs()

			requests = append(requests, reconcile.Request{NamespacedName: key})
		}
	}

	return requests
}

// Result returns the last assessment of a Machine, or the zero value.
func (m *Memory) Result(machine string) Result {
	m.mu.Lock()
	defer m.mu.Unlock()

	return m.results[machine]
}

// Awaiting returns the Machines, other than one, whose next work has the signature. They are sorted.
func (m *Memory) Awaiting(signature nodeops.Signature, except string) (machines []string) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for name := range m.results {
		if name != except && m.results[name].Work.Signature == signature {
			machines = append(machines, name)
		}
	}

	slices.Sort(machines)

	return machines
}

// Remember stores a Machine's latest result, and reports whether it has changed in a way that the scheduler must see.
func (m *Memory) Remember(machine string, now Result) bool {
	m.mu.Lock()
	defer m.mu.Unlock()

	before := m.results[machine]
	m.results[machine] = now

	reassessed := before.Key != now.Key || before.DisksKey != now.DisksKey || before.Basis != now.Basis || before.LastOperation != now.LastOperation
	healthChanged := before.Ready != now.Ready || before.Unhealthy != now.Unhealthy || before.ServiceError != now.ServiceError

	return reassessed || healthChanged || !before.KubeletCertificateExpires.Equal(now.KubeletCertificateExpires)
}

// StateOf is nodeops.StateOf with a cache by resource version. Callers share the returned state, and must not modify it.
func (m *Memory) StateOf(machine *clusterv1.Machine) (nodeops.State, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if known, ok := m.states[machine.Name]; ok && known.resourceVersion == machine.ResourceVersion {
		return known.State, nil
	}

	state, err := nodeops.StateOf(machine)
	if err == nil {
		m.states[machine.Name] = decodedState{state, machine.ResourceVersion}
	}

	return state, err
}

// UnjoinedNode returns what RememberUnjoined has stored for a Machine.
func (m *Memory) UnjoinedNode(machine string) UnjoinedNode {
	m.mu.Lock()
	defer m.mu.Unlock()

	return m.unjoined[machine]
}

// RememberUnjoined stores what the executor has found out about a Machine without a Node.
func (m *Memory) RememberUnjoined(machine string, node UnjoinedNode) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.unjoined[machine] = node
}

// Delay returns what SetDelay has stored for a Machine.
func (m *Memory) Delay(machine string) nodeops.Delay {
	m.mu.Lock()
	defer m.mu.Unlock()

	return m.delays[machine]
}

// SetDelay stores what has last blocked a Machine's next operation.
func (m *Memory) SetDelay(machine string, delay nodeops.Delay) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.delays[machine] = delay
}

// ResultsOf returns a copy of the results of all existing Machines (machines), and forgets every other Machine.
func (m *Memory) ResultsOf(machines map[string]*clusterv1.Machine) map[string]Result {
	m.mu.Lock()
	defer m.mu.Unlock()

	maps.DeleteFunc(m.results, func(name string, _ Result) bool { return machines[name] == nil })
	maps.DeleteFunc(m.unjoined, func(name string, _ UnjoinedNode) bool { return machines[name] == nil })
	maps.DeleteFunc(m.states, func(name string, _ decodedState) bool { return machines[name] == nil })
	maps.DeleteFunc(m.delays, func(name string, _ nodeops.Delay) bool { return machines[name] == nil })

	return maps.Clone(m.results)
}

// Queue is the work queue of a controller.
type Queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// Trigger is a source through which one controller enqueues work for the other.
type Trigger struct {
	queue atomic.Pointer[Queue]
}

// Start implements source.Source.
func (t *Trigger) Start(_ context.Context, queue Queue) error {
	t.queue.Store(&queue)

	return nil
}

// String keeps the controller's log from printing the queue.
func (*Trigger) String() string { return "node operations trigger" }

// add enqueues key after a delay. It does nothing before the controller's start, which reconciles every object.
func (t *Trigger) add(key client.ObjectKey, after time.Duration) {
	if queue := t.queue.Load(); queue != nil {
		(*queue).AddAfter(reconcile.Request{NamespacedName: key}, after)
	}
}
