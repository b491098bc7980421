// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/maesh-dev/ichor/internal/talos"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// TestSilentNodesDelayNobodyTwice proves that a node that was waited for in vain is given up soon after the others have answered, and is waited for again
// after a while: one that has come back may take longer than others.
func TestSilentNodesDelayNobodyTwice(t *testing.T) {
	tier.OnlyLong(t)

	t.Parallel()

	// It stands still, and certificates are made while the test goes on.
	clock := clocktesting.NewFakePassiveClock(time.Now().Add(time.Minute))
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
	w.Expect(again).To(Equal(first), "the same is said of it")
	w.Expect(hurried).To(BeNumerically("<", waited/2))

	// It is back, and needs longer than the others by more than they wait.
	odd.SetFaults(talossim.Faults{Delay: 1500 * time.Millisecond})
	clock.SetTime(clock.Now().Add(time.Minute))

	back, _ := look()
	w.Expect(back.Err).NotTo(HaveOccurred())
	w.Expect(back.Etcd.Self).To(Equal(member(odd)))
}

// TestTimeIsOverBeforeEtcdIsAsked is about a node that answers too slowly to say everything: that is no word about its etcd member.
func TestTimeIsOverBeforeEtcdIsAsked(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{Timeout: 9 * time.Second})
	w.grow(1)
	w.nodes[0].SetFaults(talossim.Faults{Delay: 4 * time.Second}) // once to say who it is, once for its services, and then for etcd

	node := w.observe(w.nodes[0])
	w.Expect(node.Err).To(MatchError(talos.ErrSlow))
	w.Expect(node.Etcd.Answered).To(BeFalse())
}
