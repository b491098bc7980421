// SPDX-License-Identifier: Apache-2.0

package availability_test

import (
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The manager is restarted at every step of the upgrade of a control-plane node and a worker, and at step Install while
// the installer runs. c.Upgraded requires that each node still installs and boots the new Talos exactly once.
func TestManagerKilledAtEachStepUpgradesEachNodeOnce(t *testing.T) {
	bubble.Shape{ControlPlanes: 3, Workers: 1}.Run(t, func(c *bubble.Cluster) {
		c.SetTalos("", bubble.TalosNext)

		for _, machine := range []string{"cp1", "w1"} {
			c.Node(machine).SetFaults(talossim.Faults{InstallTakes: 5 * bubble.Tick})

			for _, step := range []nodeops.Step{
				nodeops.StepPull, nodeops.StepPrepare, nodeops.StepDrain, nodeops.StepStopStorage, nodeops.StepInstall,
				nodeops.StepRecheck, nodeops.StepReboot, nodeops.StepVerify, nodeops.StepRestore, nodeops.StepEnd,
			} {
				c.RunTo(machine, step)

				if step == nodeops.StepInstall {
					c.RunFor(bubble.Tick)
				}

				c.RestartManagerAfter(bubble.Tick)
			}
		}

		c.Upgraded("")
	})
}

func TestNextNodePullsWhileAnotherIsUpgradedOnceTheImagesAreProven(t *testing.T) {
	bubble.Shape{Workers: 4}.Run(t, func(c *bubble.Cluster) {
		hasPulled := func(node *talossim.Node) bool {
			return node.CallCount("ImageService/Pull")+node.CallCount("ImagePull") > 0
		}
		pulledWhileInstalling := func(machine string) int {
			c.RunTo(machine, nodeops.StepInstall)
			c.RunFor(2 * bubble.Tick)

			return bubble.Count(c.Nodes("w"), hasPulled)
		}

		for _, node := range c.Nodes("w") {
			node.SetFaults(talossim.Faults{InstallTakes: 5 * bubble.Tick})
		}

		c.SetTalos("w", bubble.TalosNext)
		c.Expect(pulledWhileInstalling("w1")).To(Equal(1))
		c.Expect(pulledWhileInstalling("w2")).To(Equal(3))
		c.Upgraded("w")
	})
}

func TestKubernetesUpgradeWaitsForItsImagesAndNeedsNoReboot(t *testing.T) {
	bubble.Shape{}.Run(t, func(c *bubble.Cluster) {
		const kubelet = "kubelet:" + bubble.KubernetesNext

		c.Node("cp1").SetFaults(talossim.Faults{ImageMissing: kubelet})
		c.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
			tcp.Spec.Version = bubble.KubernetesNext
			tcp.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
		})
		c.Reports(bubble.Postponed, "failed to pull", kubelet)
		c.Expect(c.Node("cp1").CallCount("ApplyConfiguration")).To(BeZero())
		c.Repair()
		c.Converge()

		c.Expect(bubble.Count(c.Nodes(""), bubble.Stores(kubelet))).To(Equal(1))
		c.Expect(c.Nodes("")).To(HaveEach(HaveField("Boots()", 1)))
		c.Expect(c.Node("cp1").CallCount("ApplyConfiguration")).To(Equal(2*2), "each pass is tried and confirmed once")
	})
}

// Talos 1.12 has only the legacy Upgrade call, which also reboots the node. Each of three control-plane nodes must get
// one such call and no Reboot. The bubble's invariants fail the test if etcd loses quorum.
func TestLegacyUpgradeKeepsQuorum(t *testing.T) {
	bubble.Shape{ControlPlanes: 3, Talos: "v1.12.11"}.Run(t, func(c *bubble.Cluster) {
		c.SetTalos("", legacyTalos)
		c.Converge()

		for _, node := range c.Nodes("") {
			c.Expect(node.Version()).To(Equal(legacyTalos))
			c.Expect([]int{node.CallCount("Upgrade"), node.CallCount("Reboot")}).To(HaveExactElements(1, 0))
		}
	})
}

// StartManager adds a second active manager, as after a failure of leader election. c.Upgraded requires that each node
// still installs and boots the new Talos exactly once.
func TestTwoManagersUpgradeEachNodeOnce(t *testing.T) {
	bubble.Shape{ControlPlanes: 3, Workers: 1}.Run(t, func(c *bubble.Cluster) {
		c.StartManager()
		c.SetTalos("", bubble.TalosNext)
		c.Upgraded("")
	})
}

func TestMachineDeletedMidwayDoesNotBlockTheUpgrade(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		deleted := c.Node("w1")
		deleted.SetFaults(talossim.Faults{InstallHeld: true})
		c.SetTalos("w", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepInstall)
		c.RunFor(bubble.Tick)
		c.DeleteMachine("w1")
		c.Upgraded("w2")
		c.Expect(deleted.CallCount("Reboot")).To(BeZero())
	})
}

func TestNodeThatNeverReturnsStopsTheUpgradeUntilARetryEvenIfItIsDeleted(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		c.Node("w1").SetFaults(talossim.Faults{BootHangs: ":" + bubble.TalosNext})
		c.SetTalos("w", bubble.TalosNext)
		c.Reports(bubble.Stuck, "has not returned", "power-cycle it")
		c.StaysPut()
		c.Expect(c.Machine("w1").Annotations).To(HaveKey(clusterv1.MachineSkipRemediationAnnotation))
		c.Expect(c.Order()).To(HaveExactElements("w1"))

		c.DeleteMachine("w1")
		c.Stops("Machine w2: on Machine w1, which has been deleted: ", "the operation was stuck at step Reboot")
		c.Retry()
		c.Upgraded("w2")
	})
}

// The Cluster is paused while w1 installs one Talos release, and its target then changes to a later one. The node must
// not reboot during the pause. Afterward it boots the installed image before it installs the next, which makes two
// installs and, with the first, three boots.
func TestInstalledImageBootsBeforeATargetThatWasSetDuringAPause(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		pause := func(paused bool) {
			bubble.Edit(c, bubble.ClusterName, &clusterv1.Cluster{}, func(cluster *clusterv1.Cluster) { cluster.Spec.Paused = &paused })
		}

		node := c.Node("w1")
		node.SetFaults(talossim.Faults{InstallHeld: true})
		c.SetTalos("w1", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepInstall)
		c.RunFor(bubble.Tick)

		pause(true)
		c.SetTalos("w1", bubble.TalosLast)
		c.Repair()
		c.RunFor(5 * bubble.Tick)
		c.StaysPut()
		c.Expect(node.Boots()).To(Equal(1))

		pause(false)
		c.Converge()
		c.Expect(node.Version()).To(Equal(bubble.TalosLast))
		c.Expect(node.Boots()).To(Equal(3))
		c.Expect(c.Installs("w1")).To(Equal(2))
	})
}
