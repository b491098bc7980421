// SPDX-License-Identifier: Apache-2.0

package scenario_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// The infrastructure contract is checked from the point of view of Cluster API's core manager.
func TestSimProviderFollowsTheInfrastructureContract(t *testing.T) {
	s := suite.New(t)
	t.Parallel()

	s.Create(builder.Cluster(scenario.Cluster).Light())

	object := &infrav1.SimCluster{}
	// The Cluster gets the SimCluster's readiness, failure domains and endpoint.
	s.Patch(object, scenario.Cluster, func() {
		object.Spec.FailureDomains = []clusterv1.FailureDomain{{Name: "rack-1", ControlPlane: new(true)}, {Name: "rack-2", ControlPlane: new(false)}}
	})

	cluster := &clusterv1.Cluster{}
	s.Eventually(func(g Gomega) {
		g.Expect(s.Client.Get(s.Ctx, s.Key(scenario.Cluster), cluster)).To(Succeed())
		g.Expect(ptr.Deref(cluster.Status.Initialization.InfrastructureProvisioned, false)).To(BeTrue(), scenario.Describe(cluster))
		g.Expect(cluster.Status.FailureDomains).To(HaveLen(2))
		g.Expect(conditions.IsTrue(cluster, clusterv1.ClusterInfrastructureReadyCondition)).To(BeTrue(), scenario.Describe(cluster))
	}).Should(Succeed())
	s.Expect(s.Client.Get(s.Ctx, s.Key(scenario.Cluster), object)).To(Succeed())
	s.Expect(cluster.Spec.ControlPlaneEndpoint).To(Equal(clusterv1.APIEndpoint{
		Host: object.Spec.ControlPlaneEndpoint.Host, Port: object.Spec.ControlPlaneEndpoint.Port,
	}))
	s.Expect(object.Spec.ControlPlaneEndpoint).To(Equal(infrav1.APIEndpoint{Host: object.Spec.ControlPlaneEndpoint.Host, Port: 6443}))

	// The endpoint is immutable.
	before := object.DeepCopy()
	object.Spec.ControlPlaneEndpoint.Port = 7443
	s.Expect(s.Client.Patch(s.Ctx, object, client.MergeFrom(before))).To(MatchError(ContainSubstring("the endpoint of a cluster cannot be changed")))

	// The Machine gets the SimMachine's provider ID, addresses, failure domain and readiness.
	s.Create(builder.ControlPlaneMachine(scenario.Cluster, "cp1"))

	machine := &clusterv1.Machine{}
	s.Patch(machine, "cp1", func() { machine.Spec.FailureDomain = "rack-1" })

	running := s.Ready("cp1", infrav1.RunningReason)
	s.Expect(running.Finalizers).To(ConsistOf(infrav1.MachineFinalizer))
	s.Expect(running.Spec.ProviderID).To(HavePrefix("sim:///" + s.Namespace + "/cp1/"))
	s.Eventually(func(g Gomega) {
		g.Expect(s.Client.Get(s.Ctx, s.Key("cp1"), machine)).To(Succeed())
		g.Expect(machine.Spec.ProviderID).To(Equal(running.Spec.ProviderID))
		g.Expect(machine.Status.Addresses).To(Equal(clusterv1.MachineAddresses(running.Status.Addresses)))
		g.Expect(machine.Status.FailureDomain).To(Equal("rack-1"))
		g.Expect(conditions.IsTrue(machine, clusterv1.MachineInfrastructureReadyCondition)).To(BeTrue(), scenario.Describe(machine))
	}).Should(Succeed())
	s.Expect(running.Status.Addresses).To(ConsistOf(
		HaveField("Type", clusterv1.MachineInternalIP), clusterv1.MachineAddress{Type: clusterv1.MachineHostName, Address: "cp1"}))

	s.DeleteCluster()
}

