// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func (c *cluster) requestCARotation() {
	tcp := &controlplanev1.TalosControlPlane{}
	c.Patch(tcp, "cp", func() { tcp.Spec.Rotate.TalosCA = "first" })
}

func (c *cluster) bundleSecret() *corev1.Secret {
	return scenario.Get(c, secrets.BundleName(scenario.Cluster), &corev1.Secret{})
}

func (c *cluster) caPhase() phases.Phase {
	rotation, err := secrets.RotationOf(c.bundleSecret())
	c.Expect(err).NotTo(HaveOccurred())

	return rotation.Phase
}

func (c *cluster) caRotated() bool {
	return c.bundleSecret().Annotations[controlplanev1.RotatedTalosCAAnnotation] == "first"
}

// caProgress changes with each phase, and whenever a node tries or stores a config.
func (c *cluster) caProgress() string {
	parts := []string{c.bundleSecret().ResourceVersion}
	for _, name := range c.all() {
		parts = append(parts, string(c.Node(name).ActiveConfig()), string(c.Node(name).Config()))
	}

	return nodeops.Digest(parts...)
}

// reachesAllNodes asserts that both Ichor's own client and the talosconfig Secret can open a new connection to every node.
func (c *cluster) reachesAllNodes(g Gomega) {
	pool := talos.NewPool(talos.Options{})
	defer pool.Close()

	object := c.object()
	g.Expect(c.Client.Get(c.Ctx, c.Key(scenario.Cluster), object)).To(Succeed())

	nodes, err := analysis.ConnectNodes(c.Ctx, c.Client, pool, object)
	g.Expect(err).NotTo(HaveOccurred())

	talosconfig, err := stage.Talosconfig(c.Ctx, c.Client, c.Key(scenario.Cluster))
	g.Expect(err).NotTo(HaveOccurred())

	for _, name := range c.all() {
		_, err := nodes.Probe(c.Ctx, name)
		g.Expect(err).NotTo(HaveOccurred(), name)
		g.Expect(stage.CallTalos(c.Ctx, talosconfig, c.Node(name).Address())).To(Succeed(), name)
	}
}

// killAtNextPhase kills a manager once it has stored a phase, so that no process sees two phases through.
func killAtNextPhase(request scenario.Request) scenario.Fate {
	if request.Stored() && request.Resource == "secrets" && request.Name == secrets.BundleName(scenario.Cluster) {
		return scenario.Kill
	}

	return scenario.Pass
}

// During a rotation of the Talos CA, the manager is stopped whenever the rotation makes progress. At each of those
// points, every node must still be reachable. In the end, the old talosconfig must be rejected. This test replaces the
// manager that all tests share, so it is not parallel.
func TestCARotationInterruptedAtEachStepKeepsAccessAndRevokesTheOldCA(t *testing.T) {
	tier.OnlyLong(t) // CI has the next scenario, and TestCARotationSurvivesARestartAfterEachChange.

	c := newCluster(t, shape{controlPlanes: 3, workers: 1})

	old, err := stage.Talosconfig(c.Ctx, c.Client, c.Key(scenario.Cluster))
	c.Expect(err).NotTo(HaveOccurred())

	c.Step("rotate, and restart the manager after each change", func() {
		var seen []phases.Phase

		progress := c.caProgress()

		manager := c.Intercept(installation.ControlPlane, killAtNextPhase)
		defer manager.Release()

		c.requestCARotation()

		for !c.caRotated() {
			c.eventually(func(g Gomega) { g.Expect(c.caProgress()).NotTo(Equal(progress)) })

			_ = suite.StopControlPlane()

			progress = c.caProgress()
			seen = append(seen, c.caPhase())

			c.reachesAllNodes(c.WithT)
			manager.Restart()
		}

		c.Expect(seen).To(ContainElements(phases.Accept, phases.Issue, phases.Drop))
	})
	c.trustsOnlyTheNewCA(old)
}

// trustsOnlyTheNewCA checks the result of a rotation, given the talosconfig from before it.
func (c *cluster) trustsOnlyTheNewCA(old *clientconfig.Config) {
	c.Step("the old talosconfig is rejected", func() {
		c.upToDate()
		c.reachesAllNodes(c.WithT)

		current, err := stage.Talosconfig(c.Ctx, c.Client, c.Key(scenario.Cluster))
		c.Expect(err).NotTo(HaveOccurred())

		// The old client trusts the nodes, so that only they can reject the call.
		old.Contexts[scenario.Cluster].CA = current.Contexts[scenario.Cluster].CA

		for _, name := range c.all() {
			c.Expect(stage.CallTalos(c.Ctx, old, c.Node(name).Address())).NotTo(Succeed(), name)
			c.Expect(c.Node(name).Boots()).To(Equal(1), name)
		}
	})
	c.Step("a new Machine joins", func() {
		c.joins(talos113)
		c.reachesAllNodes(c.WithT)
	})
}

func TestCARotationIsHeldByAReplacePoolAndByAnUnreachableNode(t *testing.T) {
	c := parallel(t, shape{workers: 2})

	old, err := stage.Talosconfig(c.Ctx, c.Client, c.Key(scenario.Cluster))
	c.Expect(err).NotTo(HaveOccurred())

	c.Step("a pool that is never changed in place keeps the rotation from starting", func() {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.Pools = []controlplanev1.NodeOperationsPool{{Name: "cattle", MachineSelector: named("w1"), Strategy: controlplanev1.ReplacePool}}
		})
		c.requestCARotation()
		c.reports(controlplanev1.CARotationBlockedReason, "has not started", "Machine w1", "pool cattle has strategy Replace")
	})
	c.Step("an unreachable node holds the first phase", func() {
		// The lock lets the rotation start, and keeps w1 in the state from before it.
		c.edit("w1", func(meta *metav1.ObjectMeta) { meta.Labels[controlplanev1.LockLabel] = "" })
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Pools = nil })
		c.reports(controlplanev1.MachineLockedReason, "phase 1 of 3")

		c.Node("w1").SetFaults(talossim.Faults{Unreachable: true})
		c.edit("w1", func(meta *metav1.ObjectMeta) { delete(meta.Labels, controlplanev1.LockLabel) })
		c.reports(controlplanev1.NodesUnknownReason, "phase 1 of 3", "waiting for Machine w1: the node is unreachable")
		c.Consistently(c.caPhase, scenario.Quiet).Should(Equal(phases.Accept))
	})
	c.Step("the rotation finishes once the node is back", func() {
		c.Node("w1").SetFaults(talossim.Faults{})
		c.eventually(func(g Gomega) { g.Expect(c.caRotated()).To(BeTrue()) })
	})
	c.trustsOnlyTheNewCA(old)
}
