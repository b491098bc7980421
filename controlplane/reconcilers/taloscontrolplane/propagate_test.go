// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"fmt"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// applier counts server-side applies without performing them.
type applier struct {
	client.Client

	applied int
}

func (a *applier) Scheme() *runtime.Scheme { return storeScheme() }

func (a *applier) Apply(_ context.Context, object runtime.ApplyConfiguration, _ ...client.ApplyOption) error {
	a.applied++

	if applied, ok := object.(client.Object); ok {
		applied.SetResourceVersion("1")
	}

	return nil
}

// The reconciler remembers what it has applied, even for 500 control planes, and applies it again only after a change.
// Each Machine takes three applies: itself, its TalosConfig and its infrastructure machine. pass returns the number of
// applies.
func TestUnchangedObjectsAreNotAppliedAgain(t *testing.T) {
	const planes, machines = 500, 3

	writes := &applier{}
	r := &Reconciler{Client: writes, memory: newMemory(), deferrer: &deferralCounter{}}

	fleet := make([]*observation, planes)
	for i := range fleet {
		fleet[i] = settledPlane(r, i, machines)
	}

	pass := func() int {
		t.Helper()

		before := writes.applied

		for _, seen := range fleet {
			NewWithT(t).Expect(r.maintainer().propagate(t.Context(), seen)).To(Succeed())
		}

		return writes.applied - before
	}

	check.EqualIn(t, "at first", planes*machines*3, pass())
	check.EqualIn(t, "unchanged", 0, pass())

	// Only an edit of what has been applied needs another apply. The record of a node operation does not.
	edited := fleet[1].machines[0].stored
	metav1.SetMetaDataAnnotation(&edited.ObjectMeta, "example.com/step", "Drain")
	metav1.SetMetaDataLabel(&edited.ObjectMeta, "example.com/rack", "a")
	check.EqualIn(t, "after an edit of other metadata", 0, pass())

	metav1.SetMetaDataLabel(&edited.ObjectMeta, clusterv1.ClusterNameLabel, "other")
	check.EqualIn(t, "after an edit of an applied label", 1, pass())

	// A change to one control plane's template is applied only to its own objects.
	fleet[7].controlPlane.Spec.MachineTemplate.ObjectMeta.Labels = map[string]string{"tier": "gold"}

	check.EqualIn(t, "after a change", machines*3, pass())

	// The records of Machines that no longer exist are dropped.
	last := fleet[0].plane
	if last.retainMachines(fleet[0].machines[1:2]); len(last.histories) != 1 {
		t.Errorf("%d Machines are recorded, want 1", len(last.histories))
	}
}

// A new drain timeout in the template reaches a Machine that is already being deleted, for example to end a drain that
// a PodDisruptionBudget blocks. Timeouts that Cluster API defaulted are kept, and nothing is written twice.
func TestTimeoutsPropagateToDeletingMachines(t *testing.T) {
	const drain, deletion = 60, 10

	f := newFixture(t)
	f.settle()

	m := f.machines()[0]
	tcp := f.controlPlane()
	m.Finalizers = []string{clusterv1.MachineFinalizer}
	m.Spec.Deletion.NodeDeletionTimeoutSeconds = new(int32(deletion))
	f.Expect(f.store.Update(f.ctx, &m)).To(Succeed())
	f.Expect(f.store.Delete(f.ctx, &m)).To(Succeed())

	tcp.Spec.MachineTemplate.Spec.Deletion.NodeDrainTimeoutSeconds = new(int32(drain))
	tcp.Spec.MachineTemplate.Spec.Taints = []clusterv1.MachineTaint{{Key: "example.com/busy", Effect: corev1.TaintEffectNoSchedule}}
	f.Expect(f.store.Update(f.ctx, tcp)).To(Succeed())

	settled := func() *clusterv1.Machine {
		f.settle()

		current := &clusterv1.Machine{}
		f.Expect(f.store.Get(f.ctx, client.ObjectKeyFromObject(&m), current)).To(Succeed())

		return current
	}

	updated := settled()
	f.Expect(updated.DeletionTimestamp).NotTo(BeNil())
	f.Expect(updated.Spec.Taints).To(HaveLen(1))
	f.Expect(updated.Spec.Deletion).To(Equal(clusterv1.MachineDeletionSpec{
		NodeDrainTimeoutSeconds: new(int32(drain)), NodeDeletionTimeoutSeconds: new(int32(deletion)),
	}))
	f.Expect(settled().ResourceVersion).To(Equal(updated.ResourceVersion), "an unchanged Machine is not written again")
}

// settledPlane returns a control plane whose objects already have their desired labels.
func settledPlane(r *Reconciler, n, machines int) *observation {
	tcp := planeWith(nil)
	tcp.Name = fmt.Sprintf("cp%d", n)
	tcp.UID = types.UID(fmt.Sprintf("plane-%d", n))

	seen := &observation{controlPlane: tcp, clusterName: "prod", plane: r.memory.of(client.ObjectKeyFromObject(tcp), tcp.UID)}
	meta := func(kind, name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: tcp.Namespace, Name: name, UID: types.UID(kind + name), Labels: labelsFor(tcp, "prod"), Annotations: map[string]string{}}
	}

	for i := range machines {
		name := fmt.Sprintf("%s-%d", tcp.Name, i)
		stored := machineFor(tcp, "prod", &clusterv1.Machine{ObjectMeta: meta("machine", name)})

		infrastructure := &metav1.PartialObjectMetadata{ObjectMeta: meta("infrastructure", name)}
		infrastructure.SetGroupVersionKind(infrav1.GroupVersion.WithKind("SimMachine"))

		seen.machines = append(seen.machines, &machine{
			object: stored.DeepCopy(), stored: stored, infrastructure: infrastructure,
			config: &bootstrapv1.TalosConfig{ObjectMeta: meta("config", name)},
		})
		seen.snapshot.Machines = append(seen.snapshot.Machines, controlplane.Machine{Name: name, Ours: true})
	}

	return seen
}