func TestPausedSimMachineReportsPausedAndDefersSpecChanges(t *testing.T) {
	s := suite.New(t)
	t.Parallel()

	s.Create(builder.Cluster(scenario.Cluster).Light(), builder.ControlPlaneMachine(scenario.Cluster, "cp1"))
	s.Ready("cp1", infrav1.RunningReason)

	object := &infrav1.SimMachine{}
	s.Patch(object, "cp1", func() {
		object.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
		object.Spec.Power = infrav1.PowerOff
	})
	s.AwaitCondition(&infrav1.SimMachine{}, "cp1", clusterv1.PausedCondition, metav1.ConditionTrue)

	node := s.Node("cp1")
	// The paused SimMachine must stay on. Five seconds cover several reconciles, which run every two seconds and on each change.
	s.Consistently(node.On, "5s").Should(BeTrue())

	s.Patch(object, "cp1", func() { delete(object.Annotations, clusterv1.PausedAnnotation) })
	s.Ready("cp1", infrav1.PoweredOffReason)
	s.Expect(node.On()).To(BeFalse())
}

func TestSimProviderIgnoresAnExternallyManagedSimCluster(t *testing.T) {
	s := suite.New(t)
	t.Parallel()

	objects := builder.These(builder.Cluster(scenario.Cluster).Objects())
	objects[0].SetAnnotations(map[string]string{clusterv1.ManagedByAnnotation: "somebody"})
	s.Create(objects)

	object := &infrav1.SimCluster{}
	s.Eventually(func(g Gomega) {
		g.Expect(s.Client.Get(s.Ctx, s.Key(scenario.Cluster), object)).To(Succeed())
		g.Expect(object.OwnerReferences).NotTo(BeEmpty(), "Cluster API has not taken it over")
	}).Should(Succeed())

	// Create a second cluster and wait until it is provisioned. By then, the provider has also seen the externally managed
	// SimCluster.
	other := suite.New(t)
	other.Create(builder.Cluster(scenario.Cluster).Light())
	awaitServing(other, scenario.Cluster)
	s.Expect(s.Client.Get(s.Ctx, s.Key(scenario.Cluster), object)).To(Succeed())
	s.Expect(object.Finalizers).To(BeEmpty())
	s.Expect(object.Status.Conditions).To(BeEmpty())
	s.Expect(object.Spec.ControlPlaneEndpoint).To(BeZero())
}

// A bare-metal machine boots from a medium, gets its config through the Talos API, installs the configured image, and reboots.
func TestMetalMachineInstallsFromMaintenanceMode(t *testing.T) {
	s := suite.New(t)
	t.Parallel()

	s.Create(builder.Cluster(scenario.Cluster).Light(), builder.ControlPlaneMachine(scenario.Cluster, "cp1").Sim(infrav1.SimMachineSpec{FirstBoot: infrav1.FirstBootMaintenance, Disk: infrav1.DiskBlank}))
	s.Ready("cp1", infrav1.RunningReason)

	node := s.Node("cp1")
	s.Eventually(func() bool { on, _ := node.Maintenance(); return on || node.Boots() < 2 }).Should(BeFalse())
	s.ExactConfigs(s.Machines(1))
	s.Expect(node.CallCount("ApplyConfiguration")).To(Equal(1))
}

// The Machine reports that the node rejected its config, but not the node's message, which may quote the config.
func TestRejectedConfigIsReportedOnTheMachine(t *testing.T) {
	s := suite.New(t)
	t.Parallel()

	given := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "given"}, StringData: map[string]string{"value": "kind: NotTalos"}}
	s.Create(builder.These{given}, builder.Cluster(scenario.Cluster).Light(), builder.Machine(scenario.Cluster, "given").Data("given"))

	object := s.Ready("given", infrav1.ConfigRefusedReason)
	s.Expect(conditions.Get(object, infrav1.ReadyCondition).Message).To(Equal("the node stays in maintenance mode: it refuses the machine config in Secret given"))
}

