// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/healthchecks"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

var leapDay = []controlplanev1.MaintenanceWindow{{Name: "leap-day", Cron: "0 4 29 2 *", DurationMinutes: 1}}

// Two clusters of the shipped class, one for each rollout strategy, are changed only through the objects that a team
// keeps in Git. Changes must wait for the maintenance window, and pending or failed ones must be visible in the status.
// Each step has its own assertions.
func TestFleetFromAClassKeepsItsWindowAndShowsItsRollouts(t *testing.T) {
	for _, strategy := range []controlplanev1.RolloutStrategyType{controlplanev1.InPlaceRollout, controlplanev1.RollingUpdateRollout} {
		t.Run(string(strategy), func(t *testing.T) {
			t.Parallel()

			c := clusterOfTheClass(t, strategy)
			inPlace := strategy == controlplanev1.InPlaceRollout

			c.Step("a new password waits for the window", c.showsAPendingPassword)
			c.Step("a Talos upgrade waits for the window", c.showsAPendingTalosUpgrade)

			if inPlace {
				c.Step("a reverted machine template leaves nothing outdated", c.revertsTheMachineTemplate)
			}

			c.Step("a Kubernetes upgrade waits, and workers are replaced and added", c.holdsOnlyTheUpgrade)
			c.Step("the window opens", func() { c.upgradesInTheWindow(inPlace) })
			c.Step("a patch fails", c.showsAFailedPatch)
		})
	}
}

func clusterOfTheClass(t *testing.T, strategy controlplanev1.RolloutStrategyType) *cluster {
	t.Helper()

	created := suite.New(t)

	for _, object := range manifests(created, "templates/sim/clusterclass-ichor.yaml") {
		switch object.GetKind() {
		case "SimClusterTemplate":
			created.Expect(unstructured.SetNestedField(object.Object, "Full", "spec", "template", "spec", "fidelity")).To(Succeed())
		case "ClusterClass":
			created.Expect(unstructured.SetNestedField(object.Object, "cp", "spec", "controlPlane", "naming", "template")).To(Succeed())
		}

		created.Create(builder.These{object})
	}

	workers := clusterv1.MachineDeploymentTopology{Class: "worker", Name: "workers", Replicas: new(int32(1))}
	workers.Rollout.Strategy.Type = clusterv1.RollingUpdateMachineDeploymentStrategyType
	workers.Rollout.Strategy.RollingUpdate.MaxSurge = new(intstr.FromInt32(0))
	workers.Rollout.Strategy.RollingUpdate.MaxUnavailable = new(intstr.FromInt32(1))
	workers.Deletion.NodeDrainTimeoutSeconds = new(int32(10))
	workers.HealthCheck.Checks.UnhealthyNodeConditions = []clusterv1.UnhealthyNodeCondition{
		{Type: corev1.NodeReady, Status: corev1.ConditionUnknown, TimeoutSeconds: new(int32(10))},
	}

	password := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "registry"}, StringData: map[string]string{"password": "first-password"}}

	created.Create(builder.These{password}, builder.Cluster(scenario.Cluster).Topology(clusterv1.Topology{
		ClassRef: clusterv1.ClusterClassRef{Name: "ichor"}, Version: kubernetesVersion, ControlPlane: clusterv1.ControlPlaneTopology{Replicas: new(int32(1))},
		Workers: clusterv1.WorkersTopology{MachineDeployments: []clusterv1.MachineDeploymentTopology{workers}},
		Variables: []clusterv1.ClusterVariable{
			variable(created, "windows", leapDay), variable(created, "rolloutStrategy", strategy), variable(created, "talosVersion", builder.TalosVersion),
		},
	}).Config(func(spec *bootstrapv1.TalosClusterConfigSpec) {
		created.Expect(json.Unmarshal([]byte(`{"registries": [{"host": "registry.example.com", "username": "puller", "authSecretRef": {"name": "registry"}}]}`), spec)).To(Succeed())
	}))

	c := await(t, created, shape{controlPlanes: 1, workers: 1})
	c.registerExtension()
	c.gitOpsReports(healthy)

	return c
}

func variable(g Gomega, name string, value any) clusterv1.ClusterVariable {
	raw, err := json.Marshal(value)
	g.Expect(err).NotTo(HaveOccurred())

	return clusterv1.ClusterVariable{Name: name, Value: apiextensionsv1.JSON{Raw: raw}}
}

// toolStates is the state of an object in Argo CD and in Flux.
type toolStates struct{ Argo, Flux string }

var healthy, progressing, degraded = toolStates{"Healthy", "Current"}, toolStates{"Progressing", "InProgress"}, toolStates{"Degraded", "Failed"}

