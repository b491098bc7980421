// SPDX-License-Identifier: Apache-2.0

//go:build integration

package taloscontrolplane

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/test/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/harness"
)

// errKilled is returned to every call of a killed manager.
var errKilled = errors.New("the manager was killed")

// sweepEnv is a control plane on a real API server with no other controllers, so only Ichor's cleanup of leftovers
// deletes anything.
type sweepEnv struct {
	*WithT

	t       *testing.T
	ctx     context.Context //nolint:containedctx // The test's context.
	client  client.WithWatch
	cluster *clusterv1.Cluster
	plane   *controlplanev1.TalosControlPlane
}

func newSweepEnv(t *testing.T) *sweepEnv {
	t.Helper()

	w := &sweepEnv{WithT: NewWithT(t), t: t, ctx: t.Context()}
	bases := filepath.Join("..", "..", "..", "config")

	crds, err := harness.ReadCRDs(filepath.Join(bases, "bootstrap", "crd", "bases"), filepath.Join(bases, "controlplane", "crd", "bases"))
	w.Expect(err).NotTo(HaveOccurred())

	capi, err := harness.CAPICRDs(w.ctx)
	w.Expect(err).NotTo(HaveOccurred())

	mc := harness.ForTest(t, harness.Options{CRDs: append(append(crds, capi...), harness.InfrastructureCRDs()...)})

	w.client, err = client.NewWithWatch(mc.Config(), client.Options{Scheme: storeScheme()})
	w.Expect(err).NotTo(HaveOccurred())

	template := builder.InfrastructureMachineTemplate("ns", "cp").Build()
	w.cluster = &clusterv1.Cluster{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "prod"},
		Spec:       clusterv1.ClusterSpec{ControlPlaneEndpoint: clusterv1.APIEndpoint{Host: "192.0.2.1", Port: 6443}},
	}
	w.plane = &controlplanev1.TalosControlPlane{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "cp", Annotations: map[string]string{
			controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue,
		}},
		Spec: controlplanev1.TalosControlPlaneSpec{Replicas: new(int32(3)), Version: "v1.36.1"},
	}
	w.plane.Spec.MachineTemplate.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: builder.InfrastructureGroupVersion.Group, Kind: template.GetKind(), Name: "cp",
	}

	w.create(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "ns"}}, template, w.cluster, w.plane)

	return w
}

func (w *sweepEnv) create(objects ...client.Object) {
	w.t.Helper()

	for _, object := range objects {
		w.Expect(w.client.Create(w.ctx, object)).To(Succeed(), "%T %s", object, object.GetName())
	}
}

// manager returns a new Reconciler that uses the given client, and its observation of the control plane's Machines and
// template at time now.
func (w *sweepEnv) manager(through client.Client, now time.Time) (*Reconciler, *observation) {
	w.t.Helper()

	r := &Reconciler{Client: through, APIReader: through, deferrer: &deferralCounter{}}
	seen := &observation{
		controlPlane: w.plane, cluster: w.cluster, clusterName: w.cluster.Name, plane: newMemory().of(client.ObjectKeyFromObject(w.plane), w.plane.UID),
		snapshot: controlplane.Snapshot{Now: now},
	}

	var err error

	seen.machines, seen.all, err = r.observer().machines(w.ctx, w.plane, w.cluster.Name, &seen.kinds)
	w.Expect(err).NotTo(HaveOccurred())

	seen.template, err = r.observer().template(w.ctx, w.cluster, w.plane, &seen.kinds, template{})
	w.Expect(err).NotTo(HaveOccurred())
	w.Expect(seen.template.problem).To(BeEmpty())

	return r, seen
}

// sweep advances the clock, and then runs a new manager's cleanup of leftover objects.
func (w *sweepEnv) sweep(after time.Duration) {
	w.t.Helper()

	r, seen := w.manager(w.client, time.Now().Add(after))
	w.Expect(r.maintainer().sweep(w.ctx, seen)).To(Succeed())
}

