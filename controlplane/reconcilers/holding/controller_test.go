// SPDX-License-Identifier: Apache-2.0

package holding

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/holder"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
)

// otherRecord is in the format of the first release that had a holder.
const otherRecord = `{"id":"other","lineage":"other","name":"another"}`

var key = client.ObjectKey{Namespace: "team", Name: "c"}

type workloadAPI struct {
	client.Client

	down, readOnly bool
}

func newWorkloadAPI() *workloadAPI { return &workloadAPI{Client: fake.NewClientBuilder().Build()} }

func (w *workloadAPI) GetUncachedClient(context.Context, client.ObjectKey) (client.Client, error) {
	if w.down {
		return nil, errors.New("unreachable")
	}

	return w, nil
}

func (w *workloadAPI) Update(ctx context.Context, object client.Object, options ...client.UpdateOption) error {
	if w.readOnly {
		return errors.New("denied by a policy")
	}

	return w.Client.Update(ctx, object, options...)
}

// management is a management cluster with one Cluster.
type management struct {
	*WithT
	*Reconciler

	ctx   context.Context
	api   *workloadAPI
	clock *clocktesting.FakeClock
}

func newManagement(t *testing.T, api *workloadAPI, uid types.UID, annotations map[string]string) *management {
	m := &management{WithT: NewWithT(t), ctx: t.Context(), api: api, clock: clocktesting.NewFakeClock(time.Now())}
	scheme := runtime.NewScheme()
	m.Expect(errors.Join(corev1.AddToScheme(scheme), clusterv1.AddToScheme(scheme), controlplanev1.AddToScheme(scheme))).To(Succeed())

	meta := metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name, UID: uid, Annotations: annotations, Finalizers: []string{clusterv1.ClusterFinalizer}}
	cluster := &clusterv1.Cluster{ObjectMeta: meta}
	cluster.Spec.ControlPlaneRef.APIGroup = controlplanev1.GroupVersion.Group
	cluster.Spec.ControlPlaneRef.Name = key.Name

	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(cluster, &controlplanev1.TalosControlPlane{ObjectMeta: meta}).Build()
	m.Reconciler = &Reconciler{Client: c, Clusters: api, Recorder: &events.FakeRecorder{}, Name: string(uid), Clock: m.clock, HealthInterval: time.Minute}

	return m
}

func newHolder(t *testing.T) *management {
	m := newManagement(t, newWorkloadAPI(), "own", nil)
	m.Expect(m.manages()).To(BeTrue())

	return m
}

func (m *management) cluster() *clusterv1.Cluster {
	cluster := &clusterv1.Cluster{}
	m.Expect(m.Client.Get(m.ctx, key, cluster)).To(Succeed())

	return cluster
}

func (m *management) annotate(name, value string) {
	cluster := m.cluster()
	metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, name, value)
	m.Expect(m.Client.Update(m.ctx, cluster)).To(Succeed())
}

// takeOver accepts what the paused Cluster offers, which must be the end of a term.
func (m *management) takeOver(term string) {
	message := m.cluster().Annotations[controlplanev1.HeldElsewhereAnnotation]
	m.Expect(consenttest.ID(message)).To(Equal(holder.TakeOver(term).ID()))
	m.annotate(controlplanev1.ConsentsAnnotation, consenttest.Accepting(message, "")[controlplanev1.ConsentsAnnotation])
}

// pauses reconciles twice, as the reconciler's own write would cause.
func (m *management) pauses() bool {
	for range 2 {
		m.Expect(m.Reconcile(m.ctx, ctrl.Request{NamespacedName: key})).Error().NotTo(HaveOccurred())
	}

	return ptr.Deref(m.cluster().Spec.Paused, false)
}

func (m *management) lost() bool    { return workload.HeldElsewhere(m.ctx, m.Client, m.api, m.cluster()) }
func (m *management) manages() bool { return !m.pauses() && !m.lost() }

func (m *management) store(record string) {
	m.Expect(m.api.Client.Update(m.ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace: metav1.NamespaceSystem, Name: workload.HolderSecret, Annotations: map[string]string{"ichor.maesh.dev/holder": record},
	}})).To(Succeed())
}

// A workload cluster records which management cluster is its holder, and all others pause their Cluster. An etcd
// restore brings back the snapshot's record, which the restoring manager, m, must replace. It does so only once, and
// yields to a later take-over.
func TestRestoreReplacesTheHolderOfTheSnapshotOnce(t *testing.T) {
	m := newHolder(t)

	m.api.down = true
	// m, whose Cluster has the UID "own", restores etcd while the workload API is down.
	m.annotate(controlplanev1.RestoredAnnotation, "own")
	m.Expect(m.manages()).To(BeTrue())

	// The API returns with the snapshot's record, which names the holder "other".
	m.store(otherRecord)
	m.api.down = false
	m.Expect(m.manages()).To(BeTrue())
	m.Expect(newManagement(t, m.api, "other", nil).pauses()).To(BeTrue(), "the lost manager returns")

	third := newManagement(t, m.api, "third", nil)
	m.Expect(third.pauses()).To(BeTrue())
	third.takeOver("term-2")
	m.Expect(third.manages()).To(BeTrue())
	m.Expect(m.pauses()).To(BeTrue())
}

