// SPDX-License-Identifier: Apache-2.0

package reboots_test

import (
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"k8s.io/apimachinery/pkg/util/intstr"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

var upgradeStories = map[string]bubble.Story{
	"upgrade-does-not-boot": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		c.Node("w1").SetFaults(talossim.Faults{BootFails: ":" + bubble.TalosNext})
		c.SetTalos("w", bubble.TalosNext)
		c.Stops("the node rolled back to Talos " + bubble.TalosFirst + " instead of running " + bubble.TalosNext + "; check its console log")
		c.StaysPut()
		c.Repair()
		c.Retry()
		c.Upgraded("w2")
	}),
	"upgrade-is-not-ready": bubble.ThreeControlPlanes.Story(func(c *bubble.Cluster) {
		c.Node("cp1").SetFaults(bubble.NeverReady)
		c.SetTalos("", bubble.TalosNext)
		c.Stops(bubble.RolledBack)
		c.SetTalos("", bubble.TalosFirst)
	}),
	"upgrade-is-canceled-while-not-ready": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.ReadyTimeoutSeconds = 3600 })
		c.Node("w1").SetFaults(bubble.NeverReady)
		c.SetTalos("w1", bubble.TalosNext)
		c.Reports(bubble.Running, "waiting for the node to become ready")
		c.SetTalos("w1", bubble.TalosFirst)
	}),
	"upgrade-is-canceled-during-the-drain": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.SetTalos("w1", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepDrain)
		c.SetTalos("w1", bubble.TalosFirst)
	}),
	"rollback-does-not-start": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Node("w1").SetFaults(bubble.NeverReady)
		c.SetTalos("w1", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepRollback)
		c.RestartManagerAfter(bubble.Tick)
		c.Reports(bubble.Stuck, "the node did not reboot for the rollback; run 'talosctl reboot --nodes ", "' only if it then still runs Talos "+bubble.TalosNext)
		c.SetTalos("w1", bubble.TalosFirst)
		c.DeleteMachine("w1")
	}),
	"pull-fails": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Node("w1").SetFaults(talossim.Faults{PullFails: "the registry does not respond"})
		c.SetTalos("w1", bubble.TalosNext)
		c.Reports(bubble.Postponed, "failed to pull", "check that the image exists", "the registry does not respond", "retrying at")
		c.Repair()
		c.Upgraded("w1")
	}),
	"install-fails": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		c.Node("w1").SetFaults(talossim.Faults{InstallExitCode: 1})
		c.SetTalos("w", bubble.TalosNext)
		c.Stops("failed to install", "exited with code 1", "clusterctl ichor retry w1")
		c.Repair()
		c.Retry()
		c.Upgraded("w2")
	}),
	"install-fails-after-the-boot-default": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Node("w1").SetFaults(talossim.Faults{BootEntryFails: true})
		c.SetTalos("w1", bubble.TalosNext)
		c.Stops("failed to install")
		c.SetTalos("w1", bubble.TalosFirst)
		c.Converge()
		c.Expect(c.Plan().Warnings).To(ContainElement(ContainSubstring("its next boot may start Talos " + bubble.TalosNext)))
		c.SetTalos("w1", bubble.TalosNext)
		c.Upgraded("w1")
	}),
	"rollback-with-a-power-cycle": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.RebootMode = controlplanev1.PowerCycleReboot })
		c.Node("w1").SetFaults(bubble.NeverReady)
		c.SetTalos("w1", bubble.TalosNext)
		c.Stops(bubble.RolledBack)
		c.SetTalos("w1", bubble.TalosFirst)
	}),
	"earlier-patch-release-on-request": bubble.Shape{Workers: 1, Talos: bubble.TalosLast}.Story(func(c *bubble.Cluster) {
		c.SetTalos("", bubble.TalosNext)
		c.Reports(controlplanev1.UpgradeUnsupportedReason, "set spec.talos.allowDowngradeTo of the TalosClusterConfig to "+bubble.TalosNext)
		c.StaysPut()
		bubble.Edit(c, bubble.ClusterName, &bootstrapv1.TalosClusterConfig{}, func(config *bootstrapv1.TalosClusterConfig) {
			config.Spec.Talos.AllowDowngradeTo = bubble.TalosNext
		})
		c.Upgraded("")
	}),
	"install-never-arrives": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.SetTalos("w1", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepInstall)
		c.RestartManagerAfter(bubble.Tick)
		c.Converge()
		c.Expect(c.Node("w1").Version()).To(Equal(bubble.TalosNext))
		c.Expect(c.Installs("w1")).To(Equal(1))
	}),
	"administrator-boots-the-old-image": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.SetTalos("w1", bubble.TalosNext)
		c.Upgraded("w1")
		c.Talosctl("w1", func(api machineapi.MachineServiceClient) error {
			_, err := api.Rollback(c.Ctx, &machineapi.RollbackRequest{})

			return err
		})
		c.Reports(controlplanev1.OperationFailedReason, "Machine w1", "now runs "+bubble.TalosFirst)
		c.StaysPut()
		c.SetTalos("w1", bubble.TalosFirst)
	}),
	"first-node-of-a-pool-is-not-ready": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) {
			spec.Order.Canary = controlplanev1.CanaryPerPool
			spec.MaxUnavailableWorkers = new(intstr.FromString("100%"))
		})
		c.Node("w1").SetFaults(bubble.NeverReady)
		c.SetTalos("w", bubble.TalosNext)
		c.Stops(bubble.RolledBack)
		c.StaysPut()
		c.SetTalos("w", bubble.TalosFirst)
	}),
	"etcd-storage-version-prevents-a-rollback": bubble.Shape{Talos: "v1.13.9"}.Story(func(c *bubble.Cluster) {
		c.Node("cp1").SetFaults(bubble.NeverReady)
		c.SetTalos("cp1", bubble.TalosNext)
		c.Reports(bubble.Stuck, "not rolled back", "etcd's storage version")
		c.Repair()
	}),
	"etcd-member-fails-after-the-install": bubble.ThreeControlPlanes.Story(func(c *bubble.Cluster) {
		c.SetTalos("cp1", bubble.TalosNext)
		c.RunTo("cp1", nodeops.StepRecheck)
		c.Node("cp2").PowerOff()
		c.RunTo("cp1", nodeops.StepEnd)
		c.Reports(bubble.Postponed, "the drain was canceled: the reboot is not safe: all other etcd members must be healthy")
		c.Repair()
		c.Upgraded("cp1")
	}),
}

