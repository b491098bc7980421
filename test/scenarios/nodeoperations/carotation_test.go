// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/crypto/x509"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func (c *cluster) requestCARotation() {
	c.Annotate(&controlplanev1.TalosControlPlane{}, "cp", controlplanev1.RotateTalosCAAnnotation, "first")
}

func (c *cluster) bundleSecret() *corev1.Secret {
	return scenario.Get(c, secrets.BundleName(scenario.Cluster), &corev1.Secret{})
}

func (c *cluster) caPhase() secrets.CAPhase {
	rotation, err := secrets.CARotationOf(c.bundleSecret())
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

// This test replaces the manager that all tests share, so it is not parallel.
func TestCARotationInterruptedAtEachStepKeepsAccessAndRevokesTheOldCA(t *testing.T) {
	tier.OnlyLong(t) // CI has the next scenario, and TestCARotationSurvivesARestartAfterEachChange.

	c := newCluster(t, shape{controlPlanes: 3, workers: 1})

	old, err := stage.Talosconfig(c.Ctx, c.Client, c.Key(scenario.Cluster))
	c.Expect(err).NotTo(HaveOccurred())

	c.Step("rotate, and restart the manager after each change", func() {
		var phases []secrets.CAPhase

		progress := c.caProgress()

		manager := c.Intercept(installation.ControlPlane, killAtNextPhase)
		defer manager.Release()

		c.requestCARotation()

		for !c.caRotated() {
			c.eventually(func(g Gomega) { g.Expect(c.caProgress()).NotTo(Equal(progress)) })

			_ = suite.StopControlPlane()

			progress = c.caProgress()
			phases = append(phases, c.caPhase())

			c.reachesAllNodes(c.WithT)
			manager.Restart()
		}

		c.Expect(phases).To(ContainElements(secrets.CAAccept, secrets.CAIssue, secrets.CADrop))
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
	tier.AlsoReal(t)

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
		c.Consistently(c.caPhase, scenario.Quiet).Should(Equal(secrets.CAAccept))
	})
	c.Step("the rotation finishes once the node is back", func() {
		c.Node("w1").SetFaults(talossim.Faults{})
		c.eventually(func(g Gomega) { g.Expect(c.caRotated()).To(BeTrue()) })
	})
	c.trustsOnlyTheNewCA(old)
}

// applyCAPhase patches the config of a node as talosctl rotate-ca does, to the phase that a copy of the bundle Secret is in.
func (c *cluster) applyCAPhase(secret *corev1.Secret, machine string) {
	bundle, _, err := secrets.FromSecret(secret, clock.RealClock{})
	c.Expect(err).NotTo(HaveOccurred())

	rotation, err := secrets.CARotationOf(secret)
	c.Expect(err).NotTo(HaveOccurred())

	running, err := configloader.NewFromBytes(c.Node(machine).Config())
	c.Expect(err).NotTo(HaveOccurred())

	patched, err := running.PatchV1Alpha1(func(config *v1alpha1.Config) error {
		config.MachineConfig.MachineCA, config.MachineConfig.MachineAcceptedCAs = bundle.Certs.OS, nil
		if !c.Node(machine).ControlPlane() {
			config.MachineConfig.MachineCA = &x509.PEMEncodedCertificateAndKey{Crt: bundle.Certs.OS.Crt}
		}

		if len(rotation.Accepted) > 0 {
			config.MachineConfig.MachineAcceptedCAs = []*x509.PEMEncodedCertificate{{Crt: rotation.Accepted}}
		}

		return nil
	})
	c.Expect(err).NotTo(HaveOccurred())

	data, err := patched.EncodeBytes()
	c.Expect(err).NotTo(HaveOccurred())

	issued, err := secrets.Talosconfig(bundle, scenario.Cluster, []string{c.Node(machine).Address()}, time.Hour, time.Now())
	c.Expect(err).NotTo(HaveOccurred())

	issued, err = rotation.Trusting(issued, scenario.Cluster)
	c.Expect(err).NotTo(HaveOccurred())

	talosconfig, err := clientconfig.FromBytes(issued)
	c.Expect(err).NotTo(HaveOccurred())

	talosctl, err := talosclient.New(c.Ctx, talosclient.WithConfig(talosconfig))
	c.Expect(err).NotTo(HaveOccurred())

	_, err = talosctl.ApplyConfiguration(c.Ctx, &machineapi.ApplyConfigurationRequest{Data: data, Mode: machineapi.ApplyConfigurationRequest_NO_REBOOT})
	c.Expect(err).NotTo(HaveOccurred())
	c.Expect(talosctl.Close()).To(Succeed())
}

func TestCARotationByTalosctlIsDetectedAndTheNewCACanBeImported(t *testing.T) {
	tier.OnlyLong(t) // CI has TestForeignCAIsDetectedAndCanBeImported.

	c := parallel(t, shape{workers: 1})
	foreign := c.bundleSecret()

	c.Step("rotate behind Ichor's back", func() {
		// Ichor would otherwise repair the first phase as drift.
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Mode = controlplanev1.PlanOnlyMode })

		for range 3 {
			var err error

			foreign, err = secrets.AdvanceCARotation(foreign, secrets.CAStep{Request: "talosctl"}, clock.RealClock{})
			c.Expect(err).NotTo(HaveOccurred())

			for _, name := range c.all() {
				c.applyCAPhase(foreign, name)
			}
		}

		c.reports(controlplanev1.TalosCAMismatchReason, "talosctl rotate-ca", "Do not delete any Machine")
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Mode = "" })
		c.changes()
	})
	c.Step("put the new CA into the bundle", func() {
		secret := &corev1.Secret{}
		c.Patch(secret, foreign.Name, func() { secret.Data[secrets.BundleKey] = foreign.Data[secrets.BundleKey] })

		c.upToDate()
		c.eventually(c.reachesAllNodes)
		c.Expect(c.changes()).To(BeEmpty())
	})
}