// resourceVersions returns the resource versions of the TalosConfigs, infrastructure machines and Machines, by kind and name.
func (w *sweepEnv) resourceVersions() map[string]string {
	w.t.Helper()

	all := map[string]string{}

	for _, kind := range []struct{ group, version, kind string }{
		{bootstrapv1.GroupVersion.Group, bootstrapv1.GroupVersion.Version, talosConfigKind},
		{builder.InfrastructureGroupVersion.Group, builder.InfrastructureGroupVersion.Version, builder.GenericInfrastructureMachineKind},
		{clusterv1.GroupVersion.Group, clusterv1.GroupVersion.Version, machineKind},
	} {
		list := &unstructured.UnstructuredList{}
		list.SetAPIVersion(kind.group + "/" + kind.version)
		list.SetKind(kind.kind + "List")
		w.Expect(w.client.List(w.ctx, list, client.InNamespace("ns"))).To(Succeed())

		for i := range list.Items {
			all[kind.kind+" "+list.Items[i].GetName()] = list.Items[i].GetResourceVersion()
		}
	}

	return all
}

// killedManager simulates a manager that is killed just before or after its nth write. None of its later requests get through.
type killedManager struct {
	at    int
	after bool

	writes int
	dead   bool
}

func (d *killedManager) countCall() error {
	if d.dead {
		return errKilled
	}

	return nil
}

func (d *killedManager) write(do func() error) error {
	if err := d.countCall(); err != nil {
		return err
	}

	d.writes++
	d.dead = d.writes == d.at

	if d.dead && !d.after {
		return errKilled
	}

	if err := do(); err != nil {
		return err
	}

	return d.countCall()
}

func (d *killedManager) through(c client.WithWatch) client.WithWatch {
	return interceptor.NewClient(c, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
			if err := d.countCall(); err != nil {
				return err
			}

			return c.Get(ctx, key, object, options...)
		},
		Apply: func(ctx context.Context, c client.WithWatch, applied runtime.ApplyConfiguration, options ...client.ApplyOption) error {
			return d.write(func() error { return c.Apply(ctx, applied, options...) })
		},
		Delete: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.DeleteOption) error {
			return d.write(func() error { return c.Delete(ctx, object, options...) })
		},
	})
}

// A Machine's TalosConfig and infrastructure machine are created before it, so an interrupted creation leaves them
// behind. The cleanup must delete those, but no object that a Machine uses or that has another owner. Each subtest's
// method sets up its scenario and checks what remains.
func TestCleanupDeletesOnlyLeftoversOfAnInterruptedMachineCreation(t *testing.T) {
	t.Parallel()

	w := newSweepEnv(t)

	t.Run("manager killed during creation", func(t *testing.T) { w.in(t).checkInterruptedCreation() })
	t.Run("name already taken", func(t *testing.T) { w.in(t).checkNameCollision() })
	t.Run("objects with other owners", func(t *testing.T) { w.in(t).checkForeignObjectsAreKept() })
	t.Run("control plane is deleted and its Machines stay", func(t *testing.T) { w.in(t).checkOrphaningDeletion() })
}

// in returns a copy of the test environment that reports to a subtest.
func (w *sweepEnv) in(t *testing.T) *sweepEnv {
	t.Helper()

	out := *w
	out.t = t
	out.ctx = t.Context()
	out.WithT = NewWithT(t)

	return &out
}

// checkInterruptedCreation kills the manager at each write of a machine creation. The next manager deletes the
// leftovers only when they are too old to belong to a creation in progress, and never if the Machine exists.
func (w *sweepEnv) checkInterruptedCreation() {
	w.t.Helper()

	created := 0

	for step := 1; ; step++ {
		for _, after := range []bool{false, true} {
			d := &killedManager{at: step, after: after}
			r, seen := w.manager(d.through(w.client), time.Now())
			err := r.actor().createMachine(w.ctx, seen, controlplane.CreateMachine{})

			if !d.dead {
				// The manager was not killed, so step is 8: creating a Machine takes only seven writes, three each for the
				// infrastructure machine and the TalosConfig, and one for the Machine.
				w.Expect(err).NotTo(HaveOccurred())
				w.Expect(step).To(Equal(8))
				w.Expect(created).To(Equal(1))
				w.clear()

				return
			}

			what := fmt.Sprintf("killed at write %d, after the write: %t", step, after)
			w.Expect(err).To(HaveOccurred(), what)

			written := step
			if !after {
				written--
			}

			left := w.resourceVersions()
			w.Expect(left).To(HaveLen((written+2)/3), what)
			w.sweep(time.Minute)
			w.Expect(w.resourceVersions()).To(Equal(left), what+": leftovers are deleted too early")
			w.sweep(3 * time.Minute)

			if len(left) == 3 {
				created++

				w.Expect(w.resourceVersions()).To(Equal(left), what+": the objects of an existing Machine are deleted")
				w.clear()

				continue
			}

			w.Expect(w.resourceVersions()).To(BeEmpty(), what)
		}
	}
}

