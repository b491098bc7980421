// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

const kubernetes136, kubernetes137 = "v1.36.3", "v1.37.0"

// hopTimeout is longer than the suite's timeout, because a Kubernetes hop takes up to 17 operations in sequence.
const hopTimeout = 10 * time.Minute

// hopOf returns the version that a call gives a node, or the empty string. Only Talos 1.12 gets the legacy upgrade
// call, which reboots.
func hopOf(request any) string {
	switch request := request.(type) {
	case *machineapi.UpgradeRequest:
		return request.GetImage()[strings.LastIndex(request.GetImage(), ":")+1:]
	case *machineapi.RebootRequest:
		return talos114
	case *machineapi.ApplyConfigurationRequest:
		for _, version := range []string{kubernetes137, kubernetes136} {
			if bytes.Contains(request.GetData(), []byte(":"+version)) {
				return version
			}
		}
	}

	return ""
}

// recordHops returns a function that lists the versions that nodes have been given, in order and without repetitions.
func (c *cluster) recordHops() func() []string {
	var (
		mu   sync.Mutex
		hops []string
	)

	for _, name := range c.all() {
		c.Node(name).OnCall(func(_ context.Context, _ string, request any) {
			mu.Lock()
			defer mu.Unlock()

			if hop := hopOf(request); hop != "" {
				hops = slices.Compact(append(hops, hop))
			}
		})
	}

	return func() []string {
		mu.Lock()
		defer mu.Unlock()

		return slices.Clone(hops)
	}
}

// afterHop waits for a state that the cluster reaches only once its current hop has finished.
func (c *cluster) afterHop(assert func(Gomega)) {
	c.t.Helper()
	c.Eventually(assert).WithTimeout(hopTimeout).Should(Succeed(), func() string { return c.run("plan") })
}

// awaitExtension registers the runtime extension and waits until Cluster API has discovered its handlers.
func (c *cluster) awaitExtension() {
	c.registerExtension()

	config := manifests(c, "config/extension/extensionconfig.yaml")[0]

	c.eventually(func(g Gomega) {
		g.Expect(c.Client.Get(c.Ctx, client.ObjectKeyFromObject(config), config)).To(Succeed())

		handlers, _, _ := unstructured.NestedSlice(config.Object, "status", "handlers")
		g.Expect(handlers).NotTo(BeEmpty())
	})
}

// newPathCluster creates a control plane, the worker w1, and the MachineDeployment pool with one Machine and no surge.
// The manifests of a Kubernetes upgrade need full fidelity.
func newPathCluster(t *testing.T, controlPlanes int) *cluster {
	t.Helper()

	created := suite.New(t)
	s := create(created, shape{controlPlanes: controlPlanes, workers: 1, talos: talos112, full: true})
	sim := builder.Sim{Fidelity: infrav1.FidelityFull, MachineSpec: infrav1.SimMachineSpec{Image: "ghcr.io/siderolabs/installer:" + talos112}}

	created.Create(builder.Workers(scenario.Cluster, "pool", 1).On(sim).With(func(d *clusterv1.MachineDeployment) {
		strategy := &d.Spec.Rollout.Strategy
		strategy.Type = clusterv1.RollingUpdateMachineDeploymentStrategyType
		strategy.RollingUpdate.MaxSurge = new(intstr.FromInt32(0))
		strategy.RollingUpdate.MaxUnavailable = new(intstr.FromInt32(1))
		d.Spec.Template.Spec.Version = kubernetesVersion
	}))

	s.workers++

	return await(t, created, s)
}

func (c *cluster) editAllVersions() {
	tcp := &controlplanev1.TalosControlPlane{}
	standalone := &clusterv1.Machine{}
	pool := &clusterv1.MachineDeployment{}

	c.Patch(tcp, "cp", func() {
		tcp.Spec.Version = kubernetes137
		tcp.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
		tcp.Spec.NodeOperations.UpgradePath.Mode = controlplanev1.StepwiseUpgradePath
	})
	c.setVersion(talos114)
	c.Patch(standalone, "w1", func() { standalone.Spec.Version = kubernetes137 })
	c.Patch(pool, "pool", func() { pool.Spec.Template.Spec.Version = kubernetes137 })
}

