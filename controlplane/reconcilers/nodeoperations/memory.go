// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
)

// memory is the cache that the scheduler and the executor share. Losing it costs one poll of each node.
type memory struct {
	mu       sync.Mutex
	clusters map[client.ObjectKey]*clusterMemory
}

func newMemory() *memory { return &memory{clusters: map[client.ObjectKey]*clusterMemory{}} }

// clusterMemory is the part of memory for one Cluster.
type clusterMemory struct {
	// connection is nil until the scheduler has run.
	connection atomic.Pointer[connection]

	// lastVerdict is nil until the scheduler has evaluated the rollouts.
	lastVerdict atomic.Pointer[rolloutwatch.Verdict]

	// snapshotEnded is when the last attempt at an etcd snapshot ended.
	snapshotEnded atomic.Pointer[time.Time]

	mu      sync.Mutex
	results map[string]result

	// unjoined holds what Cluster API does not know yet about the nodes of Machines without a Node.
	unjoined map[string]unjoinedNode

	// states holds the decoded annotations of the Machines.
	states map[string]decodedState

	// baselines holds what the probes found before each Machine's last operation.
	baselines map[string]*probeBaseline

	// changes are those that the scheduler has yet to see.
	changes changes

	// The rest belongs to the scheduler.
	pass                *keptPass
	published, nextPass time.Time
	lastNoResponse      time.Time
	managerNode         *string
	restartsFailing     map[nodeops.Workload]time.Time
	vitals              timedVitals
	storageWarnings     storageWarnings
}

// changes names the Machines whose object or result has changed. inputs is true if anything has that several Machines share.
type changes struct {
	machines sets.Set[string]
	inputs   bool
}

func (c *clusterMemory) noteMachine(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.changes.machines.Insert(name)
}

func (c *clusterMemory) noteInputs() {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.changes.inputs = true
}

func (c *clusterMemory) takeChanges() changes {
	c.mu.Lock()
	defer c.mu.Unlock()

	taken := c.changes
	c.changes = changes{machines: sets.New[string]()}

	return taken
}

func (c *clusterMemory) verdict() rolloutwatch.Verdict {
	return ptr.Deref(c.lastVerdict.Load(), rolloutwatch.Verdict{})
}

// decodedState is the state of one version of a Machine.
type decodedState struct {
	nodeops.State

	resourceVersion string
}

// result is the executor's last assessment of a node.
type result struct {
	nodeops.Assessment

	// revision is the basis of the connection, and last the Machine's last operation, when the node was assessed.
	revision, last string

	// key covers everything that the assessment depends on. fingerprint is that of the config's inputs.
	key, fingerprint string

	// disksKey covers the node's disks, if the assessment has read them.
	disksKey string

	// generations are those of the config's inputs.
	generations map[machineconfig.ObjectKey]int64

	// ready is true if the node responded and Talos considers it ready.
	ready bool

	// problem is why the node is unreachable or not ready.
	problem string

	// kubeletCertificateExpires is that of nodeops.Node.
	kubeletCertificateExpires time.Time

	// otherCA is true if the node's certificate is not from a CA of the cluster.
	otherCA bool

	// serviceError describes a failing service of a Machine without a Node.
	serviceError string

	// finalPoll is the poll that ended an operation. It spares the reconcile that follows another one.
	finalPoll *timedPoll
}

type timedPoll struct {
	node nodeops.Node
	time time.Time
}

type unjoinedNode struct {
	name      string
	addresses clusterv1.MachineAddresses
}

func (m *memory) of(cluster client.ObjectKey) *clusterMemory {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.clusters[cluster] == nil {
		m.clusters[cluster] = &clusterMemory{
			results: map[string]result{}, unjoined: map[string]unjoinedNode{}, states: map[string]decodedState{}, baselines: map[string]*probeBaseline{},
			changes: changes{machines: sets.New[string]()}, restartsFailing: map[nodeops.Workload]time.Time{},
		}
	}

	return m.clusters[cluster]
}

