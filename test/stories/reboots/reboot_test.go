// SPDX-License-Identifier: Apache-2.0

package reboots_test

import (
	"net/http"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const drainTimedOut = "the drain timed out after 1m0s and was canceled"

var rebootStories = map[string]bubble.Story{
	"drain-times-out": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		unblock := c.BlockDrain("w1")
		c.RequestReboot("w1")
		c.Reports(bubble.Postponed, drainTimedOut, "PodDisruptionBudget", "default/guarded-w1", "set drain.skipSelectors or drain.timeoutSeconds")
		unblock()
	}),
	"two-blocked-drains-let-the-third-node-go": bubble.Shape{Workers: 3}.Story(func(c *bubble.Cluster) {
		// Each drain outlasts the delay before the other one is retried.
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Drain.TimeoutSeconds = 70 })

		unblockFirst, unblockSecond := c.BlockDrain("w1"), c.BlockDrain("w2")
		c.RequestReboot("w")
		c.RunTo("w3", nodeops.StepDrain)
		unblockFirst()
		unblockSecond()
	}),
	"reboot-is-rejected": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Node("w1").FailNext("Reboot", status.Error(codes.FailedPrecondition, "the method is not supported"))
		c.RequestReboot("w1")
		c.Stops("failed to reboot on request", "the method is not supported")
		c.Retry()
	}),
	"reboot-is-ignored": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		for range 4 {
			c.Node("w1").FailNext("Reboot", status.Error(codes.Unavailable, "the request is lost"))
		}

		c.RequestReboot("w1")
		c.Stops("the node ignored repeated requests to reboot")
		c.Retry()
	}),
	"reboot-hangs": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Node("w1").SetFaults(talossim.Faults{RebootHangs: true})
		c.SetTalos("w1", bubble.TalosNext)
		c.Reports(bubble.Stuck, "the reboot still hangs after 1m0s; check 'talosctl dmesg --nodes "+c.Node("w1").Address()+"' for a stuck mount, and power-cycle the node")
		c.Repair()
		c.Upgraded("w1")
	}),
	"node-does-not-return": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Node("w1").SetFaults(talossim.Faults{BootHangs: ":" + bubble.TalosFirst})
		c.RequestReboot("w1")
		c.Reports(bubble.Stuck, "the node has not returned after 1m0s. Check its console, and power-cycle it")
		c.DeleteMachine("w1")
	}),
	"uncordon-fails": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Node("w1").SetFaults(talossim.Faults{PodsLinger: true})
		c.RequestReboot("w1")
		c.Reports(bubble.Running, "waiting for pods to terminate: default/app-w1")
		c.Repair()
		c.RunTo("w1", nodeops.StepRestore)

		// As a webhook without a server would.
		c.Network.Reject(func(_ *talossim.Node, r *http.Request) int {
			if r.Method != http.MethodGet && r.URL.Path == "/api/v1/nodes/w1" {
				return http.StatusInternalServerError
			}

			return 0
		})
		c.Reports(bubble.Running, "failed to uncordon Node w1", "the request was denied")
		c.Network.EndpointDown.Store(true)
		c.Reports(bubble.Stuck, "step Restore", "Restore access to the workload cluster, or abort the operation. However, the control-plane endpoint is down")
		c.Repair()
	}),
}

// A reboot whose drain, call, boot or uncordon fails must be reported, and be able to finish once the obstacle is gone.
// Each story has its own assertions, must end with all nodes up to date, and must match the steps and calls in
// testdata/NAME.golden.
func TestReboots(t *testing.T) { bubble.Tell(t, rebootStories) }
