// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

func TestWorkersWithoutAVersionFollowTheControlPlane(t *testing.T) {
	c := parallel(t, shape{})
	deployment := &clusterv1.MachineDeployment{}
	tcp := &controlplanev1.TalosControlPlane{}
	sim := builder.Sim{MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + talos113}}

	c.registerExtension()
	c.Create(builder.Workers(scenario.Cluster, "workers", 1).On(sim).With(func(md *clusterv1.MachineDeployment) {
		md.Spec.Template.Spec.Version = kubernetesVersion
		md.Spec.Rollout.Strategy.Type = clusterv1.RollingUpdateMachineDeploymentStrategyType
		md.Spec.Rollout.Strategy.RollingUpdate.MaxSurge = new(intstr.FromInt32(0))
		md.Spec.Rollout.Strategy.RollingUpdate.MaxUnavailable = new(intstr.FromInt32(1))
	}))
	c.available(1, kubernetesVersion)

	first := c.workers[0]

	c.Step("the runtime extension removes the version in place", func() {
		c.Patch(deployment, "workers", func() { deployment.Spec.Template.Spec.Version = "" })
		c.eventually(func(g Gomega) {
			owner := scenario.Get(c, metav1.GetControllerOf(c.machine(first)).Name, &clusterv1.MachineSet{})
			g.Expect(owner.Spec.Template.Spec.Version).To(BeEmpty())
			g.Expect(c.machine(first).Annotations).NotTo(HaveKey(clusterv1.UpdateInProgressAnnotation))
			g.Expect(conditions.IsTrue(c.machine(first), clusterv1.MachineUpToDateCondition)).To(BeTrue())
		})
		c.upToDate()
		c.Expect(c.changes()).To(BeEmpty())
	})

	c.Step("while an upgrade waits, a new worker boots the version that the control plane runs", func() {
		c.Patch(tcp, "cp", func() {
			tcp.Spec.Version = nextKubernetes
			tcp.Spec.NodeOperations.Windows = leapDay
		})
		c.Plans(controlplanev1.OutsideWindowReason)
		c.Patch(deployment, "workers", func() { deployment.Spec.Replicas = new(int32(2)) })
		c.Eventually(c.workerKubelets).Should(And(HaveLen(2), HaveKey(first), HaveEach(kubernetesVersion)))
	})

	c.Step("the kubelets are upgraded in place after the control plane", func() {
		before := c.workerKubelets()

		c.Patch(tcp, "cp", func() { tcp.Spec.NodeOperations.Windows = nil })
		c.Eventually(c.workerKubelets).Should(And(HaveLen(2), HaveEach(nextKubernetes)))
		c.Settled(1)
		c.Eventually(func() *clusterv1.MachineDeployment { return scenario.Get(c, "workers", &clusterv1.MachineDeployment{}) }).
			Should(HaveField("Status.UpToDateReplicas", HaveValue(BeEquivalentTo(2))))

		for name := range before {
			c.Expect(c.Node(name).Boots()).To(Equal(1), name)
		}
	})
}

// workerKubelets returns the kubelet version of each Machine of a MachineDeployment that has a Node.
func (c *cluster) workerKubelets() map[string]string {
	versions := map[string]string{}

	for _, machine := range scenario.List(c, &clusterv1.MachineList{}).Items {
		if info := machine.Status.NodeInfo; info != nil && machine.Labels[clusterv1.MachineDeploymentNameLabel] != "" {
			versions[machine.Name] = info.KubeletVersion
		}
	}

	return versions
}
