// SPDX-License-Identifier: Apache-2.0

package reboots_test

import (
	"context"
	"testing"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

var soleMember = bubble.Shape{Workers: 1, Talos: previousMinor}

// staysDown upgrades the only etcd member. Its new etcd runs once, so it cannot go back, and the faults then keep it
// from starting.
func staysDown(c *bubble.Cluster, faults talossim.Faults) {
	at(c, nodeops.StepVerify)
	c.RunFor(2 * bubble.Tick)
	c.Node("cp1").SetFaults(faults)
	bubble.Must(c.Node("cp1").Crash(c.Ctx))
	c.Reports(bubble.Stuck, "It is not rolled back", "Correct its config, or remove the cause and run 'clusterctl ichor reboot cp1 --namespace "+c.Namespace+" --cluster c'", "endpoint is down")
}

func abortWhileDown(c *bubble.Cluster) {
	staysDown(c, talossim.Faults{EtcdFails: onTarget})
	run(c, "abort", "cp1")
	c.Stops("aborted at step Verify")
	c.Expect(c.Cordoned("cp1")).To(BeTrue())
}

var repairStories = map[string]bubble.Story{
	"outage-ends-with-retry": soleMember.Story(func(c *bubble.Cluster) {
		staysDown(c, talossim.Faults{EtcdFails: onTarget})
		c.RunUntil("the previous image is overwritten", func() bool { return c.Installs("cp1") == 2 })
		c.Repair()
		c.StaysPut()
		run(c, "retry", "cp1")
	}),
	"outage-ends-with-abort-and-reboot": soleMember.Story(func(c *bubble.Cluster) {
		useHooks(c)
		abortWhileDown(c)
		c.StaysPut()
		c.Repair()
		run(c, "reboot", "cp1")
		c.RunTo("cp1", nodeops.StepAfterHook)
		c.Stops()
		run(c, "retry", "cp1")
	}),
	"outage-outlasts-the-first-retry": bubble.Shape{Workers: 1, Talos: previousMinor, Prepare: bubble.EvictsReplicas.Prepare}.Story(func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("w1", []string{"cp1"})
		abortWhileDown(c)
		run(c, "retry", "cp1")
		c.Reports(controlplanev1.EndpointDownReason, "stays cordoned", "'clusterctl ichor reboot cp1 --namespace "+c.Namespace+" --cluster c'")
		c.Repair()
		followRemedies(c)
		sim.EvictionHasEnded("cp1")
	}),
	"outage-ends-with-a-live-patch": soleMember.Story(func(c *bubble.Cluster) {
		staysDown(c, talossim.Faults{NTSBlocked: true})
		c.Patch("time", "cp1", "{kind: TimeSyncConfig, timeSyncConfig: {ntp: {servers: [ntp.example.com]}}}")
		c.RunUntil("the node is in service", func() bool { return !c.Cordoned("cp1") })
		c.Stops()
		run(c, "retry", "cp1")
	}),
	"outage-ends-with-a-patch-that-reboots": soleMember.Story(func(c *bubble.Cluster) {
		node := c.Node("cp1")

		staysDown(c, talossim.Faults{EtcdFails: onTarget})
		node.OnCall(func(_ context.Context, method string, _ any) {
			if method == "Reboot" && bubble.Stores(bubble.EnvironmentMark)(node) {
				node.SetFaults(talossim.Faults{})
			}
		})
		c.Patch("proxy", "cp1", bubble.Environment)
		c.RunUntil("the node is in service", func() bool { return !c.Cordoned("cp1") })
		c.Stops()
		run(c, "retry", "cp1")
	}),
}

// While the Kubernetes API is down, the user must still be able to repair the cluster with a retry, an abort and a
// reboot, or a patch. Each story has its own assertions, must end with all nodes up to date, and must match the steps
// and calls in testdata/NAME.golden.
func TestRepairsWithoutTheKubernetesAPI(t *testing.T) { bubble.Tell(t, repairStories) }
