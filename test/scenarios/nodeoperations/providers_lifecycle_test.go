// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"slices"
	"sync"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	clusterctlv1 "sigs.k8s.io/cluster-api/cmd/clusterctl/api/v1alpha3"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

const (
	bootVersion = "v1.14.0"
	bootImage   = "ghcr.io/siderolabs/installer:" + bootVersion
)

// lifecycle has the steps that a cluster must complete on every provider. Its move restarts the managers, so it is
// never parallel.
type lifecycle struct{ *cluster }

func newLifecycle(t *testing.T) lifecycle {
	t.Helper()

	return lifecycle{&cluster{Scenario: suite.New(t), t: t, mu: &sync.Mutex{}, calls: &[]string{}}}
}

// create creates one control-plane Machine and an empty MachineDeployment.
func (l lifecycle) create(machines infrav1.SimMachineSpec, settings bootstrapv1.TalosClusterConfigSpec) {
	machines.Image = bootImage
	settings.ClusterName = scenario.Cluster
	settings.Talos.Version = bootVersion
	sim := builder.Sim{Fidelity: infrav1.FidelityFull, MachineSpec: machines}

	l.Create(
		builder.Cluster(scenario.Cluster).On(sim).ControlPlane(builder.ControlPlane(scenario.Cluster, "cp", 1).On(sim)).
			Config(func(spec *bootstrapv1.TalosClusterConfigSpec) { *spec = settings }),
		builder.Workers(scenario.Cluster, "md", 0).On(sim),
	)
}

func (l lifecycle) firstMachine() string {
	l.Eventually(l.ControlPlaneMachines).Should(HaveLen(1))

	return l.ControlPlaneMachines()[0].Name
}

func (l lifecycle) setReplicas(controlPlanes, workers int) {
	tcp := &controlplanev1.TalosControlPlane{}
	md := &clusterv1.MachineDeployment{}
	l.Patch(tcp, "cp", func() { tcp.Spec.Replicas = new(int32(controlPlanes)) })
	l.Patch(md, "md", func() { md.Spec.Replicas = new(int32(workers)) })
}

// scale waits until the cluster has a size, and every Machine is linked to a ready Node and up to date.
func (l lifecycle) scale(controlPlanes, workers int) {
	l.setReplicas(controlPlanes, workers)
	l.Settled(controlPlanes)
	l.eventually(func(g Gomega) {
		l.controlPlanes = nil
		l.workers = nil

		for _, machine := range scenario.List(l, &clusterv1.MachineList{}).Items {
			g.Expect(machine.Status.NodeRef.Name).To(Equal(machine.Name))

			if util.IsControlPlaneMachine(&machine) {
				l.controlPlanes = append(l.controlPlanes, machine.Name)
			} else {
				l.workers = append(l.workers, machine.Name)
			}
		}

		g.Expect(l.workers).To(HaveLen(workers))
	})
	l.NodesAreReady(controlPlanes + workers)
	l.upToDate()
	l.kubernetes = l.Workload()
}

// untouched checks that the managers come to rest, and have never reconfigured or rebooted a node.
func (l lifecycle) untouched() {
	l.Steady()

	for _, name := range l.all() {
		l.Expect(l.Node(name).CallCount("ApplyConfiguration")+l.Node(name).CallCount("Reboot")).To(BeZero(), name)
	}
}

// moveObjects does to the objects what clusterctl move does, which cannot run in virtual time. They return to the same
// API server, so that the invariants still see them, and the managers restart, so that they remember nothing. Source:
// Cluster API, objectMover.move.
func (c *cluster) moveObjects() {
	c.pauseForMove()
	c.Import(c.Stage, c.takeObjects())
}

func (c *cluster) pauseForMove() {
	object := c.object()
	c.Patch(object, scenario.Cluster, func() { object.Spec.Paused = new(true) })
}