// One edit raises Talos and Kubernetes by two minor versions each. followPath makes that edit, restarts the manager on
// the way, and checks that the upgrade completes. The cluster has one control-plane node, so its reboots need
// allowDowntime.
func TestUpgradePathCrossesTwoMinorVersionsOfTalosAndKubernetes(t *testing.T) {
	c := newPathCluster(t, 1)
	c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.AllowDowntime = new(true) })
	c.followPath()
}

// followPath upgrades Talos and Kubernetes by two minor versions on a cluster with three control-plane nodes. The
// scenario's invariants check quorum throughout, and c.intact checks the volumes on the workers and the control plane.
func TestQuorumAndLonghornVolumesSurviveAnUpgradePath(t *testing.T) {
	tier.OnlyLong(t) // CI has the path above, and TestTalosUpgradeKeepsVolumesReadable.

	c := newPathCluster(t, 3)
	sim := c.installLonghorn()

	c.addVolume(sim, "on-workers", "w1", c.workers...)
	c.addVolume(sim, "on-control-planes", "", c.controlPlanes...)
	c.followPath()
	c.intact(sim)
}

// hop113 is the built-in release of Talos 1.13.
const hop113 = "v1.13.14"

// followPath upgrades Talos and Kubernetes by two minor versions with one edit, and restarts the manager on the way.
func (c *cluster) followPath() {
	hops := c.recordHops()
	pooled := c.workers[slices.IndexFunc(c.workers, func(name string) bool { return name != "w1" })]

	c.awaitExtension()

	c.Step("one edit shows the whole path", func() {
		c.editAllVersions()
		c.eventually(func(g Gomega) {
			g.Expect(c.run("plan")).To(ContainSubstring("Upgrade path: Talos v1.13.14 -> Talos v1.14.1 -> Kubernetes v1.36.3 -> Kubernetes v1.37.0\n"))
			g.Expect(conditions.GetReason(c.machine(c.controlPlanes[0]), clusterv1.MachineUpToDateCondition)).
				To(Equal(controlplanev1.MachineWaitingForUpgradePathReason))
		})
		c.Expect(c.run("images")).To(And(MatchRegexp(`kube-apiserver:v1.36.3\n`), MatchRegexp(`kubelet:v1.37.0\n`)))
	})

	for _, version := range []string{hop113, talos114, kubernetes136} {
		c.Step("reach the hop to "+version, func() {
			c.afterHop(func(g Gomega) { g.Expect(hops()).To(ContainElement(version)) })
		})
	}

	c.Step("restart the manager during a Kubernetes hop", func() {
		c.Restart(installation.ControlPlane)
		c.registerExtension()
		c.afterHop(func(g Gomega) { g.Expect(hops()).To(ContainElement(kubernetes137)) })
		c.Expect(metav1.HasAnnotation(c.machine(pooled).ObjectMeta, clusterv1.UpdateInProgressAnnotation)).To(BeTrue(), "the update ended early")
	})
	c.Step("arrive with the same Machines", func() {
		c.afterHop(func(g Gomega) { g.Expect(c.runKubernetes(kubernetes137, c.all()...)).To(BeTrue()) })
		c.upgraded(talos114, c.all()...)
		c.Settled(len(c.controlPlanes))
		c.Machines(len(c.all()))

		c.Expect(hops()).To(Equal([]string{hop113, talos114, kubernetes136, kubernetes137}))
		c.Expect(c.plan().Path).To(BeZero())

		for _, name := range c.controlPlanes {
			c.Expect(c.machine(name).Annotations).NotTo(HaveKey(controlplanev1.KubernetesHopAnnotation))
		}
	})
}
