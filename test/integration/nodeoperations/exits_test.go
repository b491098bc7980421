// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func TestGateThatAPatchHasClosedDoesNotBlockItsDeletion(t *testing.T) {
	c := parallel(t, shape{workers: 2})
	health := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "ceph"}}
	setHealth := func(state string) {
		health.Data = map[string]string{"state": state}
		c.Expect(c.kubernetes.Update(c.Ctx, health)).To(Succeed())
	}

	c.Expect(c.kubernetes.Create(c.Ctx, health)).To(Succeed())
	setHealth("healthy")
	c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
		spec.Gates = []controlplanev1.Gate{{
			Name: "ceph", Expression: `object.data.state == "healthy"`, Message: "Ceph is degraded",
			Object: controlplanev1.GateObject{APIVersion: "v1", Kind: "ConfigMap", Namespace: health.Namespace, Name: health.Name},
		}}
	})

	c.Step("the patch closes the gate on its second node", func() {
		c.addPod("osd", "w2")
		c.Node("w2").SetFaults(talossim.Faults{PodsLinger: true})
		c.Create(c.patch("env", "{kind: EnvironmentConfig, environmentConfig: {variables: {HARM: ceph}}}").Role(bootstrapv1.MachineRoleWorker))
		c.atStep("w2", nodeops.StepDrain)
		setHealth("degraded")
		c.Node("w2").SetFaults(talossim.Faults{})
		c.configured(ContainSubstring("HARM"), c.workers...)
		c.upToDate()
	})

	c.Step("only that node returns while the gate is closed", func() {
		c.Delete(&bootstrapv1.TalosConfigPatch{}, "env")
		c.eventually(func(g Gomega) { g.Expect(c.Node("w2").Boots()).To(Equal(3)) })
		c.reports(controlplanev1.GateClosedReason, "Machine w1", "Ceph is degraded")
		c.Steady()
		c.Expect(c.Node("w1").Boots()).To(Equal(2))
	})

	setHealth("healthy")
	c.configured(Not(ContainSubstring("HARM")), c.workers...)
}

func TestWorkerThatIsLostDuringAnUpgradePathCanBeReplaced(t *testing.T) {
	t.Parallel()

	created := suite.New(t)
	s := create(created, shape{})
	sim := builder.Sim{Fidelity: infrav1.FidelityInMemory, MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + talos113}}
	created.Create(builder.Workers(scenario.Cluster, "pool", 1).On(sim).With(func(d *clusterv1.MachineDeployment) { d.Spec.Template.Spec.Version = kubernetesVersion }))

	s.workers++
	c, tcp := await(t, created, s), &controlplanev1.TalosControlPlane{}
	lost := c.workers[0]

	c.Step("the plan names the exit", func() {
		c.Power(lost, "Off")
		c.setVersion(talos114)
		c.Patch(tcp, "cp", func() {
			tcp.Spec.Version, tcp.Spec.Rollout.Strategy.Type = kubernetes137, controlplanev1.InPlaceRollout
			tcp.Spec.NodeOperations.UpgradePath.Mode = controlplanev1.StepwiseUpgradePath
		})
		c.eventually(func(g Gomega) {
			g.Expect(c.run("plan")).To(MatchRegexp("To replace %s now, .* to %s,", lost, kubernetesVersion))
		})
	})

	c.Step("deleting the Machine is not enough", func() {
		c.edit(lost, func(meta *metav1.ObjectMeta) {
			metav1.SetMetaDataAnnotation(meta, clusterv1.ExcludeNodeDrainingAnnotation, "")
		})
		c.Delete(&clusterv1.Machine{}, lost)
		c.eventually(func(g Gomega) {
			sets := &clusterv1.MachineSetList{}
			g.Expect(c.Client.List(c.Ctx, sets, client.InNamespace(c.Namespace))).To(Succeed())
			g.Expect(conditions.GetMessage(&sets.Items[0], clusterv1.MachineSetScalingUpCondition)).To(ContainSubstring("ControlPlaneIsStable"))
		})
	})

	c.Patch(tcp, "cp", func() { tcp.Spec.Version = kubernetesVersion })
	c.Expect(c.Machines(2)).NotTo(ContainElement(HaveField("Name", lost)))
}
