// SPDX-License-Identifier: Apache-2.0

package talosconsent_test

import (
	"context"
	"errors"
	"maps"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/talosconsent"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/adapter/offers"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/holder"
)

var loss = consents.Question{Kind: consents.DataLoss, Machine: "w1", Subjects: []string{"pv-a"}}

// fixture is a Cluster whose Machine w1 asks for the loss.
type fixture struct {
	*WithT

	t          *testing.T
	api        client.WithWatch
	reconciler *talosconsent.Reconciler
	clock      *clocktesting.FakeClock
	recorder   *events.FakeRecorder

	cluster *clusterv1.Cluster
	tcp     *controlplanev1.TalosControlPlane
	machine *clusterv1.Machine
}

func newFixture(t *testing.T) *fixture {
	t.Helper()

	meta := func(name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: "team", Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: "c"}}
	}

	f := &fixture{
		WithT: NewWithT(t), t: t, clock: clocktesting.NewFakeClock(time.Unix(1e9, 0)), recorder: events.NewFakeRecorder(10),
		cluster: &clusterv1.Cluster{ObjectMeta: meta("c")}, tcp: &controlplanev1.TalosControlPlane{ObjectMeta: meta("cp")}, machine: &clusterv1.Machine{ObjectMeta: meta("w1")},
	}
	f.cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Kind: "TalosControlPlane", Name: "cp"}
	f.machine.Status.Conditions = []metav1.Condition{{Type: "Held", Message: "To give up " + loss.List() + ", run " + loss.Command()}}

	scheme := runtime.NewScheme()
	f.Expect(errors.Join(clusterv1.AddToScheme(scheme), controlplanev1.AddToScheme(scheme))).To(Succeed())

	f.api = fake.NewClientBuilder().WithScheme(scheme).WithObjects(f.cluster, f.tcp, f.machine).WithReturnManagedFields().Build()
	f.reconciler = &talosconsent.Reconciler{Client: f.api, APIReader: f.api, Recorder: f.recorder, Clock: f.clock}

	return f
}

func (f *fixture) edit(object client.Object, change func()) {
	f.Expect(f.api.Get(f.t.Context(), client.ObjectKeyFromObject(object), object)).To(Succeed())
	change()
	f.Expect(f.api.Update(f.t.Context(), object)).To(Succeed())
}

func (f *fixture) accept(id string) {
	consent := offers.NewConsent(f.cluster, id)
	consent.CreationTimestamp = metav1.NewTime(f.clock.Now())
	consent.Spec.AcceptedBy = "admin"
	f.Expect(f.api.Create(f.t.Context(), consent)).To(Succeed())
}

func (f *fixture) reconcile() error {
	_, err := f.reconciler.Reconcile(f.t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(f.cluster)})

	return err
}

func (f *fixture) reconcileAfter(delay time.Duration) {
	f.clock.Step(delay)
	f.Expect(f.reconcile()).To(Succeed())
}

func (f *fixture) recordOf(object client.Object) consents.Record {
	f.Expect(f.api.Get(f.t.Context(), client.ObjectKeyFromObject(object), object)).To(Succeed())

	return consents.Read(object.GetAnnotations())
}

func (f *fixture) pending() []controlplanev1.TalosConsent {
	list := &controlplanev1.TalosConsentList{}
	f.Expect(f.api.List(f.t.Context(), list)).To(Succeed())

	return list.Items
}

func (f *fixture) history() []controlplanev1.HistoryEntry {
	entries, err := history.List(f.t.Context(), f.api, f.cluster)
	f.Expect(err).NotTo(HaveOccurred())

	return entries
}

func TestOfferedConsentIsLoggedRecordedAndDeleted(t *testing.T) {
	f := newFixture(t)
	f.accept(loss.ID())
	f.reconcileAfter(0)

	f.Expect(f.recordOf(f.machine).Covers(loss)).To(BeTrue())
	f.Expect(f.pending()).To(BeEmpty())
	f.Expect(f.history()).To(HaveExactElements(And(
		HaveField("Kind", "Consent"), HaveField("Machine", "w1"), HaveField("RequestedBy", "admin"), HaveField("Description", ContainSubstring("pv-a")))))
}

func TestConsentThatIsNotOfferedIsDeletedWithAWarning(t *testing.T) {
	f := newFixture(t)
	f.accept(consents.Question{Kind: consents.DataLoss, Machine: "w1", Subjects: []string{"pv-earlier"}}.ID())
	f.reconcileAfter(0)
	f.reconcileAfter(4 * time.Minute)
	f.Expect(f.pending()).To(HaveLen(1), "its question may return")

	f.reconcileAfter(time.Minute)
	f.Expect(f.pending()).To(BeEmpty())
	f.Expect(f.recorder.Events).To(Receive(HavePrefix("Warning ConsentRejected")))
	f.Expect(f.recordOf(f.machine)).To(BeEmpty())
	f.Expect(f.history()).To(BeEmpty())
}

