// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The user insists on a firewall that blocks etcd, and quorum is lost once two nodes reboot. Deleting the patch must
// revert all three nodes although the Kubernetes API is down.
func TestLostQuorumReturnsWhenThePatchIsDeleted(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		insistOn(c, "harm", bubble.BlockEtcd)
		bubble.Must(errors.Join(c.Node("cp1").Crash(c.Ctx), c.Node("cp2").Crash(c.Ctx)))
		c.Reports(controlplanev1.EndpointDownReason)

		// All three nodes go back at once. Without delays, the first one would start an API server between the check and the
		// call of another.
		for _, node := range c.Nodes("cp") {
			node.UseDelays(2)
		}

		c.DeletePatch("harm")
		c.Converge()
		c.Expect(c.Audit.Transcript()).To(MatchRegexp(`(?s)cp1  ends: Reverted.*cp2  ends: Reverted.*cp3  ends: Reverted`))
	})
}

// Deleting a harmful patch must repair the cluster even while another change has stopped at its reboot. The test has no
// final assertion, because Run requires the cluster to converge at the end.
func TestHarmfulPatchIsRemovedFromNodesEvenWhileARebootIsPending(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		insistOn(c, "harm", bubble.BlockEtcd)

		// The first rebooted node cannot rejoin etcd through the firewall, which stops the rollout.
		c.Patch("environment", "cp1", bubble.Environment)
		c.RunUntil("the rollout has stopped", func() bool {
			return c.Plan().Reason == bubble.Stuck || c.Plan().Reason == controlplanev1.OperationFailedReason
		})
		c.DeletePatch("harm")
	})
}

func TestUnreachableControlPlaneEndpointIsReportedInThePlan(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		c.Node("cp1").PowerOff()
		c.RunFor(3 * bubble.Timing.Tolerance)
		c.Expect(c.Plan().Summary).To(And(HaveField("Reason", controlplanev1.EndpointDownReason), HaveField("Message", ContainSubstring("endpoint is down"))))
		c.Expect(c.Metric("ichor_control_plane_endpoint_up")).To(ConsistOf(0.0))
		c.Repair()
		c.Converge()
		c.Expect(c.Metric("ichor_control_plane_endpoint_up")).To(ConsistOf(1.0))
	})
}

// On a healthy cluster, deleting a patch is an ordinary change and not an urgent revert. If it cuts the first node off,
// it is undone there and the rollout stops, so both workers keep the firewall.
func TestDeletingAPatchOnAHealthyClusterIsCheckedLikeAnyChange(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		c.Patch("firewall", "w", bubble.Firewall)
		c.Converge()
		c.RunFor(bubble.Timing.Watch)

		// The network has changed since, so that the previous settings now cut a node off.
		c.EachTick(func() {
			for _, node := range c.Nodes("w") {
				bubble.SetFaults(node, talossim.Faults{Unreachable: !bubble.Runs(bubble.FirewallMark)(node)})
			}
		})
		c.DeletePatch("firewall")
		c.Stops(bubble.Reverted)
		c.RunFor(bubble.Timing.Watch + bubble.Timing.Settle)

		// An unrelated outage of the endpoint must not cause the failed revert to be forced onto the workers as urgent.
		c.Network.EndpointDown.Store(true)
		c.RunFor(4 * bubble.Timing.Tolerance)
		c.Network.EndpointDown.Store(false)
		c.Stops(bubble.Reverted)

		c.Expect(bubble.Count(c.Nodes("w"), bubble.Runs(bubble.FirewallMark))).To(Equal(2))
		c.Expect(c.Order()).To(HaveLen(3), "one operation more than the two for the patch")
		c.Patch("firewall", "w", bubble.Firewall)
	})
}

// Worker w1 becomes unhealthy after a change, which is then taken back. Deleting w1 must not restart the rollout: the
// failure moves to w2, and no worker runs the change.
func TestRolloutStaysStoppedWhenTheFailedMachineIsDeleted(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		c.Patch("sysctl", "w", bubble.Sysctl)
		c.Converge()
		c.Node("w1").SetFaults(bubble.NotReady)
		c.RunTo("w2", nodeops.StepEnd)
		c.DeleteMachine("w1")
		c.RunUntil("w1 is gone", func() bool { return len(c.Machines()) == 2 })
		c.Stops("Machine w2: on Machine w1, which has been deleted: failed to", "Machine w1 is unhealthy")
		c.StaysPut()
		c.Expect(bubble.Count(c.Nodes("w"), bubble.Runs(bubble.SysctlMark))).To(BeZero())
		c.DeletePatch("sysctl")
	})
}

