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

	copied.annotate(controlplanev1.TakeOverAnnotation, "term-1")
	m.Expect(copied.manages()).To(BeTrue())
}

func TestCopySucceedsAHolderThatCouldHaveObjected(t *testing.T) {
	m, copied := holderAndCopy(t)
	m.Expect(copied.managesAfter(2 * time.Minute)).To(BeFalse())
	m.Expect(copied.cluster().Annotations[controlplanev1.HeldElsewhereAnnotation]).To(MatchRegexp("for 3m0s .*take-over=term-1"))

	m.api.down = true
	m.Expect(copied.managesAfter(time.Hour)).To(BeFalse())

	m.api.down = false
	m.Expect(copied.managesAfter(2*time.Minute)).To(BeFalse(), "the outage does not count")
	m.Expect(copied.managesAfter(time.Minute)).To(BeTrue())
	m.Expect(m.pauses()).To(BeTrue())
}

func TestCopyFromBeforeTheHolderAnnotationWaitsToo(t *testing.T) {
	m := newHolder(t)
	copied := newManagement(t, m.api, "copy", map[string]string{controlplanev1.LineageAnnotation: "own"})

	m.Expect(copied.managesAfter(time.Minute)).To(BeFalse())
	m.Expect(copied.managesAfter(2 * time.Minute)).To(BeTrue())
}

func TestTargetOfAMoveDoesNotWait(t *testing.T) {
	m, copied := holderAndCopy(t)
	m.setPaused(true)
	copied.setPaused(true)
	copied.setPaused(false)

	m.Expect(copied.lost()).To(BeFalse())
	m.Expect(copied.manages()).To(BeTrue())
}

func TestPausedHolderObjectsToADrill(t *testing.T) {
	m, copied := holderAndCopy(t)
	m.setPaused(true)

	m.Expect(copied.lost()).To(BeTrue())
	m.Expect(copied.pauses()).To(BeTrue())

	m.setPaused(true)
	m.Expect(copied.managesAfter(time.Hour)).To(BeFalse())
}

func TestCopyThatCannotReachTheClusterNeedsATakeOver(t *testing.T) {
	m, copied := holderAndCopy(t)
	m.api.down = true

	m.Expect(copied.lost()).To(BeTrue())
	m.Expect(copied.pauses()).To(BeTrue())
	m.Expect(m.manages()).To(BeTrue())

	copied.annotate(controlplanev1.TakeOverAnnotation, "term-1")
	m.Expect(copied.manages()).To(BeTrue())
}

func TestDeletedCopyNeverBecomesTheHolder(t *testing.T) {
	m, copied := holderAndCopy(t)
	m.Expect(copied.pauses()).To(BeTrue())
	m.Expect(copied.Client.Delete(m.ctx, copied.cluster())).To(Succeed())

	copied.clock.Step(time.Hour)
	m.Expect(copied.pauses()).To(BeTrue())
	m.Expect(m.manages()).To(BeTrue())
}
