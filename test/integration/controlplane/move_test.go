// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/test/framework/installation"
	play "github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/tools"
)

// awayFor is how long a node stays unreachable: several poll periods.
const awayFor = 10 * time.Second

// A control plane moves to another management cluster without its status while the etcd node is unreachable. The controller must not assume
// that the node is empty, create another machine or bootstrap. It resumes once the node responds. Both management clusters share the same
// machines.
func TestMoveWithAnUnreachableNodeDoesNotBootstrapAgain(t *testing.T) {
	tier.OnlyLong(t)

	// The test is not parallel, to limit the number of management clusters to two.
	there, err := stage.Start(context.WithoutCancel(t.Context()), stage.Options{Farm: suite.Farm})
	NewWithT(t).Expect(err).NotTo(HaveOccurred())
	t.Cleanup(func() { NewWithT(t).Expect(there.Stop()).To(Succeed()) })

	unreachable := func(machine *infrav1.SimMachine, away bool) { machine.Spec.Faults.Unreachable = away }
	off := func(machine *infrav1.SimMachine, away bool) {
		machine.Spec.Power = infrav1.PowerOn
		if away {
			machine.Spec.Power = infrav1.PowerOff
		}
	}

	tests := map[string]struct {
		replicas int
		away     func(machine *infrav1.SimMachine, away bool)
		bring    func(s *scenario, to *stage.Stage)

		// reason is the plan's reason while the first machine's node is unreachable.
		reason string
	}{
		"by clusterctl, its Talos API is unreachable": {1, unreachable, (*scenario).move, controlplanev1.PlanMachineUnhealthyReason},
		"from a backup, it is off": {
			1, off, func(s *scenario, to *stage.Stage) { s.restore(to, false) }, controlplanev1.PlanWaitingForMachineReason,
		},
		"from a backup without records, it is off": {
			1, off, func(s *scenario, to *stage.Stage) { s.restore(to, true) }, controlplanev1.PlanWaitingForMachineReason,
		},
		"from a backup without records, one of three is off": {
			3, off, func(s *scenario, to *stage.Stage) { s.restore(to, true) }, controlplanev1.PlanMachineUnhealthyReason,
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t)
			s.Create(clusterOf(infrav1.FidelityFull, int32(test.replicas)))

			all := names(s.settled(test.replicas))
			machine, object := all[0], &infrav1.SimMachine{}
			s.Patch(object, machine, func() { test.away(object, true) })
			s.Eventually(func() bool { return s.answers(machine) }).Should(BeFalse())
			test.bring(s, there)

			moved := s.at(there)
			moved.Eventually(func(g Gomega) {
				tcp := moved.controlPlane()
				g.Expect(tcp.Status.Plan.Action).To(Equal("Wait"), play.Describe(tcp))
				g.Expect(tcp.Status.Plan.Reason).To(Equal(test.reason), play.Describe(tcp))
			}).Should(Succeed())
			moved.Consistently(func(g Gomega) {
				g.Expect(moved.controlPlane().Status.Plan.Action).To(Equal("Wait"))
				g.Expect(names(moved.machineList())).To(ConsistOf(all))
				g.Expect(s.Bootstraps()).To(Equal(1))
			}).WithTimeout(awayFor).Should(Succeed())

			moved.Patch(object, machine, func() { test.away(object, false) })
			s.Expect(names(moved.settled(test.replicas))).To(ConsistOf(all))
			moved.recorded()
		})
	}
}

// at returns a copy of the scenario for another management cluster with the same machines.
func (s *scenario) at(other *stage.Stage) *scenario {
	there := *s
	there.Scenario = s.At(other)

	return &there
}

// answers reports whether a machine is on and reachable.
func (s *scenario) answers(name string) bool {
	node := s.Node(name)

	return node.On() && !node.Faults().Unreachable
}