// A Talos upgrade that fails or is canceled at any step must be reported, and be rolled back only if that is safe. Each
// story has its own assertions, must end with all nodes up to date, and must match the steps and calls in
// testdata/NAME.golden.
func TestTalosUpgrades(t *testing.T) { bubble.Tell(t, upgradeStories) }

func TestTalosIsUpgradedByOneMinorAtATimeAndNeverDowngraded(t *testing.T) {
	bubble.Shape{Workers: 1, Talos: "v1.12.11"}.Run(t, func(c *bubble.Cluster) {
		c.SetTalos("", bubble.TalosNext)
		c.Reports(controlplanev1.UpgradeUnsupportedReason, "first upgrade to the latest patch release of v1.13")

		for _, version := range []string{"v1.13.9", bubble.TalosNext} {
			c.SetTalos("", version)
			c.Converge()
		}

		c.SetTalos("", "v1.13.9")
		c.Reports(controlplanev1.UpgradeUnsupportedReason, "is a downgrade", "set the version to")
		c.StaysPut()
		c.SetTalos("", bubble.TalosNext)

		c.Expect(c.Order()).To(HaveExactElements("cp1", "w1", "cp1", "w1"))

		for _, node := range c.Nodes("") {
			c.Expect([]int{node.CallCount("Upgrade"), node.CallCount("Reboot")}).To(HaveEach(1), "Talos 1.12 alone gets the legacy call")
		}
	})
}

// A node never becomes ready with a new schematic. When the user removes that schematic, Ichor must roll the node back
// without waiting for the ready timeout of an hour, and without a second upgrade.
func TestRevertedSchematicRollsBackANodeThatNeverBecameReady(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		setPools := func(pools ...bootstrapv1.TalosPool) {
			bubble.Edit(c, bubble.ClusterName, &bootstrapv1.TalosClusterConfig{}, func(config *bootstrapv1.TalosClusterConfig) { config.Spec.Talos.Pools = pools })
		}

		node := c.Node("w1")
		node.SetFaults(talossim.Faults{NeverReady: bubble.Schematic})
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.ReadyTimeoutSeconds = 3600 })
		setPools(bootstrapv1.TalosPool{Name: "pool", MachineSelector: c.Selector("w1"), SchematicID: bubble.Schematic})
		c.Reports(bubble.Running, "schematic "+bubble.Schematic[:8], "waiting for the node to become ready")

		setPools()
		c.Converge()
		c.Expect([]int{node.CallCount("Reboot"), node.CallCount("Rollback")}).To(HaveEach(1))
	})
}

// Ichor taints the nodes that a rollout will drain later, so that evicted pods avoid them and move only once. The
// taints must be removed whenever the rollout cannot reach those nodes. tainted lets the manager act, and lists the
// tainted nodes.
func TestNodesAreTaintedOnlyWhileARunningRolloutHasYetToDrainThem(t *testing.T) {
	bubble.Shape{Workers: 3}.Run(t, func(c *bubble.Cluster) {
		tainted := func() []string {
			c.RunFor(bubble.Tick)

			return slices.DeleteFunc([]string{"cp1", "w1", "w2", "w3"}, func(name string) bool { return !c.Tainted(name) })
		}

		// An upgrade of all nodes is postponed at its first node.
		c.Node("cp1").SetFaults(talossim.Faults{PullFails: "the registry does not respond"})
		c.SetTalos("", bubble.TalosNext)
		c.Reports(bubble.Postponed)
		c.Expect(tainted()).To(BeEmpty(), "the rollout cannot move")

		// Now only the workers are upgraded, in the order w1, w2, w3. Each loses its taint when its turn comes.
		c.Node("w2").SetFaults(bubble.NeverReady)
		unblock := c.BlockDrain("w1")
		c.SetTalos("w", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepDrain)
		c.Expect(tainted()).To(ConsistOf("w2", "w3"))

		unblock()
		c.RunTo("w2", nodeops.StepVerify)
		c.Expect(tainted()).To(ConsistOf("w3"))

		// w2 never becomes ready, so it is rolled back and the rollout stops.
		c.Stops(bubble.RolledBack)
		c.Expect(tainted()).To(BeEmpty(), "the rollout has failed")

		// A retry taints w3 again, until the user locks that Machine.
		c.Retry()
		c.RunTo("w2", nodeops.StepVerify)
		c.Expect(tainted()).To(ConsistOf("w3"))

		c.Lock("w3")
		c.Expect(tainted()).To(BeEmpty(), "the node is locked")
		// The cluster must be able to converge when the test ends.
		c.Repair()
		c.Unlock("w3")
	})
}
