// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"strconv"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

func (c *cluster) installLonghorn() *scenario.Longhorn {
	sim := c.StartLonghorn(nil, c.all()...)
	c.t.Cleanup(func() { _ = sim.Stop() })

	return sim
}

// addVolume creates a volume with a claim of the same name. If user is set, a pod on that node mounts it.
func (c *cluster) addVolume(sim *scenario.Longhorn, name, user string, replicas ...string) {
	c.Expect(sim.Create(c.Ctx, longhornsim.NewVolume(name).Size(256<<20, 64<<20).On(replicas...).Claim(metav1.NamespaceDefault, name))).To(Succeed())

	if user == "" {
		return
	}

	c.Eventually(func() (*corev1.Pod, error) { return sim.Workload(c.Ctx, metav1.NamespaceDefault, name, user, name) }).ShouldNot(BeNil())
	c.Eventually(func(g Gomega) {
		state, err := sim.State(c.Ctx)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(state.Volumes[name].Status.State).To(Equal(lh.VolumeAttached))
	}).Should(Succeed())
}

// intact checks that no Longhorn volume was ever without a usable replica, and that each now has all its replicas.
func (c *cluster) intact(sim *scenario.Longhorn) {
	c.Expect(sim.Violations()).To(BeEmpty())

	state, err := sim.State(c.Ctx)
	c.Expect(err).NotTo(HaveOccurred())

	for name, volume := range state.Volumes {
		c.Expect(state.UsableCopies(name)).To(HaveLen(volume.Spec.NumberOfReplicas), name)
	}
}

func (c *cluster) addPod(name, node string) *corev1.Pod {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name, Labels: map[string]string{"app": name}},
		Spec:       corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: name, Image: name}}},
	}

	c.Eventually(func() error { return c.kubernetes.Create(c.Ctx, pod) }).Should(Succeed())
	c.Eventually(func() (*corev1.Pod, error) {
		return pod, c.kubernetes.Get(c.Ctx, client.ObjectKeyFromObject(pod), pod)
	}).Should(HaveField("Status.Phase", corev1.PodRunning))

	return pod
}

// Eight nodes with Longhorn replicas go through two minor upgrades, with one disruptive call each per upgrade, and two
// then get a new schematic. c.intact checks the volumes after each. The cluster has real etcd members and API servers,
// and the scenario checks quorum ten times a second.
func TestTalosUpgradeKeepsLonghornVolumesReadable(t *testing.T) {
	tier.OnlyLong(t) // CI has TestTalosUpgradeKeepsVolumesReadable and TestLegacyUpgradeKeepsVolumesReadable.

	c := newCluster(t, shape{controlPlanes: 3, workers: 5, talos: talos112, full: true})
	sim := c.installLonghorn()
	c.addVolume(sim, "detached", "", "w4", "w5")

	for suffix, version := range []string{talos113, talos114} {
		c.Step("upgrade to "+version, func() {
			c.addVolume(sim, "on-control-planes-"+strconv.Itoa(suffix), "w1", c.controlPlanes...)
			c.addVolume(sim, "on-workers-"+strconv.Itoa(suffix), "w5", "w1", "w2", "w3")
			c.setVersion(version)
			c.upgraded(version, c.all()...)
			c.Expect(c.changes()).To(HaveLen(8))
			c.intact(sim)
		})
	}

	c.Step("change the schematic of one pool", func() {
		c.setTarget(nodeops.System{Schematic: schematic}, "w1", "w2")
		c.reports(controlplanev1.PlanOperationRunningReason, "schematic aaaaaaaa")
		c.upToDate()
		c.Expect(c.changes()).To(ConsistOf("w1 Reboot", "w2 Reboot"))
		c.intact(sim)
	})
}

// A volume whose only replica is on w1 blocks that node's upgrade. With the strategy Evict, the upgrade proceeds and
// leaves the Longhorn node schedulable. With AllowStopped, another detached volume with one replica does not block the
// next upgrade.
func TestSingleReplicaVolumeBlocksARebootUnlessThePolicyAllowsIt(t *testing.T) {
	c := parallel(t, shape{workers: 1, full: true})
	sim := c.installLonghorn()
	c.addVolume(sim, "single", "", "w1")

	c.upgradeWorkers()
	c.reports(controlplanev1.StorageBlockedReason, "default/single")

	storage := scenario.LonghornStorage()
	storage.Spec.Reboot.Strategy = bootstrapv1.StorageStrategyEvict
	c.Create(builder.These{storage})

	c.upgraded(talos114, "w1")
	c.intact(sim)
	c.Expect(sim.Node("w1")).To(And(HaveField("Spec.AllowScheduling", true), HaveField("Spec.EvictionRequested", false)))
	c.AwaitCondition(storage, "longhorn", "Ready", metav1.ConditionTrue)

	c.addVolume(sim, "stopped", "", "w1")
	c.Patch(storage, "longhorn", func() {
		storage.Spec.Reboot = bootstrapv1.StorageRebootPolicy{SingleReplica: bootstrapv1.SingleReplicaAllowStopped}
	})
	c.Steady()
	c.setTarget(nodeops.System{Version: "v1.14.2"}, "w1")
	c.upgraded("v1.14.2", "w1")
}
