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
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const firstDisk, secondDisk = "/var/mnt/longhorn", "/var/mnt/longhorn-b"

// twoEqualDisks gives each of two workers a volume for each of its data disks.
func twoEqualDisks(maxSize string) bubble.Shape {
	disks := []talossim.Disk{
		{Name: "vda", Size: 20e9},
		{Name: "vdb", Size: 1920e9, Serial: "first", Transport: "nvme"},
		{Name: "vdc", Size: 1920e9, Serial: "second", Transport: "nvme"},
	}

	return bubble.Shape{Workers: 2, Disks: map[string][]talossim.Disk{"w1": disks, "w2": disks}, Prepare: func(c *bubble.Cluster) {
		volume := bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumePartition, DiskSelector: `disk.transport == "nvme"`, MinSize: "100GiB", MaxSize: maxSize}

		object := &bootstrapv1.TalosStorage{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: "longhorn", Generation: 1}}
		object.Spec.ClusterName = bubble.ClusterName
		object.Spec.MachineSelector = c.Selector("w")
		object.Spec.Preset = bootstrapv1.StoragePresetLonghornV1
		object.Spec.Volume = volume
		object.Spec.AdditionalDisks = []bootstrapv1.StorageDisk{{Name: "b", Volume: volume}}
		c.Create(object)
	}}
}

func identityAt(c *bubble.Cluster, node, path string) string {
	id, _, _ := c.World.Mounted(node, path)

	return id
}

// Each worker has a volume on each of its two data disks, and w1 boots without one of them. Its reboot must stay stuck
// with the Node cordoned, so that w2 does not reboot. Once the disk is back, the same volume must be mounted.
// identityAt identifies the file system at a mount path.
func TestRebootWithoutADiskEndsOnlyOnceTheDiskIsBack(t *testing.T) {
	for disk, path := range map[string]string{"vdb": firstDisk, "vdc": secondDisk} {
		t.Run(disk, func(t *testing.T) {
			twoEqualDisks("").Run(t, func(c *bubble.Cluster) {
				before := identityAt(c, "w1", path)

				c.Node("w1").LoseDiskAtBoot(disk)
				c.RequestReboot("w")
				c.Reports(controlplanev1.OperationStuckReason, "Machine w1", "was on disk", "accept the new volume")
				c.Expect(c.Cordoned("w1")).To(BeTrue())
				c.Expect(identityAt(c, "w1", path)).To(BeEmpty(), "no new volume")
				c.Expect(c.Node("w2").Boots()).To(Equal(1))

				c.Node("w1").ReturnDisk()
				c.Converge()
				c.Expect(identityAt(c, "w1", path)).To(Equal(before))
			})
		})
	}
}

// If a disk is missing at boot, Talos recreates its volume on the other disk, and the reboot is stuck until the user
// accepts that. When the old disk returns, the volume exists twice, which holds an upgrade until one copy is gone. Both
// messages name both disks.
func TestReplacedAndDuplicatedVolumesAreReportedWithBothDisks(t *testing.T) {
	twoEqualDisks("90%").Run(t, func(c *bubble.Cluster) {
		c.Node("w1").LoseDiskAtBoot("vdb")
		c.RequestReboot("w1")
		c.Reports(controlplanev1.OperationStuckReason, "u-longhorn was on disk first, and has been replaced by another on disk second")
		c.Expect(c.Cordoned("w1")).To(BeTrue())

		c.Accept("w1", consents.LostVolume)
		c.Converge()
		c.Expect(c.Consents("w1")).To(BeEmpty())

		c.Node("w1").ReturnDisk()
		c.Reports(controlplanev1.VolumeLostReason, "u-longhorn is in use on disk second, and also exists on disk first")

		c.SetTalos("w1", bubble.TalosNext)
		c.RunFor(5 * time.Minute)
		c.Expect(c.Installs("w1")).To(BeZero())

		c.Node("w1").PullDisk("vdb")
		c.Converge()
		c.Expect(c.Node("w1").Version()).To(Equal(bubble.TalosNext))
	})
}

