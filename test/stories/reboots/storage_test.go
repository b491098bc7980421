// SPDX-License-Identifier: Apache-2.0

package reboots_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/util/intstr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
)

const longhornIsNotReady = "Waiting for Longhorn on node w1"

var storageStories = map[string]bubble.Story{
	"replica-fails-during-the-drain": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"cp1", "w1"})
		c.RequestReboot("w1")
		c.RunTo("w1", nodeops.StepDrain)
		sim.StallRebuilds(true)
		bubble.Must(sim.FailReplica(c.Ctx, "data-0", "cp1"))
		c.Reports(bubble.Postponed, "the drain was undone: the reboot is not safe: 1 volume blocks node w1")
		sim.StallRebuilds(false)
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
	"healing-is-aborted": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"cp1", "w1"})
		sim.StallRebuilds(true)
		c.RequestReboot("w1")
		c.Reports(bubble.Stuck, "step Heal", "waiting for Longhorn to rebuild its replica", "Longhorn makes no progress; repair it, or abort the operation")
		c.Abort("w1")
		c.Stops("the operation was aborted at step Heal")
		sim.StallRebuilds(false)
		c.Retry()
	}),
}

func TestRebootsWithLonghorn(t *testing.T) { bubble.Tell(t, storageStories) }