func TestSimTemplatesAreImmutableExceptInTopologyDryRuns(t *testing.T) {
	s := suite.New(t)
	t.Parallel()

	s.Create(builder.These{builder.Sim{}.Template("workers")})

	object := &infrav1.SimMachineTemplate{}
	change := func(annotations map[string]string, options ...client.PatchOption) error {
		if err := s.Client.Get(s.Ctx, s.Key("workers"), object); err != nil {
			return err
		}

		before := object.DeepCopy()
		object.Annotations = annotations
		object.Spec.Template.Spec.Platform = infrav1.PlatformMetal

		return s.Client.Patch(s.Ctx, object, client.MergeFrom(before), options...)
	}

	asking := map[string]string{clusterv1.TopologyDryRunAnnotation: ""}

	// Retry, because a new admission policy takes a moment to become effective.
	s.Eventually(func() error { return change(nil, client.DryRunAll) }).Should(MatchError(ContainSubstring("templates are immutable")))
	s.Expect(apierrors.IsInvalid(change(nil))).To(BeTrue())
	s.Expect(apierrors.IsInvalid(change(asking))).To(BeTrue(), "the annotation alone is no dry run")
	s.Expect(change(asking, client.DryRunAll)).To(Succeed())
}

func TestRestartingTheSimProviderKeepsItsMachinesRunning(t *testing.T) {
	s := suite.New(t)

	s.Create(builder.Cluster(scenario.Cluster).Light(), builder.ControlPlaneMachine(scenario.Cluster, "cp1"))
	before := s.Ready("cp1", infrav1.RunningReason)
	s.Step("bootstrap", func() {
		s.Bootstrap(s.Machines(1))
		s.Voters(s.Machines(1), 1)
	})

	node := s.Node("cp1")
	boot := node.BootID()

	s.Step("restart the provider", func() {
		s.Expect(s.RestartInfrastructure(s.Ctx)).To(Succeed())

		// The restarted provider still applies changes.
		object := &infrav1.SimMachine{}
		s.Patch(object, "cp1", func() { object.Spec.Faults.LeaveFails = "no" })
		s.Eventually(func() string { return node.Faults().LeaveFails }).Should(Equal("no"))

		after := s.Ready("cp1", infrav1.RunningReason)
		s.Expect(after.Spec.ProviderID).To(Equal(before.Spec.ProviderID))
		s.Expect(after.Status.Addresses).To(Equal(before.Status.Addresses))
		s.Expect(s.Node("cp1")).To(BeIdenticalTo(node))
		s.Expect(node.BootID()).To(Equal(boot))
		s.Voters(s.Machines(1), 1)
	})
	s.Expect(s.Watch.Most()).To(BeZero(), "no node was disturbed")
	s.DeleteCluster()
}

// If the platform loses a simulated machine, the provider does not recreate it, because controllers that rely on its
// etcd member or volumes must learn of the loss.
func TestLostMachineIsReportedAndNotRecreated(t *testing.T) {
	s := suite.New(t)
	t.Parallel()

	s.Create(builder.Cluster(scenario.Cluster).Light(), builder.ControlPlaneMachine(scenario.Cluster, "cp1"))

	before := s.Ready("cp1", infrav1.RunningReason)
	old := s.Node("cp1")

	cluster := scenario.Get(s, scenario.Cluster, &infrav1.SimCluster{})

	// Simulate the platform losing the whole cluster.
	s.Expect(s.Farm.CloseCluster(s.Key(scenario.Cluster))).To(Succeed())

	lost := s.Ready("cp1", infrav1.MachineLostReason)
	s.Expect(lost.Spec.ProviderID).To(Equal(before.Spec.ProviderID))
	s.Expect(old.On()).To(BeFalse())

	// A new Machine with the same name is a different machine that has never run.
	s.Delete(&clusterv1.Machine{}, "cp1")
	s.Gone(&infrav1.SimMachine{}, "cp1")
	s.Create(builder.ControlPlaneMachine(scenario.Cluster, "cp1"))

	after := s.Ready("cp1", infrav1.RunningReason)
	s.Expect(after.Spec.ProviderID).NotTo(Equal(before.Spec.ProviderID))

	// Trigger a reconcile of the SimCluster, which must restore the control-plane endpoint at the same address.
	s.Patch(cluster, scenario.Cluster, func() { cluster.Labels = map[string]string{"reconcile": "again"} })
	s.Expect(awaitServing(s, scenario.Cluster).Spec.ControlPlaneEndpoint).To(Equal(cluster.Spec.ControlPlaneEndpoint))

	s.Bootstrap(s.Machines(1))
	s.DeleteCluster()
}

