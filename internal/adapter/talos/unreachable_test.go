// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// Once a node has timed out, later probes stop waiting for it shortly after the other nodes have responded. After a
// while it gets the full timeout again, because a recovered node may be slower than the others.
func TestUnreachableNodeDelaysObservationOnlyOnce(t *testing.T) {
	t.Parallel()

	clock := frozenClock()
	w := newWorld(t, talos.Options{Timeout: 15 * time.Second, Clock: clock})
	w.grow(3)

	odd := w.nodes[1]
	look := func() (talos.Node, time.Duration) {
		begun := time.Now()
		seen := w.open().Observe(w.ctx)
		took := time.Since(begun)

		w.Expect(seen["cp1"].Err).NotTo(HaveOccurred())
		w.Expect(seen["cp3"].Err).NotTo(HaveOccurred())

		return seen["cp2"], took
	}

	odd.SetFaults(talossim.Faults{BlackHole: true})

	first, waited := look()
	again, hurried := look()
	w.Expect(first.Err).To(HaveOccurred())
	w.Expect(again).To(Equal(first), "the same error is reported for it")

	if tier.Long {
		w.Expect(hurried).To(BeNumerically("<", waited/2))
	}

	// The node responds again, but too slowly for the shortened timeout. A minute later it gets the full timeout, so the
	// probe succeeds.
	odd.SetFaults(talossim.Faults{Delay: 1500 * time.Millisecond})
	clock.SetTime(clock.Now().Add(time.Minute))

	back, _ := look()
	w.Expect(back.Err).NotTo(HaveOccurred())
	w.Expect(back.Etcd.Self).To(Equal(member(odd)))
}

// If a slow node makes the probe time out before etcd is queried, the state of its etcd member is reported as unknown.
func TestTimeoutBeforeTheEtcdQueryLeavesEtcdUnknown(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{Timeout: 9 * time.Second})
	w.grow(1)
	w.nodes[0].SetFaults(talossim.Faults{Delay: 4 * time.Second}) // for its identity, for its services, and then for etcd

	node := w.observe(w.nodes[0])
	w.Expect(node.Err).To(MatchError(talos.ErrSlow))
	w.Expect(node.Etcd.Answered).To(BeFalse())
}
