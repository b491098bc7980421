// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"bytes"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// failsWith makes a node unready for as long as it stores a config that contains mark.
func failsWith(c *bubble.Cluster, name, mark string) {
	c.EachTick(func() {
		bubble.SetFaults(c.Node(name), talossim.Faults{NodeNotReady: bubble.Stores(mark)(c.Node(name))})
	})
}

// insistOn gets a harmful patch onto the control plane.
func insistOn(c *bubble.Cluster, name, document string) {
	c.Patch(name, "cp", document)
	c.Stops(bubble.Reverted)
	c.Insist()
	c.Converge()
}

var takeBackStories = map[string]bubble.Story{
	"last-node-breaks-the-endpoint": bubble.ThreeControlPlanes.Story(func(c *bubble.Cluster) {
		c.EachTick(func() {
			c.Network.EndpointDown.Store(bubble.Count(c.Nodes("cp"), bubble.Runs(bubble.FirewallMark)) == 3)
		})
		c.TakesBack(func() { c.Patch("harm", "cp", bubble.Firewall) }, "the control-plane endpoint")
		c.DeletePatch("harm")
	}),
	"worker-fails-after-its-change": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		c.TakesBack(func() {
			c.Patch("harm", "w", bubble.Sysctl)
			c.RunTo("w1", nodeops.StepEnd)
			failsWith(c, "w1", bubble.SysctlMark)
		}, "Machine w1 is unhealthy")
		c.StaysPut()
		c.DeletePatch("harm")
	}),
	"file-stops-the-only-etcd-member": bubble.Shape{}.Story(func(c *bubble.Cluster) {
		c.TakesBack(func() { c.Patch("harm", "cp", wrongEtcdSubnet) }, "etcd")
		c.StaysPut()
		c.Expect(c.Node("cp1").Boots()).To(Equal(3))
		c.DeletePatch("harm")
	}),
	"patch-is-deleted-while-it-stops-the-only-etcd-member": bubble.Shape{}.Story(func(c *bubble.Cluster) {
		before := c.Node("cp1").Config()
		c.Patch("harm", "cp", wrongEtcdSubnet)
		c.RunTo("cp1", nodeops.StepVerify)
		c.DeletePatch("harm")
		c.Converge()
		c.Expect(bytes.Equal(c.Node("cp1").Config(), before)).To(BeTrue())
		c.Expect(c.Node("cp1").Boots()).To(Equal(3))
	}),
	"failure-after-the-watch-period-changes-nothing": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Patch("sysctl", "w", bubble.Sysctl)
		c.Converge()
		c.RunFor(bubble.Timing.Watch)
		c.Node("w1").SetFaults(bubble.NotReady)
		c.Reports(controlplanev1.PlanUpToDateReason, "not all are healthy: Machine w1")
		c.StaysPut()
		c.Repair()
	}),
}

// A change whose harm shows only after it was confirmed must be reverted on every node that has it, unless its watch
// period has ended. Each story has its own assertions, must end with all nodes up to date, and must match the steps and
// calls in testdata/NAME.golden.
func TestHarmfulChangesAreTakenBack(t *testing.T) { bubble.Tell(t, takeBackStories) }

// A change stays watched for its full period, whatever changes follow. After each kind of later change, w1 fails
// because of the first one, which must still be taken back.
func TestLaterChangeDoesNotShortenAWatch(t *testing.T) {
	const label = "{kind: KubeNodeConfig, kubeNodeConfig: {labels: {rack: r1}}}"

	for name, later := range map[string]func(*bubble.Cluster){
		"a label on all nodes":      func(c *bubble.Cluster) { c.Patch("later", "w", label); c.Converge() },
		"a label on the other node": func(c *bubble.Cluster) { c.Patch("later", "w2", label); c.Converge() },
		"a watched change":          func(c *bubble.Cluster) { c.Patch("later", "w1", bubble.Firewall); c.Converge() },
		"a change that still waits": func(c *bubble.Cluster) { c.Lock("w1"); c.Patch("later", "w1", label); c.RunFor(2 * bubble.Tick) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
				c.TakesBack(func() {
					c.Patch("harm", "w", bubble.Sysctl)
					c.Converge()
					later(c)
					c.Expect(c.Plan().WatchedUntil).To(BeTemporally(">", time.Now()))

					failsWith(c, "w1", bubble.SysctlMark)
					c.Reports(controlplanev1.OperationFailedReason)
					c.Unlock("w1")
				}, "Machine w1 is unhealthy")
				c.DeletePatch("harm")
			})
		})
	}
}

// A sysctl is still in its watch period when a second patch fails and is undone. If the node then fails because of the
// sysctl, that earlier change must still be taken back.
func TestLaterChangeThatFailsItsOwnChecksLeavesTheEarlierOneWatched(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		c.RestartManagerWith(func(r *nodeoperations.Reconciler) { r.OperationTiming.Watch = 5 * time.Minute })
		c.Patch("sysctl", "w", bubble.Sysctl)
		c.Converge()
		c.TakesBack(func() { c.Patch("harm", "w", bubble.BlockAll) }, "failed to apply")

		failsWith(c, "w1", bubble.SysctlMark)
		c.Stops("an earlier change is recent enough to be the cause")
		c.RunUntil("the earlier change is taken back", func() bool { return !bubble.Stores(bubble.SysctlMark)(c.Node("w1")) })
		c.DeletePatch("harm")
		c.DeletePatch("sysctl")
	})
}
