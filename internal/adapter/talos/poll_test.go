// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// polledWorld has a ready worker that has been polled once, and counts the pool's connections since then.
type polledWorld struct {
	*world

	clock  *clocktesting.FakePassiveClock
	worker *talossim.Node
	target talos.Machine

	dialed, connected atomic.Int32
}

type countedConn struct {
	net.Conn

	closed atomic.Bool
	open   *atomic.Int32
}

func (c *countedConn) Close() error {
	if !c.closed.Swap(true) {
		c.open.Add(-1)
	}

	return c.Conn.Close()
}

func newPolledWorld(t *testing.T, version string) *polledWorld {
	t.Helper()

	w := &polledWorld{clock: frozenClock()}
	w.world = newWorld(t, talos.Options{Clock: w.clock, Dial: w.dial})
	w.use("v1.12")
	w.growBare(1)

	w.worker = w.boot(talossim.NodeOptions{Name: "w1", Image: "ghcr.io/siderolabs/installer:" + version}, w.config(machine.TypeWorker))
	w.target = machineOf(w.worker)
	w.target.ControlPlane = false

	w.awaitReady()
	w.dialed.Store(0)

	return w
}

func (w *polledWorld) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}

	w.dialed.Add(1)
	w.connected.Add(1)

	return &countedConn{Conn: conn, open: &w.connected}, nil
}

func (w *polledWorld) connect() *talos.Nodes { return w.open(w.target) }

func (w *polledWorld) poll() (nodeops.Node, error) { return w.connect().Poll(w.ctx, "w1") }

func (w *polledWorld) awaitReady() {
	w.Eventually(w.poll, waitTimeout, "5ms").Should(HaveField("NotReady", ""))
}

func TestPollSeesWhatAProbeSeesWithoutANewConnection(t *testing.T) {
	for _, version := range []string{"v1.13.9", "v1.14.1"} {
		t.Run(version, func(t *testing.T) {
			w := newPolledWorld(t, version)
			changed := w.config(machine.TypeWorker, "machine: {sysctls: {vm.swappiness: '7'}}")
			w.Expect(w.connect().Apply(w.ctx, "w1", changed)).To(Succeed())

			probed, err := w.connect().Probe(w.ctx, "w1")
			w.Expect(err).NotTo(HaveOccurred())
			w.Expect(string(probed.Active)).To(ContainSubstring("swappiness"))
			w.dialed.Store(0)

			for range 3 {
				w.Expect(w.poll()).To(Equal(probed))
			}

			w.Expect(w.dialed.Load()).To(BeZero())
		})
	}
}

func TestPollOfARebootedNodeReadsItAfresh(t *testing.T) {
	w := newPolledWorld(t, "v1.14.1")
	before := w.worker.BootID()

	w.Expect(w.worker.Crash(w.ctx)).To(Succeed())
	w.awaitReady()
	w.Expect(w.poll()).To(HaveField("BootID", And(Equal(w.worker.BootID()), Not(Equal(before)))))
	w.Eventually(w.connected.Load, waitTimeout, "5ms").Should(BeEquivalentTo(1))
}

func TestPollReportsTheErrorOfANewConnection(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*polledWorld)
		want   error
	}{
		"the node is down":             {func(w *polledWorld) { w.worker.SetFaults(talossim.Faults{Unreachable: true}) }, talos.ErrUnreachable},
		"the Machine has another Node": {func(w *polledWorld) { w.target.NodeName = "other" }, talos.ErrAnotherNode},
		"the Machine has another address": {
			func(w *polledWorld) { w.target.Addresses = machineOf(w.nodes[0]).Addresses }, talos.ErrAnotherNode,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newPolledWorld(t, "v1.14.1")
			test.change(w)

			w.Expect(w.poll()).Error().To(MatchError(test.want))
			w.Eventually(w.connected.Load, waitTimeout, "5ms").Should(BeZero())
		})
	}
}

func TestKeptConnectionIsClosed(t *testing.T) {
	for name, end := range map[string]func(*polledWorld){
		"with its Machine": func(w *polledWorld) { w.open(machineOf(w.nodes[0])) },
		"with its cluster": func(w *polledWorld) { w.pool.Forget(key) },
		"after half an hour": func(w *polledWorld) {
			w.clock.SetTime(w.clock.Now().Add(30 * time.Minute))
			w.worker.SetFaults(talossim.Faults{WrongCA: true}) // only a new connection shows that

			w.Expect(w.poll()).Error().To(MatchError(talos.ErrForeign))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newPolledWorld(t, "v1.14.1")
			w.Eventually(w.connected.Load, waitTimeout, "5ms").Should(BeEquivalentTo(1))

			end(w)
			w.Eventually(w.connected.Load, waitTimeout, "5ms").Should(BeZero())
		})
	}
}
