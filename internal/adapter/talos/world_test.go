// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	// waitTimeout is the timeout for expected events, generous enough for a busy host.
	waitTimeout = time.Minute
	testTimeout = 2 * waitTimeout
)

// frozenClock returns a fake clock with which the connection pool verifies node certificates. It is set into the
// future, because a node's certificate is valid only from the moment that the test creates the node.
func frozenClock() *clocktesting.FakePassiveClock {
	return clocktesting.NewFakePassiveClock(time.Now().Add(testTimeout))
}

var key = types.NamespacedName{Namespace: "default", Name: "sim"}

// simulated generates a cluster's secrets once, because key generation dominates the test time.
var simulated = map[string]func() (*talossim.Cluster, error){
	"v1.12": sync.OnceValues(func() (*talossim.Cluster, error) { return newSimulated("v1.12") }),
	"v1.14": sync.OnceValues(func() (*talossim.Cluster, error) { return newSimulated("v1.14") }),
	"other": sync.OnceValues(func() (*talossim.Cluster, error) { return newSimulated("v1.14") }),
}

func newSimulated(contract string) (*talossim.Cluster, error) {
	return talossim.NewCluster("sim", "https://127.0.0.1:6443", contract, "v1.35.0")
}

// world is a test environment: a cluster of simulated nodes, and the connection pool for them.
type world struct {
	*WithT

	ctx     context.Context
	sim     *talossim.World
	cluster *talossim.Cluster
	pool    *talos.Pool
	nodes   []*talossim.Node
}

func newWorld(t *testing.T, options talos.Options) *world {
	t.Helper()

	if options.Timeout == 0 {
		options.Timeout = waitTimeout // a busy test host must not look like a node failure
	}

	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)

	w := &world{WithT: NewWithT(t), ctx: ctx, sim: talossim.ForTest(t, talossim.Options{}), pool: talos.NewPool(options)}
	t.Cleanup(w.pool.Close)

	w.use("v1.14")

	return w
}

// use selects the simulated cluster whose secrets new configs and clients get.
func (w *world) use(name string) {
	cluster, err := simulated[name]()
	w.Expect(err).NotTo(HaveOccurred())

	w.cluster = cluster
}

func (w *world) config(kind machine.Type, patches ...string) []byte {
	config, err := w.cluster.Config(kind, patches...)
	w.Expect(err).NotTo(HaveOccurred())

	return config
}

func (w *world) boot(options talossim.NodeOptions, config []byte) *talossim.Node {
	n, err := w.sim.Start(w.ctx, options, config)
	w.Expect(err).NotTo(HaveOccurred())

	return n
}

// start boots a simulated node of the test cluster.
func (w *world) start(name string, kind machine.Type) *talossim.Node {
	return w.boot(talossim.NodeOptions{Name: name}, w.config(kind))
}

// grow adds control-plane nodes named cp1, cp2 and so on, bootstraps the first through the pool, and waits until all are voters.
func (w *world) grow(count int) {
	w.growBare(count)
	w.Expect(w.open().Bootstrap(w.ctx, "cp1")).To(Succeed())

	for _, n := range w.nodes {
		w.Eventually(func() bool { return w.votes(n) }, waitTimeout, "5ms").Should(BeTrue(), "etcd on %s", n.Name())
	}
}

func (w *world) growBare(count int) {
	for range count {
		w.nodes = append(w.nodes, w.start(fmt.Sprintf("cp%d", len(w.nodes)+1), machine.TypeControlPlane))
	}
}

func (w *world) votes(n *talossim.Node) bool {
	seen := w.observe(n)

	return seen.Etcd.Self != 0 && !seen.Learner && len(seen.Etcd.Members) > 0
}

// machineOf returns the Machine of a node that has joined.
func machineOf(n *talossim.Node) talos.Machine {
	return talos.Machine{
		Name: n.Name(), NodeName: n.Name(), ControlPlane: true,
		Addresses: []clusterv1.MachineAddress{{Type: clusterv1.MachineInternalIP, Address: n.Address()}},
	}
}

func (w *world) machines() []talos.Machine {
	var machines []talos.Machine
	for _, n := range w.nodes {
		machines = append(machines, machineOf(n))
	}

	return machines
}

func (w *world) client() *talos.Cluster {
	client, err := w.pool.Open(key, talos.Credentials{Bundle: w.cluster.Bundle()})
	w.Expect(err).NotTo(HaveOccurred())

	return client
}

// open returns a client for all simulated nodes, or for the given Machines.
func (w *world) open(machines ...talos.Machine) *talos.Nodes {
	if len(machines) == 0 {
		machines = w.machines()
	}

	return w.client().Nodes(talos.Reach{}, machines)
}

// observe probes one node.
func (w *world) observe(n *talossim.Node) talos.Node {
	return w.open().Observe(w.ctx, n.Name())[n.Name()]
}

func member(n *talossim.Node) etcd.MemberID { return etcd.MemberID(n.EtcdMemberID()) }

// judged returns the etcd cluster's state as assessed from the nodes' responses.
func (w *world) judged() etcd.Cluster {
	var hosts []etcd.Host
	for name, node := range w.open().Observe(w.ctx) {
		hosts = append(hosts, etcd.Host{Name: name, NodeName: node.NodeName, View: node.Etcd})
	}

	return etcd.Assess(hosts)
}

// atAddress replaces the placeholder in an expected message with a node's address.
func atAddress(message string, n *talossim.Node) string {
	return strings.ReplaceAll(message, "ADDRESS", n.Address())
}