// gitOpsReports waits until the Cluster has a state, and the TalosControlPlane, which reports it without a class, has the same.
func (c *cluster) gitOpsReports(want toolStates) {
	c.t.Helper()

	flux := healthchecks.FluxExpressions(c.t)
	objects := map[string]schema.GroupVersionKind{
		scenario.Cluster: clusterv1.GroupVersion.WithKind("Cluster"), "cp": controlplanev1.GroupVersion.WithKind("TalosControlPlane"),
	}

	c.eventually(func(g Gomega) {
		for name, kind := range objects {
			object := &unstructured.Unstructured{}
			object.SetGroupVersionKind(kind)

			g.Expect(c.Client.Get(c.Ctx, c.Key(name), object)).To(Succeed())
			g.Expect(toolStates{healthchecks.ArgoHealth(c.t, object), flux[kind.Kind].Status(c.t, object)}).To(Equal(want), "%s: %v", kind.Kind, object.Object["status"])
		}
	})
}

// clusterShows waits for a message in RollingOut, and in Available, which clusterctl describe prints.
func (c *cluster) clusterShows(words ...string) {
	c.t.Helper()

	for _, condition := range []string{clusterv1.ClusterRollingOutCondition, clusterv1.ClusterAvailableCondition} {
		c.AwaitCondition(&clusterv1.Cluster{}, scenario.Cluster, condition, metav1.ConditionTrue, words...)
	}
}

func (c *cluster) setTopology(change func(*clusterv1.Topology)) {
	object := &clusterv1.Cluster{}
	c.Patch(object, scenario.Cluster, func() { change(&object.Spec.Topology) })
}

func (c *cluster) showsAPendingPassword() {
	set := func(password string) {
		secret := &corev1.Secret{}
		c.Patch(secret, "registry", func() { secret.Data["password"] = []byte(password) })
	}

	set("second-password")
	c.clusterShows("Not all nodes are up to date", "maintenance window leap-day opens at")
	c.gitOpsReports(progressing)

	set("first-password")
	c.gitOpsReports(healthy)
}

func (c *cluster) showsAPendingTalosUpgrade() {
	const newer = "v1.14.7"

	c.setVersion(newer)
	c.clusterShows(newer, "maintenance window leap-day opens at")
	c.gitOpsReports(progressing)

	c.setVersion(builder.TalosVersion)
	c.gitOpsReports(healthy)
}

// The topology controller gives each copy of a template a new name, and deletes the previous one.
func (c *cluster) revertsTheMachineTemplate() {
	use := func(template string) {
		class := &clusterv1.ClusterClass{}
		c.Patch(class, "ichor", func() { class.Spec.ControlPlane.MachineInfrastructure.TemplateRef.Name = template })
	}

	first := c.ControlPlane().Spec.MachineTemplate.Spec.InfrastructureRef.Name
	big := &infrav1.SimMachineTemplate{ObjectMeta: metav1.ObjectMeta{Name: "big"}, Spec: scenario.Get(c, "ichor", &infrav1.SimMachineTemplate{}).Spec}
	big.Spec.Template.Spec.Hypervisor = "big"
	c.Create(builder.These{big})

	use("big")
	c.Plans(controlplanev1.PlanInPlaceImpossibleReason)
	c.gitOpsReports(degraded)

	use("ichor")
	c.gitOpsReports(healthy)
	c.Expect(c.ControlPlane().Spec.MachineTemplate.Spec.InfrastructureRef.Name).NotTo(Equal(first))
}

// available waits until there are only available Machines, with a number of workers, and notes their names.
func (c *cluster) available(workers int, version string, gone ...string) {
	c.t.Helper()
	c.eventually(func(g Gomega) {
		c.controlPlanes = nil
		c.workers = nil

		for _, m := range scenario.List(c, &clusterv1.MachineList{}).Items {
			g.Expect(gone).NotTo(ContainElement(m.Name))
			g.Expect(conditions.IsTrue(&m, clusterv1.MachineAvailableCondition)).To(BeTrue(), scenario.Describe(&m))

			if util.IsControlPlaneMachine(&m) {
				c.controlPlanes = append(c.controlPlanes, m.Name)
			} else {
				c.workers = append(c.workers, m.Name)
				g.Expect(m.Spec.Version).To(Equal(version), m.Name)
			}
		}

		g.Expect(c.controlPlanes).To(HaveLen(1))
		g.Expect(c.workers).To(HaveLen(workers))
	})
}

func (c *cluster) holdsOnlyTheUpgrade() {
	controlPlane := c.controlPlanes
	failed := c.workers[0]

	c.setTopology(func(topology *clusterv1.Topology) { topology.Version = nextKubernetes })
	c.Plans(controlplanev1.OutsideWindowReason, "leap-day")
	c.gitOpsReports(progressing)

	c.Power(failed, infrav1.PowerOff)
	c.available(1, kubernetesVersion, failed)

	c.setTopology(func(topology *clusterv1.Topology) { topology.Workers.MachineDeployments[0].Replicas = new(int32(2)) })
	c.available(2, kubernetesVersion)

	c.Expect(c.controlPlanes).To(Equal(controlPlane))
	c.Expect(c.runKubernetes(kubernetesVersion, c.all()...)).To(BeTrue())
	c.Expect(c.changes()).To(BeEmpty())
}