// w1 loses a Longhorn disk in its upgrade's reboot. Even with a replacement disk, it must stay cordoned and w2 must
// wait, because the data is gone. The upgrade continues only after the user accepts the new disk.
func TestDiskThatIsLostInAnUpgradeStopsItUntilANewOneIsAccepted(t *testing.T) {
	twoEqualDisks("").Run(t, func(c *bubble.Cluster) {
		c.LonghornSettings = map[string]string{model.SettingCreateDefaultDiskLabeled: "true"}
		c.InstallLonghorn("cp1", []string{"w1", "w2"})
		c.ProtectMachines(c.API)

		c.Node("w1").LoseDiskAtBoot("vdb")
		c.SetTalos("w", bubble.TalosNext)
		c.Reports(controlplanev1.OperationStuckReason, "u-longhorn was on disk first")

		c.Node("w1").ReplaceDisk()
		c.Reports(controlplanev1.OperationStuckReason, "has been replaced")
		c.Expect(c.Cordoned("w1")).To(BeTrue())
		c.Expect(c.Node("w2").Boots()).To(Equal(1))

		c.Accept("w1", consents.LostVolume)
		c.RunUntil("w1 is back in service", func() bool { return !c.Cordoned("w1") })
		c.Retry()
		c.Upgraded("w2")
		c.Expect(c.Node("w1").Version()).To(Equal(bubble.TalosNext))
	})
}

// Both volumes of each worker are on the first disk, which the plan reports as unsafe. A minSize that only the second
// disk satisfies moves one of them, but only on a node where the user has named that volume for erasure. The other
// volume keeps its identity.
func TestVolumeOnTheWrongDiskMovesOnceItsDataIsGivenUp(t *testing.T) {
	twoEqualDisks("90%").Run(t, func(c *bubble.Cluster) {
		kept, misplaced := identityAt(c, "w1", firstDisk), identityAt(c, "w1", secondDisk)
		c.Expect(c.Plan().Warnings).To(ContainElements(
			And(HavePrefix("Machine w1: volume u-longhorn is unsafe"), ContainSubstring("narrow its diskSelector")),
			And(HavePrefix("Machine w1: volume u-longhorn-b is unsafe"), ContainSubstring("to move it, set a minSize"))))

		bubble.Edit(c, "longhorn", &bootstrapv1.TalosStorage{}, func(object *bootstrapv1.TalosStorage) { object.Spec.AdditionalDisks[0].Volume.MinSize = "1TB" })
		c.Reports(controlplanev1.ConfigNotApplicableReason, "u-longhorn-b on disk first", "["+misplaced+"]")

		c.Accept("w1", consents.EraseVolumes)
		c.RunUntil("w1 has its config", func() bool { return len(c.Consents("w1")) == 0 })
		c.Expect(c.Machine("w1").Annotations[controlplanev1.VolumesAnnotation]).To(ContainSubstring(identityAt(c, "w1", secondDisk) + `","disk":"disk second"`))
		c.Expect(identityAt(c, "w1", firstDisk)).To(Equal(kept))
		c.Expect(c.Cordoned("w1")).To(BeFalse())
		c.Expect(c.Node("w2").Boots()).To(Equal(1), "its user has given nothing up")

		c.RunFor(time.Minute)
		c.Expect(c.Plan().Warnings).To(ContainElement(And(HavePrefix("Machine w1: volume u-longhorn is unsafe"), ContainSubstring("set its minSize to 1728GB"))))

		bubble.Edit(c, "longhorn", &bootstrapv1.TalosStorage{}, func(object *bootstrapv1.TalosStorage) { object.Spec.Volume.MinSize = "1728GB" })
		c.Annotate("w2", controlplanev1.EraseVolumesAnnotation, identityAt(c, "w2", secondDisk)) // as an earlier release has stored it
		c.Converge()
		c.Expect(c.Machine("w2").Annotations).NotTo(Or(HaveKey(controlplanev1.EraseVolumesAnnotation), HaveKey(controlplanev1.ConsentsAnnotation)))
		c.Expect(c.Plan().Warnings).NotTo(ContainElement(ContainSubstring("unsafe")))
	})
}

