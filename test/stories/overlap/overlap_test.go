// SPDX-License-Identifier: Apache-2.0

package overlap_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

var stories = map[string]bubble.Story{
	"member-fails-while-the-reboot-is-recorded": bubble.ThreeControlPlanes.Story(func(c *bubble.Cluster) {
		c.RequestReboot("cp1")
		c.RunTo("cp1", nodeops.StepReboot) // the management API withholds its response to that write
		c.Node("cp3").PowerOff()
		<-time.After(expiry.Limit + 10*time.Second)

		c.Reports(bubble.Running, "the reboot is not safe")
		c.Expect(c.Node("cp1").CallCount("Reboot")).To(BeZero())
		c.Repair()
	}),
	"install-expires-while-it-is-recorded": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.SetTalos("w1", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepInstall)
		<-time.After(expiry.Limit + time.Second)
		c.Upgraded("w1")
		c.Expect(c.Node("w1").CallCount("Reboot")).To(Equal(1))
	}),
	"worker-fails-during-another-drain": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		unblock := c.BlockDrain("w1")
		c.RequestReboot("w1")
		c.RunTo("w1", nodeops.StepDrain)
		c.Node("w2").PowerOff()
		c.RunFor(30 * time.Second)
		unblock()

		c.Reports(bubble.Running, "the reboot is not safe: maxUnavailableWorkers is 1, with 1 already unavailable (w2)")
		c.Reports(bubble.Postponed, "the drain was canceled")
		c.Expect(c.Node("w1").CallCount("Reboot")).To(BeZero())
		c.Repair()
	}),
	"worker-is-added-during-the-drain": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		unblock := c.BlockDrain("w1")
		c.RequestReboot("w1")
		c.RunTo("w1", nodeops.StepDrain)
		c.CreateMachine("w2", bubble.TalosFirst)
		c.RunFor(2 * bubble.Tick)
		unblock()

		c.RunTo("w1", nodeops.StepReboot)
		c.Boot(c.Node("w2"))
	}),
	"firmware-names-an-entry-of-an-earlier-installation": bubble.Shape{Workers: 2, UKI: true}.Story(func(c *bubble.Cluster) {
		c.Node("w1").KeepDefaultEntry("Talos-" + bubble.TalosNext + ".efi")
		c.Node("w2").KeepDefaultEntry("Talos-v1.14.5.efi")
		c.SetTalos("w", bubble.TalosNext)
		c.Upgraded("w")
	}),
	"node-is-deleted-before-the-drain": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		deleteNode(c, "w1")
		c.RequestReboot("w1")
		c.RunTo("w1", nodeops.StepReboot)
	}),
	"node-is-deleted-during-the-drain": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.RequestReboot("w1")
		c.RunTo("w1", nodeops.StepStopStorage)
		c.AddPod("late", "w1")
		deleteNode(c, "w1")
		c.RunTo("w1", nodeops.StepReboot)
	}),
	"failed-image-outlives-its-machine": bubble.Shape{Workers: 3}.Story(func(c *bubble.Cluster) {
		c.Node("w1").SetFaults(bubble.NeverReady)
		c.SetTalos("w", bubble.TalosNext)
		c.Stops("Machine w1", "was rolled back")

		c.DeleteMachine("w1")
		c.Stops("Machine w2: on Machine w1, which has been deleted: ", "was rolled back")

		// No manager sees the second deletion.
		c.KillManager()
		c.DeleteMachine("w2")
		c.RunUntil("w2 is gone", func() bool { return len(c.Machines()) == 2 })
		c.StartManager()
		c.Stops("Machine w3: on Machine w1, which has been deleted: ")
		c.StaysPut()
		c.Expect(c.Order()).To(HaveExactElements("w1"))
		c.Expect(c.Plan().Warnings).To(ContainElement(HavePrefix("A new Machine installs Talos " + bubble.TalosNext)))

		c.Retry()
		c.Upgraded("w3")
		c.Expect(c.Plan().Warnings).NotTo(ContainElement(HavePrefix("A new Machine")))
	}),
	"failed-config-outlives-its-machine": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		c.Patch("harmful", "w", bubble.BlockAll)
		c.Stops("Machine w1: failed to")

		c.DeleteMachine("w1")
		c.Stops("Machine w2: on Machine w1, which has been deleted: failed to")
		c.StaysPut()
		c.Expect(c.Order()).NotTo(ContainElement("w2"))
		c.Expect(c.Plan().Warnings).To(ContainElement(HavePrefix("A new Machine gets the config that failed on Machine w1")))

		c.DeletePatch("harmful")
		c.Converge()
		c.Expect(c.Plan().Warnings).NotTo(ContainElement(HavePrefix("A new Machine")))
	}),
	"record-is-lost-after-the-install":          bubble.OneWorker.Story(loseRecordAfterInstall),
	"record-is-lost-after-the-install-with-uki": bubble.Shape{Workers: 1, UKI: true}.Story(loseRecordAfterInstall),
}