// A move pauses the Cluster, and drops the status with the question.
func TestConsentOutlastsAPauseAndTheLossOfStatus(t *testing.T) {
	f := newFixture(t)
	asking := f.machine.Status.Conditions

	f.edit(f.cluster, func() { f.cluster.Spec.Paused = new(true) })
	f.accept(loss.ID())
	f.reconcileAfter(0)
	f.Expect(f.recordOf(f.machine)).To(BeEmpty())

	f.edit(f.machine, func() { f.machine.Status.Conditions = nil })
	f.reconcileAfter(24 * time.Hour)
	f.edit(f.cluster, func() { f.cluster.Spec.Paused = nil })
	f.reconcileAfter(0)
	f.edit(f.machine, func() { f.machine.Status.Conditions = asking })
	f.reconcileAfter(time.Minute)
	f.Expect(f.recordOf(f.machine).Covers(loss)).To(BeTrue())
}

func TestFailedWriteNeitherLosesNorRepeatsAConsent(t *testing.T) {
	down := errors.New("down")

	for name, failing := range map[string]interceptor.Funcs{
		"history": {Create: func(context.Context, client.WithWatch, client.Object, ...client.CreateOption) error { return down }},
		"record": {Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
			return down
		}},
		"deletion": {Delete: func(context.Context, client.WithWatch, client.Object, ...client.DeleteOption) error { return down }},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.accept(loss.ID())
			f.reconciler.Client = interceptor.NewClient(f.api, failing)
			f.Expect(f.reconcile()).To(MatchError(down))

			if len(f.recordOf(f.machine)) > 0 {
				f.Expect(f.history()).To(HaveLen(1), "no consent takes effect unlogged")
				f.edit(f.machine, func() { f.machine.Status.Conditions = nil })
			}

			f.reconciler.Client = f.api
			f.reconcileAfter(0)
			f.Expect(f.recordOf(f.machine)).To(HaveLen(1))
			f.Expect(f.history()).To(HaveLen(1))
			f.Expect(f.pending()).To(BeEmpty())
		})
	}
}

func TestRetiredAnnotationsAreConvertedLoggedAndRemoved(t *testing.T) {
	f := newFixture(t)
	f.edit(f.machine, func() { f.machine.Annotations = map[string]string{controlplanev1.OverwriteDisksAnnotation: "S1"} })
	f.edit(f.tcp, func() { f.tcp.Annotations = map[string]string{controlplanev1.EtcdLostAnnotation: "cp1"} })
	f.reconcileAfter(0)
	f.reconcileAfter(time.Minute)

	f.Expect(f.recordOf(f.machine).Subjects(consents.OverwriteDisks)).To(ConsistOf("S1"))
	f.Expect(f.recordOf(f.tcp).Subjects(consents.EtcdLost)).To(ConsistOf("cp1"))
	f.Expect([]any{f.machine.Annotations, f.tcp.Annotations}).To(HaveEach(And(HaveLen(1), HaveKey(controlplanev1.ConsentsAnnotation))))
	f.Expect(f.history()).To(ConsistOf(HaveField("Description", "overwrite-disks S1"), HaveField("Description", "etcd-lost cp1")))
}

func TestAppliedAnnotationStaysAndCountsOnce(t *testing.T) {
	f := newFixture(t)
	f.edit(f.machine, func() { f.machine.Annotations = map[string]string{controlplanev1.OverwriteDisksAnnotation: "S1"} })

	applied := metav1.ManagedFieldsEntry{Manager: "flux", Operation: metav1.ManagedFieldsOperationApply, FieldsV1: &metav1.FieldsV1{}}
	f.Expect(applied.FieldsV1.UnmarshalJSON([]byte(`{"f:metadata":{"f:annotations":{"f:` + controlplanev1.OverwriteDisksAnnotation + `":{}}}}`))).To(Succeed())

	f.reconciler.APIReader = interceptor.NewClient(f.api, interceptor.Funcs{
		Get: func(ctx context.Context, api client.WithWatch, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
			defer object.SetManagedFields([]metav1.ManagedFieldsEntry{applied})

			return api.Get(ctx, key, object)
		},
	})

	f.reconcileAfter(0)
	f.Expect(f.recorder.Events).To(Receive(ContainSubstring("the manifest that flux applies")))
	f.Expect(f.recordOf(f.machine)).To(HaveLen(1))

	f.edit(f.machine, func() { consents.Remove(f.machine.Annotations, consents.OverwriteDisks, consents.All) })

	version := f.machine.ResourceVersion
	f.reconcileAfter(time.Minute)
	f.Expect(f.recordOf(f.machine)).To(BeEmpty())
	f.Expect(f.machine.ResourceVersion).To(Equal(version))
	f.Expect(f.machine.Annotations).To(HaveKey(controlplanev1.OverwriteDisksAnnotation))
	f.Expect(f.history()).To(HaveLen(1))
}

