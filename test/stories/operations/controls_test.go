// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"encoding/base64"
	"net/http"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// useGate adds a gate that reads a ConfigMap, and returns the function that opens or closes it. The ConfigMap does not
// exist before that.
func useGate(c *bubble.Cluster) (setOpen func(bool)) {
	c.Configure(func(spec *controlplanev1.NodeOperationsSpec) {
		spec.Gates = []controlplanev1.Gate{{
			Name: "ceph", Expression: `object.data.healthy == "true"`, Message: "Ceph is degraded", Deletions: controlplanev1.HoldDeletions,
			Object: controlplanev1.GateObject{APIVersion: "v1", Kind: "ConfigMap", Namespace: metav1.NamespaceDefault, Name: "ceph"},
		}}
	})

	return func(open bool) {
		bubble.Must(client.IgnoreAlreadyExists(c.Kubernetes.Create(c.Ctx, &corev1.ConfigMap{ObjectMeta: bubble.InDefault("ceph")})))
		bubble.Must(c.Kubernetes.Update(c.Ctx, &corev1.ConfigMap{ObjectMeta: bubble.InDefault("ceph"), Data: map[string]string{"healthy": strconv.FormatBool(open)}}))
	}
}

const gateClosed = controlplanev1.GateClosedReason

// "w" selects all workers. Each story must also end with all nodes up to date, and match the steps and calls in
// testdata/NAME.golden.
func TestWindowsGatesAndPausesHoldTheNextDisruption(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{
		"window-closes-during-an-operation": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			c.SetTalos("w", bubble.TalosNext)
			c.RunTo("w1", nodeops.StepInstall)
			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) {
				spec.Windows = []controlplanev1.MaintenanceWindow{{Name: "later", Cron: "0 12 * * *", DurationMinutes: 60}} // the story starts at midnight
			})
			c.Reports(controlplanev1.OutsideWindowReason, "Machine w2", "maintenance window later opens at")
			c.Expect(c.Events()).To(ContainElement(HavePrefix("Normal OutsideWindow")))
			c.SetTalos("w1", bubble.TalosNext) // cancels the upgrade of w2, so that the story can end
		}),
		"gate-holds-a-reboot-and-a-deletion": bubble.OneWorker.Story(func(c *bubble.Cluster) {
			setOpen := useGate(c)
			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { // unrelated to the gate: the transcript must show a power cycle
				spec.Pools = []controlplanev1.NodeOperationsPool{{Name: "pool", MachineSelector: c.Selector("w"), RebootMode: controlplanev1.PowerCycleReboot}}
			})
			c.RequestReboot("w1")
			c.Reports(gateClosed, "unreadable") // its ConfigMap does not exist yet

			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) {
				spec.Gates[0].Object.Name = ""
				spec.Gates[0].Object.Selector = &metav1.LabelSelector{MatchLabels: bubble.InDefault("ceph").Labels} // by label, not by name
			})
			setOpen(false)
			c.Reports(gateClosed, "Ceph is degraded")
			c.Expect(c.Order()).To(BeEmpty())
			setOpen(true)
			c.Converge()

			setOpen(false)
			c.DeleteMachine("w1")
			c.Reports(gateClosed, "Waiting to delete Machine w1")
			c.StaysPut()
			setOpen(true)
			c.RunUntil("w1 is gone", func() bool { return len(c.Machines()) == 1 })
		}),
		"gate-that-a-patch-has-closed-does-not-block-its-deletion": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			setOpen := useGate(c)
			setOpen(true)
			c.Patch("harm", "w", bubble.Environment) // a change with a reboot
			c.RunTo("w2", nodeops.StepDrain)
			setOpen(false) // as if the change of w2 had closed it
			c.Converge()

			c.DeletePatch("harm")
			c.RunTo("w2", nodeops.StepEnd)
			c.Reports(gateClosed, "Machine w1", "Ceph is degraded")
			c.StaysPut()
			c.Expect(c.Order()).To(HaveExactElements("w1", "w2", "w2"), "only the node that has closed the gate reverts")
			setOpen(true)
		}),
		"cluster-is-paused-before-a-call": bubble.OneWorker.Story(func(c *bubble.Cluster) {
			pause := func(paused bool) {
				bubble.Edit(c, bubble.ClusterName, &clusterv1.Cluster{}, func(cluster *clusterv1.Cluster) { cluster.Spec.Paused = &paused })
			}

			c.SetTalos("w1", bubble.TalosNext)
			c.RunTo("w1", nodeops.StepRecheck) // the last step before the reboot
			pause(true)
			c.StaysPut()
			pause(false)
			c.Upgraded("w1")
		}),
	})
}

