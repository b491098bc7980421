// SPDX-License-Identifier: Apache-2.0

package holding

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
)

func holderAndCopy(t *testing.T) (m, copied *management) {
	m = newHolder(t)

	return m, newManagement(t, m.api, "copy", m.cluster().Annotations)
}

func (m *management) managesAfter(wait time.Duration) bool {
	m.pauses()
	m.clock.Step(wait)

	return m.manages()
}

func (m *management) setPaused(paused bool) {
	cluster := m.cluster()
	cluster.Spec.Paused = &paused
	m.Expect(m.Client.Update(m.ctx, cluster)).To(Succeed())
	m.Expect(m.pauses()).To(Equal(paused))
}

func (m *management) recordVersion() string {
	stored := &corev1.Secret{}
	m.Expect(m.api.Get(m.ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: workload.HolderSecret}, stored)).To(Succeed())

	return stored.ResourceVersion
}

// m is the management cluster that holds a workload cluster, and copied has a copy of its Cluster, as after restoring a
// backup. A running holder objects to the copy with one write to the record. The copy then stays paused, even if the
// holder pauses too, until the user takes the cluster over.
func TestLiveHolderObjectsToItsCopyOnce(t *testing.T) {
	m, copied := holderAndCopy(t)
	m.setPaused(true)
	m.setPaused(false)

	m.Expect(copied.lost()).To(BeTrue(), "even before its pause")
	m.Expect(copied.pauses()).To(BeTrue())
	m.Expect(m.manages()).To(BeTrue())

	idle := m.recordVersion()
	m.Expect(copied.managesAfter(time.Hour)).To(BeFalse())
	m.Expect(m.manages()).To(BeTrue())
	m.Expect(m.recordVersion()).To(Equal(idle))

	m.setPaused(true)
	m.Expect(copied.managesAfter(time.Hour)).To(BeFalse(), "the objection lasts")

	copied.takeOver("term-1")
	m.Expect(copied.manages()).To(BeTrue())
}

// m is the management cluster that holds a workload cluster, and copied has a copy of its Cluster. The copy becomes the
// holder if m does not object for three minutes. An outage of the workload API restarts the wait, because m cannot
// object during it.
func TestCopySucceedsAHolderThatCouldHaveObjected(t *testing.T) {
	m, copied := holderAndCopy(t)
	m.Expect(copied.managesAfter(2 * time.Minute)).To(BeFalse())
	m.Expect(copied.cluster().Annotations[controlplanev1.HeldElsewhereAnnotation]).To(MatchRegexp("for 3m0s .*term-1 .*accept take-over-"))

	m.api.down = true
	m.Expect(copied.managesAfter(time.Hour)).To(BeFalse())

	m.api.down = false
	m.Expect(copied.managesAfter(2*time.Minute)).To(BeFalse(), "the outage does not count")
	m.Expect(copied.managesAfter(time.Minute)).To(BeTrue())
	m.Expect(m.pauses()).To(BeTrue())
}

// A copy of the holder's Cluster from an older backup has only the lineage annotation. Like any other copy, it must
// give the holder three minutes to object before it manages the cluster.
func TestCopyFromBeforeTheHolderAnnotationWaitsToo(t *testing.T) {
	m := newHolder(t)
	copied := newManagement(t, m.api, "copy", map[string]string{controlplanev1.LineageAnnotation: "own"})

	m.Expect(copied.managesAfter(time.Minute)).To(BeFalse())
	m.Expect(copied.managesAfter(2 * time.Minute)).To(BeTrue())
}

// clusterctl move pauses the holder's Cluster (m), creates a paused copy in another management cluster, and unpauses
// the copy. The copy must then manage the cluster at once, without the usual wait for an objection.
func TestTargetOfAMoveDoesNotWait(t *testing.T) {
	m, copied := holderAndCopy(t)
	m.setPaused(true)
	copied.setPaused(true)
	copied.setPaused(false)

	m.Expect(copied.lost()).To(BeFalse())
	m.Expect(copied.manages()).To(BeTrue())
}

// A restore drill creates an unpaused copy of the holder's Cluster in another management cluster. Unlike the target of
// a move, that copy must never manage the cluster, even if the holder (m) is paused.
func TestPausedHolderObjectsToADrill(t *testing.T) {
	m, copied := holderAndCopy(t)
	m.setPaused(true)

	m.Expect(copied.lost()).To(BeTrue())
	m.Expect(copied.pauses()).To(BeTrue())

	m.setPaused(true)
	m.Expect(copied.managesAfter(time.Hour)).To(BeFalse())
}

// While the workload API is down, a copy of the holder's Cluster cannot tell whether the holder (m) is still running.
// The copy pauses and m continues, until the user accepts a take-over by the copy.
func TestCopyThatCannotReachTheClusterNeedsATakeOver(t *testing.T) {
	m, copied := holderAndCopy(t)
	m.api.down = true

	m.Expect(copied.lost()).To(BeTrue())
	m.Expect(copied.pauses()).To(BeTrue())
	m.Expect(m.manages()).To(BeTrue())

	copied.takeOver("term-1")
	m.Expect(copied.manages()).To(BeTrue())
}

// A copy of the holder's Cluster normally takes over if the holder (m) does not object. A deleted copy must stay paused
// instead, or its deletion would destroy the running cluster.
func TestDeletedCopyNeverBecomesTheHolder(t *testing.T) {
	m, copied := holderAndCopy(t)
	m.Expect(copied.pauses()).To(BeTrue())
	m.Expect(copied.Client.Delete(m.ctx, copied.cluster())).To(Succeed())

	copied.clock.Step(time.Hour)
	m.Expect(copied.pauses()).To(BeTrue())
	m.Expect(m.manages()).To(BeTrue())
}