func (m *memory) forget(cluster client.ObjectKey) {
	m.mu.Lock()
	defer m.mu.Unlock()

	delete(m.clusters, cluster)
}

// noteMachine notes the change of a Machine, if its Cluster is served, and returns a request for that Cluster.
func (m *memory) noteMachine(ctx context.Context, machine client.Object) []reconcile.Request {
	m.mu.Lock()
	defer m.mu.Unlock()

	requests := objects.LabeledCluster(ctx, machine)

	for _, request := range requests {
		if cluster := m.clusters[request.NamespacedName]; cluster != nil {
			cluster.noteMachine(machine.GetName())
		}
	}

	return requests
}

// noteInputs notes new inputs in the Clusters of a namespace that match or have no connection yet, and returns requests for them.
func (m *memory) noteInputs(namespace string, match func(*connection) bool) []reconcile.Request {
	m.mu.Lock()
	defer m.mu.Unlock()

	var requests []reconcile.Request

	for key, cluster := range m.clusters {
		if c := cluster.connection.Load(); key.Namespace == namespace && (c == nil || match(c)) {
			cluster.noteInputs()

			requests = append(requests, reconcile.Request{NamespacedName: key})
		}
	}

	return requests
}

func (c *clusterMemory) result(machine string) result {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.results[machine]
}

// remember stores a result and reports whether the scheduler needs to see it.
func (c *clusterMemory) remember(machine string, now result) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	before := c.results[machine]
	c.results[machine] = now

	reassessed := before.key != now.key || before.disksKey != now.disksKey || before.revision != now.revision || before.last != now.last
	healthChanged := before.ready != now.ready || before.problem != now.problem || before.serviceError != now.serviceError

	return reassessed || healthChanged || !before.kubeletCertificateExpires.Equal(now.kubeletCertificateExpires)
}

// stateOf is nodeops.StateOf for callers that read many Machines. They must not modify the state.
func (c *clusterMemory) stateOf(machine *clusterv1.Machine) (nodeops.State, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if known, ok := c.states[machine.Name]; ok && known.resourceVersion == machine.ResourceVersion {
		return known.State, nil
	}

	state, err := nodeops.StateOf(machine)
	if err == nil {
		c.states[machine.Name] = decodedState{state, machine.ResourceVersion}
	}

	return state, err
}

func (c *clusterMemory) unjoinedNode(machine string) unjoinedNode {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.unjoined[machine]
}

func (c *clusterMemory) rememberUnjoined(machine string, node unjoinedNode) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.unjoined[machine] = node
}

// resultsOf returns the results of the named Machines and drops all others.
func (c *clusterMemory) resultsOf(machines map[string]*clusterv1.Machine) map[string]result {
	c.mu.Lock()
	defer c.mu.Unlock()

	maps.DeleteFunc(c.results, func(name string, _ result) bool { return machines[name] == nil })
	maps.DeleteFunc(c.unjoined, func(name string, _ unjoinedNode) bool { return machines[name] == nil })
	maps.DeleteFunc(c.baselines, func(name string, _ *probeBaseline) bool { return machines[name] == nil })
	maps.DeleteFunc(c.states, func(name string, _ decodedState) bool { return machines[name] == nil })

	return maps.Clone(c.results)
}

// trigger is a source through which one controller enqueues work for the other.
type trigger struct {
	queue atomic.Pointer[requestQueue]
}

// Start implements source.Source.
func (t *trigger) Start(_ context.Context, queue requestQueue) error {
	t.queue.Store(&queue)

	return nil
}

// String keeps the controller's log from printing the queue.
func (*trigger) String() string { return "node operations trigger" }

// add does nothing before the controller has started, which then reconciles every object anyway.
func (t *trigger) add(key client.ObjectKey, after time.Duration) {
	if queue := t.queue.Load(); queue != nil {
		(*queue).AddAfter(reconcile.Request{NamespacedName: key}, after)
	}
}