func TestSimClustersAndSimMachinesCanBeDeletedFromAnyState(t *testing.T) {
	s := suite.New(t)
	t.Parallel()

	// Delete a SimCluster that no Cluster owns.
	s.Create(builder.These{builder.Sim{}.Cluster("alone")})
	s.Delete(&infrav1.SimCluster{}, "alone")

	// Delete the objects after their Cluster is gone, as after a forced removal of its finalizer.
	s.Create(builder.Cluster(scenario.Cluster).Light(), builder.ControlPlaneMachine(scenario.Cluster, "cp1"))
	s.Ready("cp1", infrav1.RunningReason)

	object := scenario.Get(s, scenario.Cluster, &infrav1.SimCluster{})

	node := s.Node("cp1")
	endpoint := object.Spec.ControlPlaneEndpoint

	// Add a pre-terminate hook that blocks the Machine's deletion. That also keeps the SimCluster, which Cluster API
	// deletes only after the last Machine.
	machine := &clusterv1.Machine{}
	s.Patch(machine, "cp1", func() {
		metav1.SetMetaDataAnnotation(&machine.ObjectMeta, clusterv1.PreTerminateDeleteHookAnnotationPrefix+"/test", "kept")
	})

	cluster := scenario.Get(s, scenario.Cluster, &clusterv1.Cluster{})
	s.Expect(s.Client.Delete(s.Ctx, cluster, client.PropagationPolicy("Orphan"))).To(Succeed())
	forceOut(s, cluster)

	s.Expect(s.Client.Get(s.Ctx, s.Key(scenario.Cluster), object)).To(Succeed(), "it is still there")

	// Force the Machine's deletion first, because a remaining machine may block the deletion of the SimCluster.
	s.Expect(client.IgnoreNotFound(s.Client.Delete(s.Ctx, machine))).To(Succeed())
	forceOut(s, machine)

	simulated := &infrav1.SimMachine{}
	simulated.Namespace = s.Namespace
	simulated.Name = "cp1"
	s.Expect(client.IgnoreNotFound(s.Client.Delete(s.Ctx, simulated))).To(Succeed())
	s.Gone(simulated, "cp1")
	s.Expect(node.On()).To(BeFalse())

	s.Expect(client.IgnoreNotFound(s.Client.Delete(s.Ctx, object))).To(Succeed())
	s.Gone(&infrav1.SimCluster{}, scenario.Cluster)

	// Check that the deleted cluster's load balancer is gone: a new cluster must be able to use the same endpoint address.
	s.Create(builder.Cluster("next").On(builder.Sim{Fidelity: infrav1.FidelityLight, Endpoint: endpoint}))
	awaitServing(s, "next")
}

// awaitServing waits until a SimCluster is ready, and returns it.
func awaitServing(s *scenario.Scenario, name string) *infrav1.SimCluster {
	object := &infrav1.SimCluster{}
	s.AwaitCondition(object, name, infrav1.ReadyCondition, metav1.ConditionTrue)

	return object
}

// forceOut removes the finalizers of an object that is being deleted, until it is gone.
func forceOut(s *scenario.Scenario, object client.Object) {
	withoutFinalizers := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))
	s.Eventually(func() error { return s.Client.Patch(s.Ctx, object, withoutFinalizers) }).Should(Satisfy(apierrors.IsNotFound))
}