// clear deletes all objects that the test has created.
func (w *sweepEnv) clear() {
	w.t.Helper()

	for _, object := range []client.Object{&clusterv1.Machine{}, &bootstrapv1.TalosConfig{}, builder.InfrastructureMachine("ns", "any").Build()} {
		w.Expect(w.client.DeleteAllOf(w.ctx, object, client.InNamespace("ns"))).To(Succeed())
	}

	w.Expect(w.resourceVersions()).To(BeEmpty())
}

// checkForeignObjectsAreKept checks, for each kind, that objects which only resemble leftovers or belong to someone
// else are kept.
func (w *sweepEnv) checkForeignObjectsAreKept() {
	w.t.Helper()

	ours := referenceTo(w.plane)
	machine := metav1.OwnerReference{APIVersion: clusterv1.GroupVersion.String(), Kind: machineKind, Name: "m", UID: "m", Controller: new(true)}
	another := ours
	another.Name = "another"
	another.UID = "another"
	earlier := ours
	earlier.UID = "earlier"

	// objects maps each test object's name to a function that sets it up. All of the objects have the control plane's labels.
	objects := map[string]func(client.Object){
		"begun":               func(o client.Object) { o.SetOwnerReferences([]metav1.OwnerReference{ours}) },
		"of-a-user":           func(client.Object) {},
		"of-another":          func(o client.Object) { o.SetOwnerReferences([]metav1.OwnerReference{another}) },
		"of-an-earlier-one":   func(o client.Object) { o.SetOwnerReferences([]metav1.OwnerReference{earlier}) },
		"of-a-machine":        func(o client.Object) { o.SetOwnerReferences([]metav1.OwnerReference{ours, machine}) },
		"of-a-late-machine":   func(o client.Object) { o.SetOwnerReferences([]metav1.OwnerReference{ours}) },
		"taken-in-the-moment": func(o client.Object) { o.SetOwnerReferences([]metav1.OwnerReference{ours}) },
		"of-another-cluster": func(o client.Object) {
			o.SetOwnerReferences([]metav1.OwnerReference{ours})
			o.SetLabels(map[string]string{clusterv1.ClusterNameLabel: "another", clusterv1.MachineControlPlaneLabel: ""})
		},
		"of-a-worker": func(o client.Object) {
			o.SetOwnerReferences([]metav1.OwnerReference{ours})
			o.SetLabels(map[string]string{clusterv1.ClusterNameLabel: "prod"})
		},
		"going": func(o client.Object) {
			o.SetOwnerReferences([]metav1.OwnerReference{ours})
			o.SetFinalizers([]string{"example.com/slow"})
		},
	}

	for name, setUp := range objects {
		for _, object := range []client.Object{&bootstrapv1.TalosConfig{}, builder.InfrastructureMachine("ns", name).Build()} {
			object.SetNamespace("ns")
			object.SetName(name)
			object.SetLabels(labelsFor(w.plane, "prod"))
			setUp(object)
			w.create(object)

			if len(object.GetFinalizers()) > 0 {
				w.Expect(w.client.Delete(w.ctx, object)).To(Succeed())
			}
		}
	}

	// Simulate a race: a Machine becomes an owner of the object "taken-in-the-moment" just before the cleanup deletes that object.
	racing := interceptor.NewClient(w.client, interceptor.Funcs{
		Delete: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.DeleteOption) error {
			if object.GetName() == "taken-in-the-moment" {
				now, _ := object.DeepCopyObject().(client.Object)
				before, _ := object.DeepCopyObject().(client.Object)
				now.SetOwnerReferences([]metav1.OwnerReference{ours, machine})
				w.Expect(c.Patch(ctx, now, client.MergeFrom(before))).To(Succeed())
			}

			return c.Delete(ctx, object, options...)
		},
	})
	r, seen := w.manager(racing, time.Now().Add(sweepAge+time.Minute))

	late := completeMachine(w.plane, "of-a-late-machine")
	w.create(late)

	before := w.resourceVersions()

	// A write just before the cleanup's delete causes a conflict and a requeue.
	err := r.maintainer().sweep(w.ctx, seen)
	w.Expect(err).To(MatchError(ContainSubstring("taken-in-the-moment")))
	w.Expect(err).NotTo(MatchError(ContainSubstring("begun")))
	w.sweep(sweepAge + time.Minute)

	for name, version := range before {
		kind, of, _ := strings.Cut(name, " ")

		switch now, exists := w.resourceVersions()[name]; {
		case of == "begun" && exists:
			w.t.Errorf("%s %s was not deleted", kind, of)
		case of != "begun" && !exists:
			w.t.Errorf("%s %s was deleted", kind, of)
		case of != "begun" && of != "taken-in-the-moment" && now != version:
			w.t.Errorf("%s %s was changed", kind, of)
		}
	}
}