// An operation must stay safe when something else happens in the middle of it, such as a failing node, a deleted Node
// or Machine, or the loss of its record. Each story has its own assertions, must end with all nodes up to date, and
// must match the steps and calls in testdata/NAME.golden.
func TestOverlappingEvents(t *testing.T) { bubble.Tell(t, stories) }

func deleteNode(c *bubble.Cluster, name string) {
	bubble.Must(c.Kubernetes.Delete(c.Ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}))
}

func loseRecordAfterInstall(c *bubble.Cluster) {
	c.SetTalos("w1", bubble.TalosNext)
	c.RunTo("w1", nodeops.StepRecheck)
	c.EditMachines("w1", func(m *clusterv1.Machine) {
		delete(m.Annotations, controlplanev1.OperationAnnotation)
		delete(m.Annotations, controlplanev1.OperationHistoryAnnotation)
	})
	c.Upgraded("w1")

	running, other := c.Node("w1").BootEntries()
	c.Expect([]string{running, other}).To(HaveExactElements(bubble.TalosNext, bubble.TalosFirst))
}

// A safety check is valid only for expiry.Limit, but here one of Longhorn's lists takes twice as long. The other
// replica of w1's volume fails during that list, which must still block the reboot. Once it is rebuilt, the node must
// reboot although the lists stay slow.
func TestLargeLonghornGetsItsRebootAndShowsAReplicaThatFailsDuringTheRead(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"cp1", "w1"})
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Drain.TimeoutSeconds = 600 })
		c.RequestReboot("w1")
		c.RunTo("w1", nodeops.StepStopStorage)

		slowLists := make(chan struct{}, 100)

		c.Network.Reject(func(_ *talossim.Node, r *http.Request) int {
			if strings.HasSuffix(r.URL.Path, "/volumeattachments") && strings.Contains(r.URL.Path, "longhorn") && !r.URL.Query().Has("watch") {
				slowLists <- struct{}{}

				<-time.After(2 * expiry.Limit)
			}

			return 0
		})

		// The replicas, the volumes and the engines have been listed by now.
		c.RunUntil("the read is slow", func() bool { return len(slowLists) > 0 })
		sim.StallRebuilds(true)
		bubble.Must(sim.FailReplica(c.Ctx, "data-0", "cp1"))
		c.Reports(bubble.Running, "the reboot is not safe: 1 volume blocks node w1")
		c.Expect(c.Node("w1").CallCount("Reboot")).To(BeZero())

		sim.StallRebuilds(false)
		c.RunUntil("w1 reboots", func() bool { return c.Node("w1").CallCount("Reboot") > 0 })
		c.Repair()
	})
}

// Only the first node of a pool runs the canary pod. w1 is deleted before its checks end, so w2 is the first.
func TestNextNodeIsTheFirstIfAMachineIsDeletedBeforeItsUpgradeIsVerified(t *testing.T) {
	const hook = clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/slow"

	for _, step := range []nodeops.Step{nodeops.StepVerify, nodeops.StepCanaryAfter} {
		t.Run(string(step), func(t *testing.T) {
			bubble.Shape{Workers: 3}.Run(t, func(c *bubble.Cluster) {
				placed := c.RunCanaries(bubble.TalosLast)

				c.SetTalos("w", bubble.TalosNext)
				c.RunTo("w1", step)
				c.Annotate("w1", hook, "")
				c.DeleteMachine("w1")
				c.RunFor(5 * bubble.Tick)
				c.Expect(nodeopstest.Must(nodeops.StateOf(c.Machine("w1"))).History.Verified).To(BeEmpty())

				c.EditMachines("w1", func(m *clusterv1.Machine) { delete(m.Annotations, hook) })
				c.Converge()
				c.Expect(*placed).To(And(ContainElement("w2"), Not(ContainElement("w3"))))
			})
		})
	}
}