// Each story must also end with all nodes up to date, and match the steps and calls in testdata/NAME.golden.
func TestRolloutSurvivesTheDrainOrTheNetworkOutageOfItsManager(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{
		"manager-runs-on-a-worker": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			pod := c.AddPod("manager", "w1")
			c.RestartManagerWith(func(r *nodeoperations.Reconciler) {
				r.Pod = corev1.ObjectReference{Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID}
			})
			c.RequestReboot("w")
			c.Converge()
			c.Expect(c.Order()).To(HaveExactElements("w2", "w1"), "the manager's node goes last")
			c.Expect(c.HasPod("manager")).To(BeFalse())
		}),
		"manager-outside-loses-its-network": bubble.ThreeControlPlanes.Story(func(c *bubble.Cluster) {
			c.RestartManagerWith(func(r *nodeoperations.Reconciler) { r.RunsOutside = true })
			c.Patch("sysctl", "cp1", bubble.Sysctl)
			c.Converge()
			c.Network.Offline.Store(true)
			c.RestartManagerAfter(bubble.Tick)
			c.RunFor(5 * bubble.Timing.Tolerance) // long enough to blame the change, which must not happen
			c.Network.Offline.Store(false)
		}),
	})
}

// The plan must name a Machine whose TalosConfig is missing, or whose node never joined, with the cause. That must
// block neither the other Machines nor the correction. Each story has its own assertions, must end with all nodes up to
// date, and must match the steps and calls in testdata/NAME.golden.
func TestMachineWithoutAConfigOrANodeIsReportedUntilItIsRepaired(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{
		"talosconfig-of-a-machine-is-missing": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			config := bubble.Get(c, "w1", &bootstrapv1.TalosConfig{})
			bubble.Must(c.API.Delete(c.Ctx, config))
			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.MaxUnavailableWorkers = new(intstr.FromInt32(2)) })
			c.SetTalos("w", bubble.TalosNext)
			c.RunTo("w2", nodeops.StepEnd)
			c.Reports(controlplanev1.NodesUnknownReason, "Machine w1", "TalosConfig") // w2 was upgraded all the same

			config.ResourceVersion = ""
			c.Create(config)
			c.SetTalos("w2", bubble.TalosNext) // cancels the upgrade of w1, so that the story can end
		}),
		"node-that-never-joined-is-repaired": bubble.Shape{}.Story(func(c *bubble.Cluster) {
			const kubelet = "{kind: KubeletConfig, kubeletConfig: {config: {cpuManagerPolicy: fastest}}}"

			node := c.CreateMachine("w1", bubble.TalosFirst)
			c.Patch("harm", "w1", kubelet)
			c.Boot(node)
			c.Reports(controlplanev1.NodesUnknownReason, "the Machine has no Node yet", `unknown policy: "fastest"`, "Correct its config")
			c.DeletePatch("harm")
		}),
	})
}