// takeObjects waits until nothing blocks the move of the paused Cluster, and then deletes and returns its objects.
func (c *cluster) takeObjects() []unstructured.Unstructured {
	c.Plans(controlplanev1.PlanPausedReason)
	c.eventually(func(g Gomega) {
		g.Expect(scenario.List(c, &clusterv1.MachineList{}).Items).NotTo(ContainElement(HaveField("Annotations", HaveKey(clusterctlv1.BlockMoveAnnotation))))
	})

	core := clusterv1.GroupVersion.WithKind
	sim := infrav1.GroupVersion.WithKind
	bootstrap := bootstrapv1.GroupVersion.WithKind
	objects := c.Export(
		core("Cluster"), sim("SimCluster"), sim("SimMachineTemplate"), bootstrap("TalosClusterConfig"), bootstrap("TalosConfigPatch"),
		bootstrap("TalosConfigTemplate"), controlplanev1.GroupVersion.WithKind("TalosControlPlane"), core("MachineDeployment"), core("MachineSet"),
		core("Machine"), bootstrap("TalosConfig"), sim("SimMachine"), corev1.SchemeGroupVersion.WithKind("Secret"),
		corev1.SchemeGroupVersion.WithKind("ConfigMap"), controlplanev1.GroupVersion.WithKind("TalosHistory"),
	)

	// Every namespace has its own.
	objects = slices.DeleteFunc(objects, func(each unstructured.Unstructured) bool { return each.GetName() == rootCAConfigMap })

	forMove := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":{"clusterctl.cluster.x-k8s.io/delete-for-move":""}}}`))
	withoutFinalizers := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))

	for _, each := range slices.Backward(objects) {
		c.Expect(c.Client.Patch(c.Ctx, each.DeepCopy(), forMove)).To(Succeed())
		c.Expect(c.Client.Delete(c.Ctx, each.DeepCopy())).To(Succeed())
		c.Expect(client.IgnoreNotFound(c.Client.Patch(c.Ctx, each.DeepCopy(), withoutFinalizers))).To(Succeed())
	}

	for _, provider := range c.Providers() {
		c.Restart(provider)
	}

	return objects
}

// move checks that a move changes no Machine and no node.
func (l lifecycle) move() {
	before := l.all()

	l.moveObjects()
	l.scale(len(l.controlPlanes), len(l.workers))
	l.Expect(l.all()).To(ConsistOf(before))
	l.untouched()
}

// upgrade checks that each node gets a new Talos with one reboot.
func (l lifecycle) upgrade() {
	l.setVersion(talos114)
	l.upgraded(talos114, l.all()...)

	for _, name := range l.all() {
		l.Expect(l.Node(name).CallCount("Reboot")).To(Equal(1), name)
	}
}

// evacuate scales down to one Machine, while each node has the only replica of a volume.
func (l lifecycle) evacuate() {
	longhorn := l.StartLonghorn(nil, l.all()...)
	before := l.controlPlanes
	defer func() { l.Expect(longhorn.Stop()).To(Succeed()) }()

	for _, name := range l.all() {
		l.addVolume(longhorn, name, "", name)
		l.eventually(func(g Gomega) {
			g.Expect(l.machine(name).Annotations).To(HaveKey(controlplanev1.StoragePreDrainHookAnnotation))
		})
	}

	l.scale(1, 0)
	l.intact(longhorn)
	l.Expect(slices.DeleteFunc(before, l.Watch.Left)).To(Equal(l.controlPlanes), "the others have left etcd")
}

func (l lifecycle) kubernetesNode(name string) (*corev1.Node, error) {
	node := &corev1.Node{}

	return node, l.kubernetes.Get(l.Ctx, client.ObjectKey{Name: name}, node)
}

// hasAddresses waits until a Machine reports exactly these addresses.
func (l lifecycle) hasAddresses(name string, addresses ...string) {
	l.t.Helper()
	l.Eventually(func() (reported []string) {
		for _, each := range l.machine(name).Status.Addresses {
			reported = append(reported, each.Address)
		}

		return reported
	}).Should(Equal(addresses))
}

func (l lifecycle) editSim(name string, change func(*infrav1.SimMachineSpec)) {
	object := &infrav1.SimMachine{}
	l.Patch(object, name, func() { change(&object.Spec) })
}