func TestUnusedConsentOfAnIdleMachineExpires(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*fixture)
		kept   int
	}{
		"idle": {change: func(*fixture) {}},
		"in an operation": {kept: 1, change: func(f *fixture) {
			f.edit(f.machine, func() { f.machine.Annotations[controlplanev1.OperationAnnotation] = "{}" })
		}},
		"being deleted": {kept: 1, change: func(f *fixture) {
			f.edit(f.machine, func() { f.machine.Finalizers = []string{clusterv1.MachineFinalizer} })
			f.Expect(f.api.Delete(f.t.Context(), f.machine)).To(Succeed())
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			ahead := consents.Entry{Kind: consents.OverwriteDisks, Subjects: []string{"S1"}, Command: "up"}

			f.edit(f.machine, func() { consents.Add(f.machine, ahead, f.clock.Now()) })
			f.reconcileAfter(consents.Lifetime - time.Second)
			f.Expect(f.recordOf(f.machine)).To(HaveLen(1))

			test.change(f)
			f.reconcileAfter(time.Second)
			f.Expect(f.recordOf(f.machine)).To(HaveLen(test.kept))
			f.Expect(f.history()).To(HaveExactElements(HaveField("Cause", "the question of the up command")))
		})
	}
}

func TestOnlyATakeOverIsDeliveredWhileIchorHasPausedTheCluster(t *testing.T) {
	f := newFixture(t)
	takeOver := holder.TakeOver("term-1")

	f.edit(f.cluster, func() {
		f.cluster.Spec.Paused = new(true)
		f.cluster.Annotations = map[string]string{controlplanev1.HeldElsewhereAnnotation: holder.Record{}.Refusal(f.cluster)}
	})
	f.accept(loss.ID())
	f.accept(takeOver.ID())
	f.accept(holder.TakeOver("term-2").ID())
	f.reconcileAfter(0)
	f.reconcileAfter(time.Hour)

	f.Expect(f.recordOf(f.cluster)).To(ConsistOf(HaveField("ID", takeOver.ID())))
	f.Expect(f.history()).To(ConsistOf(HaveField("RequestedBy", "admin")))
	f.Expect(f.recorder.Events).To(Receive(HavePrefix("Warning ConsentRejected")))
	f.Expect(f.pending()).To(ConsistOf(HaveField("Spec.ID", loss.ID())))
	f.Expect(f.recordOf(f.machine)).To(BeEmpty())
}

func TestTakeOverWaitsDuringAnotherPause(t *testing.T) {
	f := newFixture(t)

	f.edit(f.cluster, func() { f.cluster.Spec.Paused = new(true) })
	f.edit(f.tcp, func() { f.tcp.Status.Plan.Message = holder.Record{}.Refusal(f.cluster) })
	f.accept(holder.TakeOver("term-1").ID())
	f.reconcileAfter(0)

	f.Expect(f.recordOf(f.cluster)).To(BeEmpty())
	f.Expect(f.pending()).To(HaveLen(1))
}

func TestStoredTermIsConvertedAndAStoredUIDStays(t *testing.T) {
	f := newFixture(t)
	lasting := map[string]string{controlplanev1.TakeOverAnnotation: "0b5e6f0c-uid"}

	f.edit(f.cluster, func() { f.cluster.Annotations = maps.Clone(lasting) })
	f.reconcileAfter(0)
	f.Expect(f.recordOf(f.cluster)).To(BeEmpty())
	f.Expect(f.cluster.Annotations).To(Equal(lasting))

	f.edit(f.cluster, func() { f.cluster.Annotations[controlplanev1.TakeOverAnnotation] = "term-2" })
	f.reconcileAfter(0)
	f.Expect(f.recordOf(f.cluster).Covers(holder.TakeOver("term-2"))).To(BeTrue())
	f.Expect(f.cluster.Annotations).NotTo(HaveKey(controlplanev1.TakeOverAnnotation))
	f.Expect(f.history()).To(ConsistOf(HaveField("Description", "take-over term-2")))
}