// checkNameCollision sets a naming template that allows only one Machine name. It checks that creating a Machine
// neither modifies nor deletes an existing object with that name.
func (w *sweepEnv) checkNameCollision() {
	w.t.Helper()
	w.clear()

	plane := w.plane
	defer func() { w.plane = plane }()

	w.plane = plane.DeepCopy()
	w.plane.Spec.MachineNaming.Template = "only"

	machine := completeMachine(w.plane, "only")
	config := &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "only"}}

	for _, object := range []client.Object{machine, config, builder.InfrastructureMachine("ns", "only").Build()} {
		w.create(object)

		before := w.resourceVersions()
		r, seen := w.manager(w.client, time.Now())

		err := r.actor().createMachine(w.ctx, seen, controlplane.CreateMachine{})
		w.Expect(err).To(MatchError(ContainSubstring("spec.machineNaming.template generates names that are already in use")), "%T", object)
		w.Expect(w.resourceVersions()).To(Equal(before), "%T", object)
		w.clear()
	}
}

// checkOrphaningDeletion checks that a control plane that is being deleted with --cascade=orphan does not adopt its
// Machine again. The test has no garbage collector, so the deletion stays in progress.
func (w *sweepEnv) checkOrphaningDeletion() {
	w.t.Helper()

	plane := w.plane.DeepCopy()
	plane.ObjectMeta = metav1.ObjectMeta{Namespace: "ns", Name: "alone", Finalizers: []string{controlplanev1.TalosControlPlaneFinalizer}}
	w.create(plane)
	w.Expect(w.client.Delete(w.ctx, plane, client.PropagationPolicy(metav1.DeletePropagationOrphan))).To(Succeed())
	w.Expect(w.client.Get(w.ctx, client.ObjectKeyFromObject(plane), plane)).To(Succeed())

	// Simulate a stale cache that shows a Machine without an owner. If the control plane adopted the Machine again, the
	// garbage collector would delete the Machine.
	machine := completeMachine(plane, "cp-1")
	machine.OwnerReferences = nil
	w.create(machine)

	r, seen := w.manager(w.client, time.Now())
	seen.controlPlane = plane.DeepCopy()
	seen.controlPlane.DeletionTimestamp = nil
	w.Expect(r.actor().adopt(w.ctx, seen, "cp-1")).To(MatchError(ContainSubstring("the control plane is being deleted")))
	w.Expect(w.client.Get(w.ctx, client.ObjectKeyFromObject(machine), machine)).To(Succeed())
	w.Expect(machine.OwnerReferences).To(BeEmpty())

	seen.controlPlane = w.plane
	w.Expect(r.actor().adopt(w.ctx, seen, "cp-1")).To(Succeed())
	w.Expect(w.client.Get(w.ctx, client.ObjectKeyFromObject(machine), machine)).To(Succeed())
	w.Expect(metav1.IsControlledBy(machine, w.plane)).To(BeTrue())

	decide := func() controlplane.Decision {
		seen := &observation{controlPlane: plane, cluster: w.cluster}

		return controlplane.Plan(controlplane.Snapshot{
			Now: time.Now(), Cluster: clusterOf(w.cluster), ControlPlane: seen.controlPlaneOf(), Machines: []controlplane.Machine{{Name: "cp-1", Ours: true, Hook: true}},
		})
	}

	w.Expect(decide().Action).To(Equal(controlplane.Wait{}))

	plane.Finalizers = []string{controlplanev1.TalosControlPlaneFinalizer}
	w.Expect(decide().Action).To(Equal(controlplane.ReleaseHooks{Machines: []string{"cp-1"}}), "without the orphan finalizer, the deletion includes the Machines")
}

// completeMachine returns a Machine of the control plane that the API server accepts.
func completeMachine(plane *controlplanev1.TalosControlPlane, name string) *clusterv1.Machine {
	machine := newMachine(plane, "prod", name, controlplane.CreateMachine{})
	machine.Spec.Bootstrap.DataSecretName = &name
	machine.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: builder.InfrastructureGroupVersion.Group, Kind: builder.GenericInfrastructureMachineKind, Name: name,
	}

	return machine
}