// move moves the namespace with clusterctl.
func (s *scenario) move(to *stage.Stage) {
	s.t.Helper()
	s.Expect(<-s.startMove(to)).To(Succeed())
}

// startMove starts clusterctl move, and returns a channel with its result.
func (s *scenario) startMove(to *stage.Stage) <-chan error {
	s.t.Helper()

	for _, each := range []*stage.Stage{s.Stage, to} {
		s.Expect(installation.LabelCRDs(s.ctx, each.ManagementCluster.Client())).To(Succeed())
	}

	command, err := tools.ClusterctlCommand(s.ctx, s.t.TempDir(), "move", "--namespace", s.namespace,
		"--kubeconfig", s.KubeconfigPath(), "--to-kubeconfig", to.KubeconfigPath())
	s.Expect(err).NotTo(HaveOccurred())

	ended := make(chan error, 1)

	go func() {
		output, err := command.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("clusterctl move: %w\n%s", err, output)
		}

		ended <- err
	}()

	return ended
}

// restored lists the kinds of a cluster's objects, owners before dependents.
var restored = []schema.GroupVersionKind{
	clusterv1.GroupVersion.WithKind("Cluster"), infrav1.GroupVersion.WithKind("SimCluster"), infrav1.GroupVersion.WithKind("SimMachineTemplate"),
	bootstrapv1.GroupVersion.WithKind("TalosClusterConfig"), corev1.SchemeGroupVersion.WithKind("Secret"),
	controlplanev1.GroupVersion.WithKind("TalosControlPlane"), clusterv1.GroupVersion.WithKind("Machine"),
	bootstrapv1.GroupVersion.WithKind("TalosConfig"), infrav1.GroupVersion.WithKind("SimMachine"),
}

// restore recreates the cluster's objects in another management cluster as from a backup, with new UIDs and no status, and pauses the
// original Cluster. If withoutMarks is true, it also drops the records that etcd was bootstrapped.
func (s *scenario) restore(to *stage.Stage, withoutMarks bool) {
	s.t.Helper()

	cluster := &clusterv1.Cluster{}
	s.Patch(cluster, play.Cluster, func() { cluster.Spec.Paused = new(true) })

	s.Expect(to.Client.Create(s.ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.namespace}})).To(Succeed())

	uids := map[types.UID]types.UID{}

	for _, kind := range restored {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)
		s.Expect(s.Client.List(s.ctx, list, client.InNamespace(s.namespace))).To(Succeed())

		for i := range list.Items {
			object := &list.Items[i]
			before := object.GetUID()
			s.bare(object, uids, withoutMarks)
			s.Expect(to.Client.Create(s.ctx, object)).To(Succeed(), "%s %s", kind.Kind, object.GetName())
			uids[before] = object.GetUID()
		}
	}

	there := &clusterv1.Cluster{}
	s.Expect(to.Client.Get(s.ctx, s.key(play.Cluster), there)).To(Succeed())
	before := there.DeepCopy()
	there.Spec.Paused = nil
	s.Expect(to.Client.Patch(s.ctx, there, client.MergeFrom(before))).To(Succeed())
}

// bare removes the fields that a backup does not restore.
func (s *scenario) bare(object *unstructured.Unstructured, uids map[types.UID]types.UID, withoutMarks bool) {
	owners := object.GetOwnerReferences()
	for i := range owners {
		owners[i].UID = uids[owners[i].UID]
	}

	object.SetOwnerReferences(slices.DeleteFunc(owners, func(owner metav1.OwnerReference) bool { return owner.UID == "" }))
	object.SetUID("")
	object.SetResourceVersion("")
	object.SetManagedFields(nil)
	unstructured.RemoveNestedField(object.Object, "status")

	if annotations := object.GetAnnotations(); withoutMarks && (object.GetKind() == "TalosControlPlane" || object.GetName() == secrets.BundleName(play.Cluster)) {
		delete(annotations, controlplanev1.BootstrapAnnotation)
		object.SetAnnotations(annotations)
	}
}
