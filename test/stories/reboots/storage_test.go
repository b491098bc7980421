// SPDX-License-Identifier: Apache-2.0

package reboots_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

const longhornIsNotReady = "Waiting for Longhorn on node w1"

// mountVolume creates a volume with replicas on some nodes, and returns the pod that uses it.
func mountVolume(c *bubble.Cluster, sim bubble.LonghornSim, user string, replicas ...string) *corev1.Pod {
	bubble.Must(sim.Create(c.Ctx, longhornsim.NewVolume("data").Size(256<<20, 64<<20).On(replicas...).Claim(metav1.NamespaceDefault, "data")))
	pod := nodeopstest.Must(sim.Workload(c.Ctx, metav1.NamespaceDefault, "user", user, "data"))
	c.RunUntil("the volume is attached", func() bool {
		return nodeopstest.Must(sim.State(c.Ctx)).Volumes["data"].Status.State == lh.VolumeAttached
	})

	return pod
}

var storageStories = map[string]bubble.Story{
	"replica-fails-during-the-drain": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"cp1", "w1"})
		c.RequestReboot("w1")
		c.RunTo("w1", nodeops.StepDrain)
		sim.StallRebuilds(true)
		bubble.Must(sim.FailReplica(c.Ctx, "data-0", "cp1"))
		c.Reports(bubble.Postponed, "the drain was canceled: the reboot is not safe: 1 volume blocks node w1")
		sim.StallRebuilds(false)
	}),
	"longhorn-becomes-unreadable": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"cp1", "w1"})
		sim.Forbid(true)
		c.SetTalos("w1", bubble.TalosNext)
		c.Reports(controlplanev1.StorageUnsafeReason, "Machine w1", "Longhorn")
		c.Expect(c.Order()).To(BeEmpty())

		sim.Forbid(false)
		c.RunTo("w1", nodeops.StepDrain)
		sim.Forbid(true)
		c.Reports(bubble.Postponed, "the drain was canceled", "Cannot read Longhorn")
		c.Expect(c.Installs("w1")).To(BeZero())

		sim.Forbid(false)
		c.RunTo("w1", nodeops.StepRecheck)
		sim.Forbid(true)
		c.RunFor(5 * bubble.Tick)
		c.Expect(c.Node("w1").CallCount("Reboot")).To(BeZero())
		sim.Forbid(false)
	}),
	"storage-nodes-reboot-one-at-a-time": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		c.InstallLonghorn("cp1", []string{"cp1", "w1"}, []string{"cp1", "w2"})
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.MaxUnavailableWorkers = new(intstr.FromInt32(2)) })
		c.RequestReboot("w")
	}),
	"eviction-stalls": bubble.EvictsReplicas.Story(func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"w1"})
		sim.StallRebuilds(true)
		c.RequestReboot("w1")
		c.Reports(bubble.Stuck, "step EvictReplicas", "data-0", "its data must move to another node", "Longhorn makes no progress; check its rebuilds, or abort the operation")
		c.Expect(c.Cordoned("w1")).To(BeFalse())
		sim.StallRebuilds(false)
		sim.EvictionHasEnded("w1")
	}),
	"longhorn-does-not-start": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"cp1", "w1"})
		sim.RemoveISCSI("w1", true)
		c.RequestReboot("w1")
		c.Reports(bubble.Stuck, "step Heal", longhornIsNotReady, "check its longhorn-manager pod and system extensions", "abort the operation")
		c.Expect(c.Machine("w1").Annotations).NotTo(HaveKey(clusterv1.MachineSkipRemediationAnnotation), "a node that dies now must be remediated")
		sim.RemoveISCSI("w1", false)
	}),
	"longhorn-needs-the-next-upgrade": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"cp1", "w1"})
		sim.RemoveISCSI("w1", true)
		c.SetTalos("w1", bubble.TalosNext)
		c.Reports(bubble.Stuck, "step Heal", longhornIsNotReady)
		c.SetTalos("w1", bubble.TalosLast)
		c.RunTo("w1", nodeops.StepReboot)
		sim.RemoveISCSI("w1", false)
	}),
	"drain-respects-rules-and-pod-labels": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		skipped := mountVolume(c, c.InstallLonghorn(""), "w1", "cp1", "w1")
		label := `{"metadata":{"labels":{"` + clusterv1.PodDrainLabel + `":"skip"}}}`
		bubble.Must(c.Kubernetes.Patch(c.Ctx, skipped, client.RawPatch(types.MergePatchType, []byte(label))))

		job, evicted := c.AddPod("job", "w1"), c.AddPod("evicted", "w1")
		c.Create(&clusterv1.MachineDrainRule{ObjectMeta: metav1.ObjectMeta{Name: "jobs"}, Spec: clusterv1.MachineDrainRuleSpec{
			Drain: clusterv1.MachineDrainRuleDrainConfig{Behavior: clusterv1.MachineDrainRuleDrainBehaviorWaitCompleted},
			Pods:  []clusterv1.MachineDrainRulePodSelector{{Selector: &metav1.LabelSelector{MatchLabels: job.Labels}}},
		}})
		c.RunFor(2 * bubble.Tick)

		c.SetTalos("w1", bubble.TalosNext)
		c.Reports(bubble.Running, "waiting for pods to complete: default/job")
		c.RunFor(5 * bubble.Tick)
		c.Expect(c.HasPod(evicted.Name)).To(BeFalse())
		c.Expect(c.HasPod(job.Name)).To(BeTrue())
		c.Expect(c.Installs("w1")).To(BeZero())

		bubble.Must(c.Kubernetes.Delete(c.Ctx, job))
		c.Upgraded("w1")
		c.Expect(c.HasPod(skipped.Name)).To(BeTrue())
	}),
	"only-node-needs-allow-downtime": bubble.Shape{}.Story(func(c *bubble.Cluster) {
		user := mountVolume(c, c.InstallLonghorn(""), "cp1", "cp1")
		c.AddPod("stateless", "cp1")
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.AllowDowntime = nil })
		c.SetTalos("cp1", bubble.TalosNext)
		c.Reports(controlplanev1.DowntimeNotAllowedReason, "spec.nodeOperations.allowDowntime")

		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.AllowDowntime = new(true) })
		c.Upgraded("cp1")
		c.Expect(c.HasPod("stateless")).To(BeTrue())
		c.Expect(c.HasPod(user.Name)).To(BeFalse())
	}),
	"healing-is-aborted": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"cp1", "w1"})
		sim.StallRebuilds(true)
		c.RequestReboot("w1")
		c.Reports(bubble.Stuck, "step Heal", "waiting for Longhorn to rebuild its replica", "Longhorn makes no progress; repair it, or abort the operation")
		c.Abort("w1")
		c.Stops("the operation was aborted at step Heal")
		sim.StallRebuilds(false)
		c.Retry()
		c.RunFor(5 * bubble.Tick)
	}),
}

