// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"bytes"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// configured waits until the running config of each node matches, and the cluster is up to date.
func (c *cluster) configured(matcher types.GomegaMatcher, names ...string) {
	c.t.Helper()

	for _, name := range names {
		c.eventually(func(g Gomega) { g.Expect(matcher.Match(string(c.Node(name).Config()))).To(BeTrue(), name) })
	}

	c.upToDate()
}

// tamper replaces text in a node's config, as an administrator with talosctl would.
func (c *cluster) tamper(machine, from, to string, mode machineapi.ApplyConfigurationRequest_Mode) {
	talosctl, err := stage.Talos(c.Ctx, c.Client, c.Key(scenario.Cluster), c.Node(machine).Address())
	c.Expect(err).NotTo(HaveOccurred())

	config := bytes.Replace(c.Node(machine).Config(), []byte(from), []byte(to), 1)
	c.Expect(talosctl.ApplyConfiguration(c.Ctx, &machineapi.ApplyConfigurationRequest{Data: config, Mode: mode})).Error().NotTo(HaveOccurred())
	c.Expect(talosctl.Close()).To(Succeed())
}

func (c *cluster) countEvents(reason string) int {
	events := &eventsv1.EventList{}
	c.Expect(c.Client.List(c.Ctx, events, client.InNamespace(c.Namespace), client.MatchingFields{"reason": reason})).To(Succeed())

	return len(events.Items)
}

func (c *cluster) applied(patch string, count int) {
	c.t.Helper()
	c.eventually(func(g Gomega) {
		object := &bootstrapv1.TalosConfigPatch{}
		g.Expect(c.Client.Get(c.Ctx, c.Key(patch), object)).To(Succeed())
		g.Expect(object.Status.Machines.Applied).To(HaveValue(BeEquivalentTo(count)))
	})
}

// applySysctlAndRepairDrift leaves the patch sysctl on all nodes. It needs two workers.
func (c *cluster) applySysctlAndRepairDrift() {
	nodes := len(c.all())

	c.Step("apply a sysctl", func() {
		c.Create(builder.Patch(scenario.Cluster, "sysctl", builder.Sysctl("vm.max_map_count", "262145")))
		c.configured(ContainSubstring("262145"), c.all()...)
		c.applied("sysctl", nodes)
		c.Expect(c.changes()).To(ConsistOf(each(c.all(), "TRY", "NO_REBOOT")))

		c.Eventually(func() int { return c.countEvents("OperationEnded") }).Should(BeNumerically(">=", 1))
		c.Expect(c.countEvents("OperationStarted")).To(BeNumerically("<", nodes), "a change that has passed on another node gets no event")
	})
	c.Step("report and repair drift", func() {
		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.ConfigChanges = controlplanev1.ReportConfigChanges })
		c.tamper("w1", "262145", "1", machineapi.ApplyConfigurationRequest_NO_REBOOT)
		c.tamper("w2", "262145", "1", machineapi.ApplyConfigurationRequest_STAGED)
		c.reports(controlplanev1.PlanOnlyReason, "config drift at SysctlConfig:/params/vm.max_map_count")
		c.applied("sysctl", nodes-2)
		c.Expect(c.run("diff")).
			To(MatchRegexp(`(?s)w1: Immediate\s+Modified SysctlConfig:/params/vm.max_map_count \(Immediate\)\s+\+ "262145".*w2: Immediate.*2 of %d change`, nodes))
		c.Expect(c.changes()).To(HaveLen(2))

		c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.ConfigChanges = controlplanev1.ApplyConfigChanges })
		c.configured(ContainSubstring("262145"), "w1")
		c.applied("sysctl", nodes)
		c.Expect(c.changes()).To(ConsistOf(each(c.workers, "TRY", "NO_REBOOT")))
	})
}

// Each kind of change must reach every node with the right Talos calls, which c.changes returns. A live change is
// applied in try mode (TRY) and confirmed (NO_REBOOT). One that needs a reboot is staged first, and one that a running
// node cannot apply is only reported.
func TestConfigChangesAreAppliedRevertedAndCheckedForDrift(t *testing.T) {
	tier.OnlyLong(t) // CI has the story each-kind-of-change, and TestDriftIsRepairedAndAHarmfulChangeIsRevertedOnAllNodes.

	c := parallel(t, shape{controlPlanes: 3, workers: 2, talos: talos114})

	c.applySysctlAndRepairDrift()
	c.Step("revert the sysctl", func() {
		c.Delete(&bootstrapv1.TalosConfigPatch{}, "sysctl")
		c.configured(Not(ContainSubstring("262145")), c.all()...)
		c.Expect(c.changes()).To(ConsistOf(each(c.all(), "TRY", "NO_REBOOT")))
	})
	c.Step("apply a change that needs a reboot", func() {
		c.Create(c.patch("env", `{kind: EnvironmentConfig, environmentConfig: {variables: {SITE: north}}}`))
		c.configured(ContainSubstring("SITE: north"), c.all()...)
		c.Expect(c.changes()).To(ConsistOf(each(c.all(), "STAGED", "Reboot")))
	})
	c.Step("change the Node's name", func() {
		c.Create(c.patch("name", "{kind: KubeNodeConfig, kubeNodeConfig: {registerWithFQDN: true}}"))
		c.reports(controlplanev1.ConfigNotApplicableReason, "registerWithFQDN cannot be changed on a running node", "replace the Machine")
		c.Steady()
		c.Expect(c.changes()).To(BeEmpty())
	})
}