// The endpoint is expected to be down while the only API server restarts. The change must stay, so the cluster sees one
// operation and no second one that takes it back.
func TestBriefEndpointOutageAfterTheOnlyAPIServerRestartsTakesNothingBack(t *testing.T) {
	bubble.Shape{}.Run(t, func(c *bubble.Cluster) {
		c.Patch("flag", "cp", bubble.APIServerFlag)
		c.RunTo("cp1", nodeops.StepTry)
		c.Network.EndpointDown.Store(true)
		c.RunFor(4 * bubble.Timing.Tolerance)
		c.Repair()
		c.Converge()
		c.Expect(c.Order()).To(HaveLen(1))
	})
}

// An urgent revert skips the usual checks, because the change may be what harms the cluster. A worker's patch cannot
// explain a failed etcd member, so deleting it while cp3 is off must not use the urgent step, Revert.
func TestFailedEtcdMemberDoesNotMakeTheRevertOfWorkersUrgent(t *testing.T) {
	bubble.Shape{ControlPlanes: 3, Workers: 1}.Run(t, func(c *bubble.Cluster) {
		c.Patch("firewall", "w", bubble.Firewall)
		c.Converge()
		c.RunFor(bubble.Timing.Watch)
		c.Node("cp3").PowerOff()
		c.RunFor(5 * bubble.Timing.Tolerance)
		c.DeletePatch("firewall")
		c.RunFor(5 * bubble.Timing.Tolerance)
		c.Repair()
		c.Converge()
		c.Expect(c.Audit.Transcript()).NotTo(ContainSubstring("Revert"))
	})
}

// throughAPID is the layout that init writes: the manager reaches the worker through the only control-plane node.
var throughAPID = bubble.Shape{Workers: 1, Prepare: func(c *bubble.Cluster) {
	bubble.Edit(c, bubble.ClusterName, &bootstrapv1.TalosClusterConfig{}, func(config *bootstrapv1.TalosClusterConfig) {
		config.Spec.TalosAPI.Endpoints = []string{c.Node("cp1").Address()}
	})
}}

// Workers are reached through the only control-plane node here, so they are unreachable while it reboots. That must not
// be blamed on a worker's change, whenever the reboot is requested: each node has one operation, and nothing is undone.
func TestRebootOfTheOnlyControlPlaneNodeTakesNoWorkerChangeBack(t *testing.T) {
	t.Parallel()

	for name, timeOfRequest := range map[string]func(*bubble.Cluster){
		"during the change": func(c *bubble.Cluster) { c.RunTo("w1", nodeops.StepTry) },
		"before the change": func(*bubble.Cluster) {},
		"during the watch":  (*bubble.Cluster).Converge,
	} {
		t.Run(name, func(t *testing.T) {
			throughAPID.Run(t, func(c *bubble.Cluster) {
				c.Patch("sysctl", "w", bubble.Sysctl)
				timeOfRequest(c)
				c.RequestReboot("cp")

				// The boot takes longer than a node may be unreachable.
				c.Node("cp1").SetFaults(talossim.Faults{BootHangs: ":" + bubble.TalosFirst})
				c.RunTo("cp1", nodeops.StepReboot)
				c.RunFor(5 * bubble.Timing.Tolerance)
				c.Node("cp1").PowerOff()
				c.Repair()

				c.Converge()
				c.Expect(c.Order()).To(ConsistOf("cp1", "w1"))
				c.Expect(c.Audit.Transcript()).NotTo(ContainSubstring("Undo"))
			})
		})
	}
}

// Workers are reached through the only control-plane node here, so their failures are excused while it reboots. That
// must not apply during its drain: w1 fails with its recent change then, and the change must be taken back.
func TestHarmToWorkersIsNoticedWhileTheOnlyControlPlaneNodeDrains(t *testing.T) {
	throughAPID.Run(t, func(c *bubble.Cluster) {
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Drain.TimeoutSeconds = 600 })
		c.Patch("sysctl", "w", bubble.Sysctl)
		c.Converge()

		unblock := c.BlockDrain("cp1")
		c.RequestReboot("cp")
		c.RunTo("cp1", nodeops.StepDrain)
		failsWith(c, "w1", bubble.SysctlMark)
		c.RunFor(8 * bubble.Timing.Tolerance)
		c.Expect(bubble.Count(c.Nodes("w"), bubble.Stores(bubble.SysctlMark))).To(BeZero())

		unblock()
		c.DeletePatch("sysctl")
	})
}

