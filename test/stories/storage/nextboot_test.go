// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// clone comes first by name, so that a boot prefers it to its original.
var clone = talossim.Disk{Name: "vdaa", Size: 1921e9, Serial: "clone", Transport: "nvme"}

// wholeDiskAndEmptyBay gives w1 a whole-disk volume on its only NVMe disk. ReplaceDisk then plugs in a blank spare.
func wholeDiskAndEmptyBay() bubble.Shape {
	disks := []talossim.Disk{
		{Name: "vda", Size: 20e9},
		{Name: "vdb", Size: 1920e9, Serial: "first", Transport: "nvme"},
		{Name: "vdc", Size: 1920e9, Serial: "spare", Transport: "nvme"},
	}

	return bubble.Shape{Workers: 1, Disks: map[string][]talossim.Disk{"w1": disks}, Prepare: func(c *bubble.Cluster) {
		c.Node("w1").LoseDiskAtBoot("vdc")

		object := &bootstrapv1.TalosStorage{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: "longhorn", Generation: 1}}
		object.Spec.ClusterName = bubble.ClusterName
		object.Spec.MachineSelector = c.Selector("w")
		object.Spec.Preset = bootstrapv1.StoragePresetLonghornV1
		object.Spec.Volume = bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumeDisk, DiskSelector: `disk.transport == "nvme"`}
		c.Create(object)
	}}
}

func narrowSelector(c *bubble.Cluster) {
	bubble.Edit(c, "longhorn", &bootstrapv1.TalosStorage{}, func(object *bootstrapv1.TalosStorage) { object.Spec.Volume.DiskSelector = `disk.serial == "first"` })
}

func powerCycle(c *bubble.Cluster) {
	c.Node("w1").PowerOff()
	c.Repair()
}

// Talos keeps the volume ready, so only the list of disks shows the loss. The upgrade waits, and the remedy that the
// message names ends the wait: a blank disk, a reboot, and the consent to the new volume.
func TestDiskThatVanishesFromAnIdleNodeIsReportedAndHoldsItsUpgrade(t *testing.T) {
	twoEqualDisks("").Run(t, func(c *bubble.Cluster) {
		c.Node("w1").PullDisk("vdb")
		c.Reports(controlplanev1.VolumeLostReason, "u-longhorn was on disk first, which the node no longer has", "reboot w1")

		c.SetTalos("w1", bubble.TalosNext)
		c.RunFor(2 * time.Minute)
		c.Expect(c.Node("w1").Boots()).To(Equal(1))

		c.RequestReboot("w1")
		c.Reports(controlplanev1.OperationStuckReason, "put in a blank one", "accept the new volume")
		c.Node("w1").ReplaceDisk()
		c.Reports(controlplanev1.OperationStuckReason, "has been replaced")
		c.Accept("w1", consents.LostVolume)
		c.RunUntil("w1 is upgraded", func() bool { return c.Node("w1").Version() == bubble.TalosNext })
	})
}

// The workload goes on writing to the original. No reboot may happen until the clone is gone, not even one that the
// user requests, or one whose upgrade is already installed.
func TestCloneBesideItsOriginalHoldsEveryReboot(t *testing.T) {
	for name, start := range map[string]func(*bubble.Cluster){
		"a request": func(c *bubble.Cluster) {
			c.Node("w1").CloneDisk("vdb", clone)
			c.RequestReboot("w1")
		},
		"an installed upgrade": func(c *bubble.Cluster) {
			c.SetTalos("w1", bubble.TalosNext)
			c.RunTo("w1", nodeops.StepInstall)
			c.Node("w1").CloneDisk("vdb", clone)
		},
	} {
		t.Run(name, func(t *testing.T) {
			twoEqualDisks("").Run(t, func(c *bubble.Cluster) {
				start(c)
				c.Reports(controlplanev1.VolumeLostReason, "u-longhorn is in use on disk first, and also exists on disk clone")
				c.RunFor(2 * time.Minute)
				c.Expect(c.Node("w1").Boots()).To(Equal(1))
				c.Expect(c.Cordoned("w1")).To(BeFalse())

				c.Node("w1").PullDisk(clone.Name)
				c.RunUntil("w1 has rebooted", func() bool { return c.Node("w1").Boots() == 2 })
				c.Converge()
				c.Expect(c.Node("w1").DiskOf("u-longhorn")).To(Equal("vdb"))
			})
		})
	}
}

func TestCloneThatAPowerCutPutsInItsOriginalsPlaceIsReported(t *testing.T) {
	twoEqualDisks("").Run(t, func(c *bubble.Cluster) {
		c.Node("w1").CloneDisk("vdb", clone)
		powerCycle(c)
		c.Reports(controlplanev1.VolumeLostReason, "is in use on disk clone", "Before the last boot it was on disk first")

		c.Node("w1").PullDisk(clone.Name)
		c.RequestReboot("w1")
		c.Converge()
		c.Expect(c.Node("w1").DiskOf("u-longhorn")).To(Equal("vdb"))
	})
}

func TestSpareDiskThatMatchesAWholeDiskVolumeHoldsTheReboot(t *testing.T) {
	for name, remedy := range map[string]func(*bubble.Cluster){
		"the selector is narrowed": narrowSelector,
		"the spare is removed":     func(c *bubble.Cluster) { c.Node("w1").PullDisk("vdc") },
	} {
		t.Run(name, func(t *testing.T) {
			wholeDiskAndEmptyBay().Run(t, func(c *bubble.Cluster) {
				before := identityAt(c, "w1", firstDisk)

				c.Node("w1").ReplaceDisk()
				c.Reports(controlplanev1.VolumeLostReason, "u-longhorn is in use on disk first", "also matches /dev/vdc")
				c.SetTalos("w1", bubble.TalosNext)
				c.RunFor(2 * time.Minute)
				c.Expect(c.Node("w1").Boots()).To(Equal(1))

				remedy(c)
				c.Upgraded("w1")
				c.Expect(identityAt(c, "w1", firstDisk)).To(Equal(before))
			})
		})
	}
}

func TestAdviceForTwoMatchingDisksIsNotToAddAThird(t *testing.T) {
	wholeDiskAndEmptyBay().Run(t, func(c *bubble.Cluster) {
		before := identityAt(c, "w1", firstDisk)

		c.Node("w1").ReplaceDisk()
		powerCycle(c)
		c.Reports(controlplanev1.VolumeLostReason, "multiple disks matched", "Remove the other disks, or narrow its diskSelector")

		narrowSelector(c)
		c.Converge()
		c.Expect(identityAt(c, "w1", firstDisk)).To(Equal(before))
	})
}

// The data disk is cloned to a larger one, which takes its slot while the node is off.
func TestVolumeThatHasMovedToACloneIsCalledByItsNewDisk(t *testing.T) {
	shape := wholeDiskAndEmptyBay()

	shape.Run(t, func(c *bubble.Cluster) {
		c.Node("w1").PowerOff()
		shape.Disks["w1"][1] = talossim.Disk{Name: "vdb", Size: 3840e9, Serial: "larger", Transport: "nvme"}
		c.Repair()
		c.RunFor(2 * time.Minute)
		c.Converge()
		c.Expect(c.Machine("w1").Annotations[controlplanev1.VolumesAnnotation]).To(ContainSubstring("disk larger"))
	})
}
