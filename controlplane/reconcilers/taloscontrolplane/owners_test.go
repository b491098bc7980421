// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// orphanedPlane is a control plane that a user deletes with --cascade=orphan after a reconcile has finished its reads.
type orphanedPlane struct {
	t     *testing.T
	store *store
	r     *Reconciler
	seen  *observation
}

func newOrphanedPlane(t *testing.T) *orphanedPlane {
	t.Helper()

	now := clocktesting.NewFakePassiveClock(time.Now())
	s := newStore(now)
	l := &orphanedPlane{t: t, store: s, r: &Reconciler{Client: s, APIReader: s, Clock: now, memory: newMemory(), deferrer: &deferralCounter{}}}

	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: testNamespace, Name: testCluster, Finalizers: []string{clusterv1.ClusterFinalizer}}}
	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{
		Namespace: testNamespace, Name: testPlane, Finalizers: []string{controlplanev1.TalosControlPlaneFinalizer},
	}}

	check.NoError(l.t, s.Create(t.Context(), cluster))
	check.NoError(l.t, s.Create(t.Context(), tcp))
	l.seen = &observation{cluster: cluster, controlPlane: tcp, clusterName: testCluster, plane: l.r.memory.of(planeKey, tcp.UID)}

	return l
}

// orphan acts as the garbage collector: it removes the owner references and then the orphan finalizer. The owner
// remains because of its other finalizer.
func (l *orphanedPlane) orphan(object, owner client.Object) {
	l.t.Helper()

	check.NoError(l.t, l.store.Delete(l.t.Context(), owner))
	check.NoError(l.t, l.store.Get(l.t.Context(), client.ObjectKeyFromObject(object), object))

	before, _ := object.DeepCopyObject().(client.Object)

	object.SetOwnerReferences(nil)
	check.NoError(l.t, l.store.Patch(l.t.Context(), object, client.MergeFrom(before)))
}

// owners returns an object's current owner references.
func (l *orphanedPlane) owners(object client.Object) []metav1.OwnerReference {
	l.t.Helper()
	check.NoError(l.t, l.store.Get(l.t.Context(), client.ObjectKeyFromObject(object), object))

	return object.GetOwnerReferences()
}

// A reconcile that began before the orphaning delete must not restore the owner reference. The garbage collector would
// then delete the Machine, and the node's data with it.
func TestOrphanedObjectsAreNotReadopted(t *testing.T) {
	t.Parallel()

	tests := map[string]func(*orphanedPlane) client.Object{
		"a Machine": func(l *orphanedPlane) client.Object {
			created := machineFor(l.seen.controlPlane, testCluster, &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: testNamespace, Name: "cp-0"}})
			check.NoError(l.t, l.store.Create(l.t.Context(), created))

			l.seen.machines = []*machine{{object: created.DeepCopy(), stored: created.DeepCopy()}}
			l.seen.snapshot.Machines = []controlplane.Machine{{Name: created.Name, Ours: true}}

			l.orphan(created, l.seen.controlPlane.DeepCopy())

			if err := l.r.maintainer().propagate(l.t.Context(), l.seen); err == nil {
				l.t.Error("the concurrent change of the Machine was not reported")
			}

			return created
		},
		"the kubeconfig": func(l *orphanedPlane) client.Object {
			found := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: testNamespace, Name: "prod-kubeconfig"}, Type: clusterv1.ClusterSecretType}
			check.NoError(l.t, l.store.Create(l.t.Context(), found))
			l.orphan(found, l.seen.controlPlane.DeepCopy())
			check.NoError(l.t, l.r.maintainer().renewKubeconfig(l.t.Context(), l.seen, &corev1.Secret{}, found.DeepCopy()))

			return found
		},
		"the template": func(l *orphanedPlane) client.Object {
			template := &infrav1.SimMachineTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: testNamespace, Name: testPlane}}
			check.NoError(l.t, l.store.Create(l.t.Context(), template))
			l.orphan(template, l.seen.cluster.DeepCopy())

			l.seen.template.metadata = &metav1.PartialObjectMetadata{ObjectMeta: *template.ObjectMeta.DeepCopy()}
			l.seen.template.metadata.SetGroupVersionKind(infrav1.GroupVersion.WithKind("SimMachineTemplate"))
			check.NoError(l.t, l.r.maintainer().ownTemplate(l.t.Context(), l.seen))

			return template
		},
		"a Machine's dependents": func(l *orphanedPlane) client.Object {
			config := newConfig(l.seen.controlPlane, testCluster, "cp-0")

			created, err := toUnstructured(storeScheme(), config)
			check.NoError(l.t, err)

			applied := 0
			l.r.Client = interceptor.NewClient(l.store, interceptor.Funcs{
				Apply: func(ctx context.Context, c client.WithWatch, object runtime.ApplyConfiguration, options ...client.ApplyOption) error {
					err := c.Apply(ctx, object, options...)
					if applied++; applied == 1 {
						l.orphan(config, l.seen.controlPlane.DeepCopy())
					}

					return err
				},
			})

			if err := l.r.actor().creator().applyNew(l.t.Context(), l.seen, created); err == nil {
				l.t.Error("a Machine was created from objects that the control plane no longer owns")
			}

			return config
		},
	}

	for name, reconcile := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			l := newOrphanedPlane(t)
			if owners := l.owners(reconcile(l)); len(owners) != 0 {
				t.Errorf("the owner references were restored: %v", owners)
			}
		})
	}
}

// A provider may write to a new object while the control plane is still applying it. Here a finalizer is added after
// each of the first three applies. The object must end up with its owner and all three finalizers.
func TestApplyingANewObjectToleratesConcurrentWritesByItsProvider(t *testing.T) {
	t.Parallel()

	l := newOrphanedPlane(t)
	config := newConfig(l.seen.controlPlane, testCluster, "cp-0")

	created, err := toUnstructured(storeScheme(), config)
	check.NoError(l.t, err)

	writes := 3
	l.r.Client = interceptor.NewClient(l.store, interceptor.Funcs{
		Apply: func(ctx context.Context, c client.WithWatch, object runtime.ApplyConfiguration, options ...client.ApplyOption) error {
			err := c.Apply(ctx, object, options...)

			if err == nil && writes > 0 {
				writes--
				check.NoError(t, l.store.Get(ctx, client.ObjectKeyFromObject(config), config))

				before := config.DeepCopy()
				config.Finalizers = append(config.Finalizers, "example.com/"+string(rune('a'+writes)))
				check.NoError(l.t, l.store.Patch(ctx, config, client.MergeFrom(before)))
			}

			return err
		},
	})

	check.NoError(l.t, l.r.actor().creator().applyNew(t.Context(), l.seen, created))

	if !ownedBy(config, l.seen.controlPlane) || len(config.Finalizers) != 3 {
		t.Errorf("want the control plane as owner and 3 finalizers, got %+v", config.ObjectMeta)
	}
}