// A node with Longhorn replicas reboots only while that is safe for its volumes, and the next one waits until they have
// healed. Each story has its own assertions, must end with all nodes up to date, and must match the steps and calls in
// testdata/NAME.golden.
func TestRebootsWithLonghorn(t *testing.T) { bubble.Tell(t, storageStories) }

// Talos 1.12 is upgraded with the legacy Upgrade call, which also reboots the node. The volume that w1 has mounted must
// stay readable throughout, which InstallLonghorn checks when the test ends.
func TestLegacyUpgradeKeepsVolumesReadable(t *testing.T) {
	bubble.Shape{Workers: 1, Talos: "v1.12.11"}.Run(t, func(c *bubble.Cluster) {
		mountVolume(c, c.InstallLonghorn(""), "w1", "cp1", "w1")
		c.SetTalos("w1", "v1.13.9")
		c.Converge()
		c.Expect(c.Node("w1").CallCount("Upgrade")).To(Equal(1))
	})
}

// Longhorn keeps the PodDisruptionBudget of its instance-manager pod forever if a skipped pod still mounts a volume, or
// if a detached volume has a replica on a deleted Node. The drain must not wait for that pod, so the upgrade of w1
// completes in both cases.
func TestDrainSkipsAnInstanceManagerThatLonghornNeverReleases(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("")
		skipped := mountVolume(c, sim, "w1", "cp1", "w1")
		selector := metav1.LabelSelector{MatchLabels: map[string]string{"app": "skipped"}}
		bubble.Must(c.Kubernetes.Patch(c.Ctx, skipped, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"app":"skipped"}}}`))))
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.Drain.SkipSelectors = []metav1.LabelSelector{selector}
		})
		c.SetTalos("w1", bubble.TalosNext)
		c.Upgraded("w1")
		c.Expect(c.HasPod(skipped.Name)).To(BeTrue())
		bubble.Must(c.Kubernetes.Delete(c.Ctx, skipped))

		// A detached volume has a replica on a deleted Node.
		bubble.Must(sim.Create(c.Ctx, longhornsim.NewVolume("detached").Size(256<<20, 64<<20).On("cp1", "w1", "w2")))
		c.RunFor(2 * bubble.Tick)
		c.DeleteMachine("w2")
		c.RunUntil("w2 is gone", func() bool { return len(c.Machines()) == 2 })
		c.SetTalos("w1", bubble.TalosLast)
		c.Converge()
		c.Expect(c.Node("w1").Version()).To(Equal(bubble.TalosLast))

		// No node is left for its third replica.
		bubble.Must(sim.Client().Delete(c.Ctx, &lh.Volume{ObjectMeta: metav1.ObjectMeta{Namespace: sim.Namespace(), Name: "detached"}}))
		c.RunFor(2 * bubble.Tick)
	})
}

// An attachment made in Longhorn's UI blocks a reboot until it is removed, but the one that Longhorn itself keeps for a
// standby volume must not. While w1 is still cordoned, a job briefly uses the volume "idle", which fails its replica
// there. Longhorn rebuilds no detached volume by default, so Ichor must enable that temporarily.
func TestRebootPassesAStandbyVolumeAndRestoresTheReplicaThatAJobFailed(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("")
		volume := func(name string) *lh.Volume { return nodeopstest.Must(sim.State(c.Ctx)).Volumes[name] }

		bubble.Must(sim.Create(c.Ctx,
			longhornsim.NewVolume("idle").Size(256<<20, 64<<20).On("cp1", "w1").Claim(metav1.NamespaceDefault, "idle"),
			longhornsim.NewVolume("standby").Size(256<<20, 64<<20).On("cp1", "w1").AttachedInUI("w1").Standby()))
		c.ProtectMachines(c.API)

		c.RequestReboot("w1")
		c.Reports(controlplanev1.StorageBlockedReason, "standby: was attached to this node in Longhorn's UI", "patch volumeattachments.longhorn.io standby")
		c.Expect(c.Cordoned("w1")).To(BeFalse())

		attachment := &lh.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Namespace: sim.Namespace(), Name: "standby"}}
		bubble.Must(sim.Client().Patch(c.Ctx, attachment, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"attachmentTickets":{"longhorn-ui":null}}}`))))
		c.RunTo("w1", nodeops.StepReboot)
		c.Expect(volume("standby").Status.CurrentNodeID).To(Equal("w1"))

		// No instance manager starts on w1 until it is uncordoned.
		c.RunTo("w1", nodeops.StepRestore)
		job := nodeopstest.Must(sim.Workload(c.Ctx, metav1.NamespaceDefault, "job", "cp1", "idle"))
		c.Expect(volume("idle").Status.Robustness).To(Equal(lh.RobustnessDegraded))
		bubble.Must(c.Kubernetes.Delete(c.Ctx, job))
		bubble.Must(sim.Settle(c.Ctx))

		c.RunUntil("Ichor enables offline rebuilding", func() bool { return volume("idle").Spec.OfflineRebuilding == lh.Enabled })
		c.Converge()
		c.RunUntil("Ichor restores the volume's setting", func() bool { return volume("idle").Spec.OfflineRebuilding == lh.Ignored })
	})
}