func (c *cluster) upgradesInTheWindow(inPlace bool) {
	controlPlane := c.controlPlanes
	workers := c.workers

	// In one cluster, the workers' own window stays closed for longer.
	if inPlace {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
			selector := &metav1.LabelSelector{MatchLabels: map[string]string{clusterv1.ClusterTopologyMachineDeploymentNameLabel: "workers"}}
			spec.Pools = []controlplanev1.NodeOperationsPool{{Name: "late", MachineSelector: selector, Windows: leapDay}}
		})
	}

	opens := time.Now().UTC().Add(70 * time.Second)
	soon := []controlplanev1.MaintenanceWindow{{Name: "soon", Cron: fmt.Sprintf("%d %d * * *", opens.Minute(), opens.Hour()), DurationMinutes: 240}}

	c.setTopology(func(topology *clusterv1.Topology) {
		i := slices.IndexFunc(topology.Variables, func(v clusterv1.ClusterVariable) bool { return v.Name == "windows" })
		topology.Variables[i] = variable(c, "windows", soon)
	})
	c.Plans(controlplanev1.OutsideWindowReason, "soon opens at")
	c.eventually(func(g Gomega) { g.Expect(c.ControlPlane().Status.Version).To(Equal(nextKubernetes)) })
	c.available(2, nextKubernetes)

	if inPlace {
		c.Plans(controlplanev1.OutsideWindowReason, "leap-day")

		for _, name := range workers {
			c.Expect(c.machine(name).Status.NodeInfo.KubeletVersion).To(Equal(kubernetesVersion), "a waiting worker is available, and unchanged")
		}

		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Pools = nil })
	}

	c.eventually(func(g Gomega) { g.Expect(c.runKubernetes(nextKubernetes, c.all()...)).To(BeTrue()) })
	c.gitOpsReports(healthy)
	c.Expect(c.workers).To(Equal(workers))
	c.Expect(slices.Equal(c.controlPlanes, controlPlane)).To(Equal(inPlace), "the control plane has kept its Machine")

	for _, set := range scenario.List(c, &clusterv1.MachineSetList{}).Items {
		c.Expect(set.Annotations).NotTo(HaveKey(clusterv1.MachineSetSkipPreflightChecksAnnotation))
	}
}

func (c *cluster) showsAFailedPatch() {
	c.createFromFile("kubelet-eviction")
	c.gitOpsReports(degraded)
	c.AwaitCondition(&clusterv1.Cluster{}, scenario.Cluster, clusterv1.ClusterRollingOutCondition, metav1.ConditionTrue, "Not all nodes are up to date", "failed")

	c.Delete(&bootstrapv1.TalosConfigPatch{}, "kubelet-eviction")
	c.gitOpsReports(healthy)
}

// Without a class, one commit raises both Kubernetes versions, so Cluster API begins the workers' rollout while the
// control plane waits for its window. The worker must stay available, and the plan must advise setting its version
// back. After that, the MachineDeployment can scale, and no Machine has been replaced or upgraded.
func TestWorkerThatIsAheadOfAWaitingControlPlaneStaysAvailableAndThePlanHasARemedy(t *testing.T) {
	c := parallel(t, shape{})
	deployment := &clusterv1.MachineDeployment{}
	sim := builder.Sim{MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + talos113}}

	c.registerExtension()
	c.Create(builder.Workers(scenario.Cluster, "workers", 1).On(sim).With(func(md *clusterv1.MachineDeployment) {
		md.Spec.Template.Spec.Version = kubernetesVersion
		md.Spec.Rollout.Strategy.Type = clusterv1.RollingUpdateMachineDeploymentStrategyType
		md.Spec.Rollout.Strategy.RollingUpdate.MaxSurge = new(intstr.FromInt32(0))
		md.Spec.Rollout.Strategy.RollingUpdate.MaxUnavailable = new(intstr.FromInt32(1))
	}))
	c.available(1, kubernetesVersion)

	first := c.all()
	tcp := &controlplanev1.TalosControlPlane{}

	c.Patch(tcp, "cp", func() {
		tcp.Spec.Version = nextKubernetes
		tcp.Spec.NodeOperations.Windows = leapDay
	})
	c.Patch(deployment, "workers", func() { deployment.Spec.Template.Spec.Version = nextKubernetes })
	c.Plans(controlplanev1.OutsideWindowReason, "Waiting to replace Machine "+c.controlPlanes[0])

	c.eventually(func(g Gomega) {
		worker := c.machine(c.workers[0])
		g.Expect(worker.Spec.Version).To(Equal(nextKubernetes))
		g.Expect(worker.Annotations).NotTo(HaveKey(clusterv1.UpdateInProgressAnnotation))
		g.Expect(c.plan().Warnings).To(ContainElement(MatchRegexp("MachineDeployment workers .* set its version to " + kubernetesVersion)))
	})
	c.available(1, nextKubernetes)

	c.Patch(deployment, "workers", func() {
		deployment.Spec.Template.Spec.Version = kubernetesVersion
		deployment.Spec.Replicas = new(int32(2))
	})
	c.available(2, kubernetesVersion)
	c.Expect(c.all()).To(ContainElements(first))
	c.Expect(c.runKubernetes(kubernetesVersion, c.all()...)).To(BeTrue())
}