// Each seed picks a patch that breaks the control plane or the worker. The helper survives rolls it out among random
// events and deletes it, after which the cluster must converge.
func TestRandomSequencesRestoreTheClusterOnceAHarmfulPatchIsDeleted(t *testing.T) {
	bubble.OneWorker.RunSeeds(t, func(c *bubble.Cluster, random *rand.Rand) {
		c.BreaksAtBoot("w1", bubble.EnvironmentMark)
		survives(c, random, bubble.Pick(random,
			func() { c.Patch("harm", "cp", crashingAPIServer) }, func() { c.Patch("harm", "cp", wrongEtcdSubnet) },
			func() { c.Patch("harm", "w", bubble.Environment) }, func() { c.Patch("harm", "w", bubble.BlockAll) },
		))
	})
}

// Each seed picks a patch that breaks the API servers or etcd. The helper survives rolls it out among random events and
// deletes it, after which the cluster must converge.
func TestRandomSequencesRestoreQuorumOnceAHarmfulPatchIsDeleted(t *testing.T) {
	bubble.ThreeControlPlanes.RunSeeds(t, func(c *bubble.Cluster, random *rand.Rand) {
		survives(c, random, bubble.Pick(random,
			func() { c.Patch("harm", "cp", crashingAPIServer) }, func() { c.Patch("harm", "cp", wrongEtcdSubnet) },
			func() { c.Patch("harm", "cp", bubble.BlockEtcd) }, func() { insistOn(c, "harm", bubble.BlockEtcd) },
		))
	})
}

// survives restarts nodes and the manager while a patch named harm exists. Once it is deleted, each node must return to
// its config and keep it.
func survives(c *bubble.Cluster, random *rand.Rand, harm func()) {
	before := map[*talossim.Node][]byte{}
	returned := map[*talossim.Node]bool{}
	for _, node := range c.Nodes("") {
		before[node] = node.Config()
	}

	harm()

	for range 1 + random.IntN(3) {
		c.RunFor(time.Duration(1+random.IntN(15)) * bubble.Tick)
		bubble.Pick(random,
			func() { bubble.Must(bubble.Pick(random, c.Nodes("")...).Crash(c.Ctx)) },
			func() { c.RestartManagerAfter(bubble.Pick(random, bubble.Tick, time.Minute)) },
		)()
	}

	restored := func(n *talossim.Node) bool { return bytes.Equal(n.Config(), before[n]) }

	c.DeletePatch("harm")
	c.EachTick(func() {
		for node := range before {
			c.Expect(returned[node] && !restored(node)).To(BeFalse(), "%s has the harmful config again", node.Name())
			returned[node] = restored(node) && c.Machine(node.Name()).Annotations[controlplanev1.OperationAnnotation] == ""
		}
	})
	c.Converge()
	c.Expect(bubble.Count(c.Nodes(""), restored)).To(Equal(len(before)))
}

// Two of three control-plane nodes lose power while a worker's change is checked, or while it is watched. The change
// must stay, and the rollout must end without a retry once they are back.
func TestLostQuorumTakesNoChangeBack(t *testing.T) {
	for name, reach := range map[string]func(*bubble.Cluster){
		"during the checks": func(c *bubble.Cluster) { c.RunTo("w1", nodeops.StepVerify) },
		"during the watch":  (*bubble.Cluster).Converge,
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Shape{ControlPlanes: 3, Workers: 1}.Run(t, func(c *bubble.Cluster) {
				c.Patch("environment", "w", bubble.Environment)
				reach(c)
				c.Node("cp2").PowerOff()
				c.Node("cp3").PowerOff()
				c.RunFor(20 * bubble.Timing.Tolerance)
				c.Expect(c.Plan().InsistID).To(BeEmpty(), "no change is blamed")
				c.Repair()
				c.Converge()
				c.Expect(c.Order()).To(HaveExactElements("w1"))
			})
		})
	}
}

// Two of three control-plane nodes lose power while an upgraded worker is checked, and stay off past every deadline.
func TestLostQuorumFailsNoUpgrade(t *testing.T) {
	bubble.Shape{ControlPlanes: 3, Workers: 1}.Run(t, func(c *bubble.Cluster) {
		c.SetTalos("w1", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepVerify)
		c.Node("cp2").PowerOff()
		c.Node("cp3").PowerOff()
		c.RunFor(2 * bubble.TimeoutSeconds * time.Second)

		state, err := nodeops.StateOf(c.Machine("w1"))
		c.Expect(err).NotTo(HaveOccurred())
		c.Expect(state.Failed()).To(BeFalse())
		c.Expect(state.Record.Message).To(ContainSubstring("lost its quorum"))

		c.Repair()
		c.Upgraded("w1")
	})
}