// A manager pauses a Cluster whose record, stored in the workload cluster, names another holder. A take-over
// must work even while the record is unreachable. It is bound to the holder's term that it ends, so it
// cannot overrule a later holder.
func TestTakeOverWorksWhileTheAPIIsDown(t *testing.T) {
	m := newHolder(t)
	alarm := func() float64 { return testutil.ToFloat64(heldElsewhereGauge) }

	m.store(otherRecord)
	m.Expect(m.pauses()).To(BeTrue())

	m.api.down = true
	m.Expect(m.pauses()).To(BeTrue())
	m.Expect(alarm()).To(Equal(1.0))

	// The user takes the cluster over during the outage, which clears the gauge.
	m.takeOver("term-1")
	m.Expect(m.manages()).To(BeTrue())
	m.Expect(alarm()).To(BeZero())

	m.api.down = false
	m.Expect(m.manages()).To(BeTrue())

	// The previous holder now pauses, until the user hands the cluster back to it.
	other := newManagement(t, m.api, "other", nil)
	m.Expect(other.pauses()).To(BeTrue())
	other.takeOver("term-2")
	m.Expect(other.manages()).To(BeTrue())
	m.Expect(m.pauses()).To(BeTrue())

	m.api.down = true
	m.Expect(m.pauses()).To(BeTrue(), "an outage does not revive the earlier take-over")
}

// The record's term starts again if its Secret is replaced, so a take-over must end with its use. That includes the
// annotation with a term, which an earlier release may have stored.
func TestTakeOverCountsOnce(t *testing.T) {
	for name, give := range map[string]func(*management){
		"a consent":     func(m *management) { m.takeOver("term-1") },
		"a stored term": func(m *management) { m.annotate(controlplanev1.TakeOverAnnotation, "term-1") },
	} {
		t.Run(name, func(t *testing.T) {
			m := newHolder(t)
			m.store(otherRecord)
			m.Expect(m.pauses()).To(BeTrue())

			give(m)
			m.Expect(m.manages()).To(BeTrue())

			m.store(otherRecord)
			m.Expect(m.pauses()).To(BeTrue())
		})
	}
}

func TestTakeOverDoesNotEndALaterTerm(t *testing.T) {
	m := newHolder(t)
	m.store(otherRecord)
	m.Expect(m.pauses()).To(BeTrue())

	m.takeOver("term-1")
	m.store(`{"id":"third","lineage":"third","earlier":["other"]}`)
	m.Expect(m.pauses()).To(BeTrue())
	m.Expect(m.lost()).To(BeTrue())
}

// A manager pauses a Cluster whose record names another holder. Once the user sets the take-over annotation, it manages
// the Cluster whatever the record contains, even if the record is invalid or the manager cannot write it (readOnly).
func TestOwnerOverrulesAnyRecord(t *testing.T) {
	for _, readOnly := range []bool{false, true} {
		m := newHolder(t)
		m.api.readOnly = readOnly

		m.store(otherRecord)
		m.Expect(m.pauses()).To(BeTrue())
		m.annotate(controlplanev1.TakeOverAnnotation, "own")

		for _, record := range []string{otherRecord, "{", `{"id":"x","lineage":"own","earlier":["own","y"]}`, `{"id":"own","released":true}`} {
			m.store(record)
			m.Expect(m.manages()).To(BeTrue(), record)
		}
	}
}

// The user has given m the cluster with a take-over annotation that names its Cluster's UID, "own". A copy of that
// Cluster in another management cluster becomes the holder while m is idle. As soon as m checks whether it has lost the
// cluster, it reclaims it, so the copy has lost it before m acts.
func TestOwnerStopsItsCopyBeforeItActs(t *testing.T) {
	m := newHolder(t)
	m.annotate(controlplanev1.TakeOverAnnotation, "own")

	copied := newManagement(t, m.api, "copy", m.cluster().Annotations)
	m.Expect(copied.managesAfter(3*time.Minute)).To(BeTrue(), "the owner did not object")

	m.Expect(m.lost()).To(BeFalse())
	m.Expect(copied.lost()).To(BeTrue())
	m.Expect(m.manages()).To(BeTrue())
	m.Expect(copied.pauses()).To(BeTrue())
	m.Expect(copied.cluster().Annotations[controlplanev1.HeldElsewhereAnnotation]).To(HaveSuffix(`with UID own"`))
}

// A deleted Cluster that another holder manages is paused, whether or not it was paused before the deletion. Only the
// user's take-over annotation lets the deletion proceed.
func TestDeletionOfAnotherHoldersClusterWaitsUntilTheOwnerOverrules(t *testing.T) {
	for _, pausedFirst := range []bool{false, true} {
		m := newHolder(t)
		m.store(otherRecord)

		if pausedFirst {
			m.Expect(m.pauses()).To(BeTrue())
		}

		m.Expect(m.Client.Delete(m.ctx, m.cluster())).To(Succeed())
		m.Expect(m.pauses()).To(BeTrue())

		m.annotate(controlplanev1.TakeOverAnnotation, "own")
		m.Expect(m.pauses()).To(BeFalse())
	}
}

// The holder's name comes from a record in the workload cluster, and is shown next to a command that users paste.
// Quotes, shell metacharacters and control characters must become underscores, and a long name must be cut.
func TestNameOfTheHolderStaysText(t *testing.T) {
	m := newHolder(t)
	m.store(fmt.Sprintf(`{"id":"x","lineage":"x","name":%q}`, "a\".\n'b' $c `d` <e> |; \u202e"+strings.Repeat("f", 5000)))
	m.Expect(m.pauses()).To(BeTrue())

	refusal := m.cluster().Annotations[controlplanev1.HeldElsewhereAnnotation]
	m.Expect(refusal).To(MatchRegexp(`term-1 .*accept take-over-.* Unverified name [^"]*"a_\.__b_ _c _d_ _e_ __ _f+"$`))
	m.Expect(len(refusal)).To(BeNumerically("<", 1024), "the limit of an event and of the plan")
}