// An in-place Kubernetes upgrade must not start until its etcd snapshot is saved, which fails at first. It then checks
// once for removed APIs, upgrades the control-plane components before the kubelets, and updates the Machine's version.
func TestKubernetesIsUpgradedInPlaceAfterASnapshot(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		directory := c.T.TempDir()
		c.RestartManagerWith(func(r *nodeoperations.Reconciler) { r.SnapshotRoot = directory })

		c.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
			tcp.Spec.Version = bubble.KubernetesNext
			tcp.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
			tcp.Spec.NodeOperations.UpgradePath.Mode = controlplanev1.StepwiseUpgradePath
			tcp.Spec.NodeOperations.EtcdSnapshot = controlplanev1.EtcdSnapshotSpec{Mode: controlplanev1.SnapshotBeforeUpgrade, Directory: "/elsewhere"} // outside SnapshotRoot
		})
		c.EditMachines("w1", func(m *clusterv1.Machine) { m.Spec.Version = bubble.KubernetesNext })
		c.Reports(controlplanev1.WaitingForSnapshotReason, "failed to take an etcd snapshot; retrying")
		c.Expect(c.Order()).To(BeEmpty())

		var checksOfRemovedAPIs atomic.Int64

		c.Network.Reject(func(_ *talossim.Node, r *http.Request) int {
			if r.URL.Path == "/metrics" {
				checksOfRemovedAPIs.Add(1)
			}

			return 0 // rejects nothing
		})
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.EtcdSnapshot.Directory = directory })
		c.RunTo("cp1", nodeops.StepTry)
		c.Expect(filepath.Glob(filepath.Join(directory, c.Namespace, bubble.ClusterName, "*"))).To(HaveLen(1))
		c.Expect(c.Machine("cp1").Annotations).To(HaveKeyWithValue(controlplanev1.KubernetesHopAnnotation, bubble.KubernetesNext))
		c.Expect(c.Metric("ichor_etcd_snapshot_last_success_timestamp_seconds")).To(ConsistOf(BeNumerically(">", 0)))

		c.Converge()
		c.Expect(c.Order()).To(HaveExactElements("cp1", "cp1", "w1"), "the control-plane components, then the kubelets")
		c.Expect(checksOfRemovedAPIs.Load()).To(BeEquivalentTo(1))
		c.Expect(c.Events()).NotTo(ContainElement(ContainSubstring("RemovedAPIsInUse")))
		c.Expect(bubble.Count(c.Nodes(""), bubble.Runs("kubelet:"+bubble.KubernetesNext))).To(Equal(2))
		c.Expect(c.Machine("cp1")).To(And(HaveField("Spec.Version", bubble.KubernetesNext), HaveField("Annotations", Not(HaveKey(controlplanev1.KubernetesHopAnnotation)))))
	})
}

func TestScheduledSnapshotsAreTakenWhenTheyAreDue(t *testing.T) {
	bubble.Shape{}.Run(t, func(c *bubble.Cluster) {
		directory := c.T.TempDir()
		c.RestartManagerWith(func(r *nodeoperations.Reconciler) { r.SnapshotRoot = directory })
		c.Expect(c.Metric("ichor_etcd_snapshot_last_success_timestamp_seconds")).To(BeEmpty())

		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.EtcdSnapshot = controlplanev1.EtcdSnapshotSpec{Schedule: "2 * * * *", Directory: directory} // at minute 2 of each hour; it is now minute 0
		})
		c.RunFor(3 * time.Minute)
		c.Expect(c.Events()).To(HaveExactElements(HavePrefix("Normal EtcdSnapshotSaved"), HavePrefix("Normal EtcdSnapshotSaved")), "one at once, and one at 00:02")
		c.Expect(c.Metric("ichor_etcd_snapshot_due_timestamp_seconds")).To(ConsistOf(float64(bubble.CertificateTime.Add(62*time.Minute).Unix())), "01:02")
	})
}

// The annotation requests a rotation of the Talos CA. Each of the two nodes gets three operations (accept the new CA,
// issue from it, drop the old one), after which no config has the old CA. keeper stands in for the bootstrap manager,
// which maintains the cluster's Secrets.
func TestTalosCAIsRotatedInThreePhases(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		keeper := c.Keeper()
		oldCA := base64.StdEncoding.EncodeToString(bubble.Bundle().Certs.OS.Crt)
		c.EachTick(func() { nodeopstest.Must(keeper.Keep(c.Ctx, bubble.Get(c, bubble.ClusterName, &clusterv1.Cluster{}))) })
		c.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
			tcp.Annotations[controlplanev1.RotateTalosCAAnnotation] = "first" // as an earlier release has stored it
		})

		c.RunUntil("the CA is rotated", func() bool {
			return bubble.Get(c, secrets.BundleName(bubble.ClusterName), &corev1.Secret{}).Annotations[controlplanev1.RotatedTalosCAAnnotation] == "first"
		})
		c.Expect(c.Order()).To(HaveLen(3*2), "three phases on two nodes")
		c.Expect(bubble.Count(c.Nodes(""), bubble.Stores(oldCA))).To(BeZero())
	})
}