// w1 loses a disk in the reboot for a config change. The operation must be stuck without taking the change back, which
// would reboot w1 again, and w2 must wait. Once the disk is back, the rollout continues.
func TestConfigChangeIsNotBlamedForADiskThatItsRebootLoses(t *testing.T) {
	twoEqualDisks("").Run(t, func(c *bubble.Cluster) {
		c.Node("w1").LoseDiskAtBoot("vdb")
		c.Patch("site", "w", bubble.Environment)
		c.Reports(controlplanev1.OperationStuckReason, "u-longhorn was on disk first")
		c.RunFor(10 * time.Minute)
		c.Expect(c.Cordoned("w1")).To(BeTrue())
		c.Expect(c.Node("w1").Boots()).To(Equal(2))
		c.Expect(c.Node("w2").Boots()).To(Equal(1))

		c.Node("w1").ReturnDisk()
		c.Converge()
		c.Expect(string(c.Node("w2").Config())).To(ContainSubstring(bubble.EnvironmentMark))
	})
}

// w1 returns from a power cut without a data disk. The plan must report the lost volume although no operation ran, and
// a change that needs a reboot must wait. The node therefore stays at two boots.
func TestVolumeThatAPowerCutLosesHoldsARebootingChange(t *testing.T) {
	twoEqualDisks("").Run(t, func(c *bubble.Cluster) {
		c.Node("w1").LoseDiskAtBoot("vdb")
		c.Node("w1").PowerOff()
		bubble.Must(c.Node("w1").PowerOn(c.Ctx))
		c.Reports(controlplanev1.VolumeLostReason, "u-longhorn was on disk first")

		c.Patch("site", "w1", bubble.Environment)
		c.RunFor(5 * time.Minute)
		c.Reports(controlplanev1.VolumeLostReason, "u-longhorn was on disk first")
		c.Expect(c.Node("w1").Boots()).To(Equal(2))

		c.Node("w1").ReturnDisk()
	})
}

// Even if the user asks to erase a volume, the node must not reboot to do so while it holds the only replica of a
// Longhorn volume. The last edit withdraws the change, so that the cluster can converge.
func TestVolumeWithALastReplicaIsNotErased(t *testing.T) {
	twoEqualDisks("90%").Run(t, func(c *bubble.Cluster) {
		c.LonghornSettings = map[string]string{model.SettingCreateDefaultDiskLabeled: "true"}
		sim := c.InstallLonghorn("")
		bubble.Must(sim.Create(c.Ctx, longhornsim.NewVolume("only").Size(256<<20, 64<<20).On("w1")))

		bubble.Edit(c, "longhorn", &bootstrapv1.TalosStorage{}, func(object *bootstrapv1.TalosStorage) {
			object.Spec.Reboot.SingleReplica = bootstrapv1.SingleReplicaAllowStopped
			object.Spec.AdditionalDisks[0].Volume.MinSize = "1TB"
		})
		c.Accept("w1", consents.EraseVolumes)
		c.RunFor(5 * time.Minute)
		c.Reports(controlplanev1.StorageBlockedReason, "only", "accept erase-data-")
		c.Expect(c.Node("w1").Boots()).To(Equal(1))

		bubble.Edit(c, "longhorn", &bootstrapv1.TalosStorage{}, func(object *bootstrapv1.TalosStorage) { object.Spec.AdditionalDisks[0].Volume.MinSize = "100GiB" })
	})
}

func TestConsentToTheDowntimeOfAStrictLocalVolumeCoversOneReboot(t *testing.T) {
	twoEqualDisks("").Run(t, func(c *bubble.Cluster) {
		c.LonghornSettings = map[string]string{model.SettingCreateDefaultDiskLabeled: "true"}
		c.MayBeOffline = "local"
		sim := c.InstallLonghorn("")
		bubble.Must(sim.Create(c.Ctx, longhornsim.NewVolume("local").Size(256<<20, 64<<20).On("w1").Locality("strict-local")))

		bubble.Edit(c, "longhorn", &bootstrapv1.TalosStorage{}, func(object *bootstrapv1.TalosStorage) {
			object.Spec.Reboot.StrictLocal = bootstrapv1.StrictLocalAllowWithAcknowledgement
		})

		for boots := 1; boots <= 2; boots++ {
			c.RequestReboot("w1")
			c.Offered("w1", consents.StrictLocal)
			c.Expect(c.Node("w1").Boots()).To(Equal(boots))

			c.Accept("w1", consents.StrictLocal)
			c.Converge()
			c.Expect(c.Node("w1").Boots()).To(Equal(boots + 1))
			c.Expect(c.Consents("w1")).To(BeEmpty())
		}
	})
}
