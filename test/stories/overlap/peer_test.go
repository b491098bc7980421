// SPDX-License-Identifier: Apache-2.0

package overlap_test

import (
	"math/rand/v2"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/cluster-api/util/conditions"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const needsPeer = "The data of node w1 needs its copies on w2, where Talos does not respond"

// w2 has the only other replica. Kubernetes and Longhorn notice its power cut only after the grace period of the node
// monitor, so Ichor must query the node itself.
func TestStorageNodeDoesNotRebootJustAfterItsPeerHasLostPower(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		c.InstallLonghorn("cp1", []string{"w1", "w2"})
		c.Node("w2").PowerOff()
		c.RequestReboot("w1")

		c.Reports(controlplanev1.StorageUnsafeReason, needsPeer)
		c.RunFor(time.Minute)
		c.Expect(c.Node("w1").CallCount("Reboot")).To(BeZero())
		c.Expect(c.Cordoned("w1")).To(BeFalse())

		c.Repair()
		c.Retry()
		c.Converge()
		c.Expect(c.Node("w1").CallCount("Reboot")).To(Equal(1))
	})
}

// The only other replica's node stops responding at some step of w1's reboot, which then goes on 0 to 60 seconds later.
// The drain precedes the last check, so no reboot may be sent.
func TestNoRebootIsSentAfterAPeerHasStoppedResponding(t *testing.T) {
	for name, test := range map[string]struct {
		start func(*bubble.Cluster)
		steps []nodeops.Step
		stop  func(*talossim.Node)
	}{
		"requested reboot": {
			start: func(c *bubble.Cluster) { c.RequestReboot("w1") },
			steps: []nodeops.Step{nodeops.StepPrepare, nodeops.StepDrain, nodeops.StepStopStorage},
			stop:  func(peer *talossim.Node) { peer.PowerOff() },
		},
		"installed upgrade": {
			start: func(c *bubble.Cluster) { c.SetTalos("w1", bubble.TalosNext) },
			steps: []nodeops.Step{nodeops.StepRecheck},
			// The storage of w1 has stopped by then, so a power cut would make the volume unreadable whatever Ichor does.
			stop: func(peer *talossim.Node) { peer.SetFaults(talossim.Faults{BlackHole: true}) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.TwoWorkers.RunSeeds(t, func(c *bubble.Cluster, random *rand.Rand) {
				c.InstallLonghorn("cp1", []string{"w1", "w2"})

				step := bubble.Pick(random, test.steps...)
				longest := bubble.Pick(random, 5, 60) // Within 5 seconds, no status has changed.
				delay := time.Duration(random.IntN(longest+1)) * time.Second

				test.start(c)
				c.RunTo("w1", step)
				test.stop(c.Node("w2"))
				<-time.After(delay)

				c.RunFor(time.Minute)
				c.Expect(c.Node("w1").CallCount("Reboot")).To(BeZero(), "%s before step %s", delay, step)

				c.Repair()
				c.Retry()
				c.RunUntil("w1 has rebooted", func() bool { return c.Node("w1").Boots() == 2 })
			})
		})
	}
}

// The deletion of w1 needs no eviction, because it is off. It relies on the replica on w2, whose status is healthy.
func TestDeletionIsNotReleasedWhileItsPeerDoesNotRespond(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		sim := c.InstallLonghorn("cp1", []string{"w1", "w2"})
		c.ProtectMachines(c.API)

		c.Node("w1").PowerOff()
		c.RunFor(2 * time.Minute)
		c.Node("w2").SetFaults(talossim.Faults{BlackHole: true})
		c.DeleteMachine("w1")
		c.RunFor(30 * time.Second)
		c.Expect(conditions.GetMessage(c.Machine("w1"), controlplanev1.MachineStorageEvacuatedCondition)).To(HavePrefix(needsPeer))

		c.Node("w2").SetFaults(talossim.Faults{})
		c.RunUntil("w1 is gone", func() bool { return len(c.Machines()) == 2 })

		bubble.Must(sim.SetSetting(c.Ctx, model.SettingReplenishmentWait, "0"))
		c.RunFor(time.Minute)
	})
}