// A firewall that blocks the Talos API is applied to w1 in try mode, so Talos undoes it, and the rollout stops before
// w2. Once a second patch opens the necessary ports, both workers get the change. c.changes returns the Talos calls
// since its last use.
func TestChangeThatCutsTheNodeOffIsUndone(t *testing.T) {
	tier.OnlyLong(t) // CI has the story firewall-cuts-the-node-off. This form serves make test-race-operations.

	c := parallel(t, shape{workers: 2, talos: talos114})

	c.first("w1")

	// Reboot the node, because after a boot from disk Talos does not report the persistent config.
	c.Expect(c.Node("w1").Crash(c.Ctx)).To(Succeed())
	c.Steady()

	c.Create(c.patch("firewall", `{kind: NetworkDefaultActionConfig, networkDefaultActionConfig: {ingress: block}}`).Role(bootstrapv1.MachineRoleWorker).
		With(func(patch *bootstrapv1.TalosConfigPatch) {
			patch.Annotations = map[string]string{bootstrapv1.AllowAnnotation: "firewall"}
		}))
	c.reports(controlplanev1.OperationFailedReason, "NetworkDefaultActionConfig", "reverted the change", "The rollout is stopped")
	c.Expect(c.changes()).To(Equal([]string{"w1 STAGED", "w1 TRY"}))

	c.Create(c.patch("ports",
		`{kind: NetworkRuleConfig, networkRuleConfig: {name: node, portSelector: {ports: [10250, 50000], protocol: tcp}, ingress: [{subnet: 127.0.0.0/8}]}}`,
		`{kind: NetworkRuleConfig, networkRuleConfig: {name: flannel, portSelector: {ports: [4789], protocol: udp}, ingress: [{subnet: 127.0.0.0/8}]}}`).
		Role(bootstrapv1.MachineRoleWorker))
	c.configured(ContainSubstring("ingress: block"), c.workers...)
	c.Expect(c.changes()).To(ConsistOf(each(c.workers, "TRY", "NO_REBOOT")))
}

// A new password in the registry's Secret must reach every node: with a reboot on Talos 1.13, and live on 1.14. Neither
// diff nor plan may print it. After each step, the scenario also searches all objects, events and logs for the
// password.
func TestRotatedRegistryPasswordReachesNodesWithoutLeaking(t *testing.T) {
	t.Parallel()

	for talos, calls := range map[string][]string{talos113: {"STAGED", "Reboot"}, talos114: {"TRY", "NO_REBOOT"}} {
		t.Run(talos, func(t *testing.T) {
			if talos != talos114 {
				tier.OnlyLong(t) // CI has TestRegistryPasswordNeedsARebootOnOlderTalos.
			}

			c := parallel(t, shape{controlPlanes: tier.Pick(1, 3), workers: 1, talos: talos})
			secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "registry"}, StringData: map[string]string{"password": "first-Zq8vN2xL7wK4pT9m"}}

			c.Step("add the registry", func() {
				c.Create(builder.These{secret})
				c.setConfig(func(spec *bootstrapv1.TalosClusterConfigSpec) {
					spec.Registries = []bootstrapv1.Registry{{Host: "registry.example.com", Username: "robot", AuthSecretRef: &corev1.LocalObjectReference{Name: "registry"}}}
				})
				c.configured(ContainSubstring("first-Zq8v"), c.all()...)
				c.changes()
			})
			c.Step("rotate the password", func() {
				c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Mode = controlplanev1.PlanOnlyMode })
				c.Patch(secret, "registry", func() { secret.Data["password"] = []byte("second-Hj5sR3bY6cD1fG0a") })
				c.reports(controlplanev1.PlanOnlyReason, "/password")
				c.Expect(c.run("diff") + c.run("plan")).To(And(ContainSubstring("%d of %[1]d change", len(c.all())), Not(MatchRegexp("first-|second-"))))
				c.configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Mode = controlplanev1.AutomaticMode })
				c.configured(ContainSubstring("second-Hj5s"), c.all()...)
				c.Expect(c.changes()).To(ConsistOf(each(c.all(), calls...)))
			})
		})
	}
}
