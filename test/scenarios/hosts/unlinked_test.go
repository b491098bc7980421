// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
)

// A deleted worker holds the only replica of a volume, but Cluster API never linked its Machine to its Node. The
// replica must still move to another node before the host is reset and becomes available.
func TestNodeThatWasNeverLinkedIsEvacuatedBeforeItsReset(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityFull)
	longhorn, _ := l.deleteUnlinkedWorkerWithALastReplica()

	defer func() { l.Expect(longhorn.Stop()).To(Succeed()) }()

	longhorn.StallRebuilds(false)
	l.HostIs(firstWorker, available, infrastructurev1.AvailableReason)

	state, err := longhorn.State(l.Ctx)
	l.Expect(err).NotTo(HaveOccurred())
	l.Expect(state.UsableCopies("data")).To(ConsistOf(Not(Equal(firstWorker))))
}

// Even if the user removes the storage hooks from a deleted Machine, its host must be retained and not reset while it
// holds the last replica of a volume.
func TestHostWithALastReplicaIsRetainedIfNoHookHoldsItsMachine(t *testing.T) {
	t.Parallel()

	l := newLab(t, infrav1.FidelityFull)
	longhorn, name := l.deleteUnlinkedWorkerWithALastReplica()

	defer func() { l.Expect(longhorn.Stop()).To(Succeed()) }()

	machine := &clusterv1.Machine{}
	l.Patch(machine, name, func() {
		delete(machine.Annotations, controlplanev1.StoragePreDrainHookAnnotation)
		delete(machine.Annotations, controlplanev1.StoragePreTerminateHookAnnotation)
	})

	l.HostIs(firstWorker, retained, infrastructurev1.RetainedReason, "data", "no complete replica")
	l.Expect(l.nodes[firstWorker].CallCount("Reset")).To(BeZero())
}

// deleteUnlinkedWorkerWithALastReplica lets a worker join while nothing links its Node. It returns once its evacuation
// has stalled.
func (l *lab) deleteUnlinkedWorkerWithALastReplica() (_ *scenario.Longhorn, machine string) {
	flags := []string{"--endpoint", l.endpoint, "--control-plane", l.boot("cp", 1), "--worker", l.boot("worker", 2)}
	l.nodes[firstWorker].DelayNextKubelet(lateKubelet)
	l.Apply(l.Init(flags...))
	l.HostIs(firstWorker, provisioned, infrastructurev1.ProvisionedReason)

	machine = l.MachineOn(firstWorker)
	hostMachine := &infrastructurev1.TalosHostMachine{}
	l.Annotate(hostMachine, machine, clusterv1.PausedAnnotation, "")

	workload := l.Workload()
	l.Eventually(workload.Get).WithArguments(l.Ctx, client.ObjectKey{Name: firstWorker}, &corev1.Node{}).WithTimeout(2 * time.Minute).Should(Succeed())

	longhorn := l.StartLonghorn(nil, firstWorker, secondWorker)
	l.Expect(longhorn.Create(l.Ctx, longhornsim.NewVolume("data").Size(256<<20, 64<<20).On(firstWorker))).To(Succeed())
	longhorn.StallRebuilds(true)

	l.Eventually(func() (*clusterv1.Machine, error) {
		object := &clusterv1.Machine{}

		return object, l.Client.Get(l.Ctx, l.Key(machine), object)
	}).Should(And(HaveField("Annotations", HaveKey(controlplanev1.StoragePreTerminateHookAnnotation)), HaveField("Status.NodeRef.Name", "")))

	l.removeWorker(firstWorker, 1)
	l.AwaitCondition(&clusterv1.Machine{}, machine, controlplanev1.MachineStorageEvacuatedCondition, metav1.ConditionFalse, "must move")
	l.Patch(hostMachine, machine, func() { delete(hostMachine.Annotations, clusterv1.PausedAnnotation) })

	return longhorn, machine
}
