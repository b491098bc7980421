// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	noSuchDisk = `disk.transport == "sas"`
	noMatch    = "volume u-longhorn is in phase failed: no disks matched selector for volume"
)

// dataDisks are a system disk, one with another system's data, and two blank ones.
var dataDisks = []talossim.Disk{
	{Name: "vda", Size: 20e9},
	{Name: "vdb", Size: 50e9, Serial: "used", MBR: true},
	{Name: "vdc", Size: 100e9, Serial: "fast", Transport: "nvme"},
	{Name: "vdd", Size: 200e9, Serial: "roomy", Transport: "sata"},
}

func createStorage(c *bubble.Cluster, machines, selector string) {
	object := &bootstrapv1.TalosStorage{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: "longhorn", Generation: 1}}
	object.Spec.ClusterName = bubble.ClusterName
	object.Spec.MachineSelector = c.Selector(machines)
	object.Spec.Preset = bootstrapv1.StoragePresetLonghornV1
	object.Spec.Volume = bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumePartition, DiskSelector: selector, MaxSize: "40GB"}
	c.Create(object)
}

func editStorage(c *bubble.Cluster, change func(*bootstrapv1.TalosStorageSpec)) {
	bubble.Edit(c, "longhorn", &bootstrapv1.TalosStorage{}, func(object *bootstrapv1.TalosStorage) { change(&object.Spec) })
}

func selectDisk(c *bubble.Cluster, selector string) {
	editStorage(c, func(spec *bootstrapv1.TalosStorageSpec) { spec.Volume.DiskSelector = selector })
}

var volumeStories = map[string]bubble.Story{
	"volume-fails-then-is-corrected-extended-and-grown": bubble.Shape{Workers: 2, Disks: map[string][]talossim.Disk{"w1": dataDisks, "w2": dataDisks}}.Story(func(c *bubble.Cluster) {
		createStorage(c, "w", noSuchDisk)
		c.Stops(bubble.Reverted, noMatch)
		c.Expect(c.Node("w2").CallCount("ApplyConfiguration")).To(BeZero())

		selectDisk(c, "!system_disk")
		c.Reports(controlplanev1.DiskHoldsDataReason, "OVERWRITES the data on /dev/vdb", "accept overwrite-disks-")
		c.StaysPut()

		selectDisk(c, `disk.transport == "nvme"`)
		c.Converge()

		first, _, _ := c.World.Mounted("w1", "/var/mnt/longhorn")

		editStorage(c, func(spec *bootstrapv1.TalosStorageSpec) {
			volume := bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumeDisk, DiskSelector: `disk.serial == "roomy"`}
			spec.AdditionalDisks = []bootstrapv1.StorageDisk{{Name: "hdd", Volume: volume}}
		})
		c.Converge()

		editStorage(c, func(spec *bootstrapv1.TalosStorageSpec) {
			spec.Volume.Grow = bootstrapv1.Enabled
			spec.Volume.MaxSize = "80GB"
		})
		c.Converge()

		grown, size, _ := c.World.Mounted("w1", "/var/mnt/longhorn")
		_, second, _ := c.World.Mounted("w1", "/var/mnt/longhorn-hdd")
		c.Expect([]any{grown, size, second}).To(Equal([]any{first, int64(80e9), int64(200e9)}))
	}),
	"volume-of-a-new-machine-fails": bubble.Shape{Disks: map[string][]talossim.Disk{"w1": dataDisks}}.Story(func(c *bubble.Cluster) {
		node := c.CreateMachine("w1", bubble.TalosFirst)
		createStorage(c, "w", noSuchDisk)
		c.Boot(node)
		c.Reports(controlplanev1.VolumeFailedReason, "Machine w1", noMatch)
		c.Expect(c.Machine("w1").Annotations).To(HaveKeyWithValue(bootstrapv1.UnreadyVolumesAnnotation, ContainSubstring("no disks matched")))

		selectDisk(c, "!system_disk")
		c.Reports(controlplanev1.DiskHoldsDataReason)

		c.Node("w1").SetFaults(talossim.Faults{NotMounted: "u-longhorn"})
		c.Accept("w1", consents.OverwriteDisks)
		c.Reports(controlplanev1.PlanOperationRunningReason, "volume u-longhorn is ready, but not mounted")

		c.Node("w1").SetFaults(talossim.Faults{})
		c.Converge()
		c.Expect(c.Machine("w1").Annotations).NotTo(Or(HaveKey(bootstrapv1.UnreadyVolumesAnnotation), HaveKey(controlplanev1.ConsentsAnnotation)))
	}),
	"volume-of-a-new-machine-selects-a-used-disk": bubble.Shape{Disks: map[string][]talossim.Disk{"w1": dataDisks}}.Story(func(c *bubble.Cluster) {
		node := c.CreateMachine("w1", bubble.TalosFirst)
		createStorage(c, "w", noSuchDisk)
		editStorage(c, func(spec *bootstrapv1.TalosStorageSpec) {
			spec.Volume = bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumeDisk, DiskSelector: `disk.dev_path == "/dev/vda"`}
		})
		c.Boot(node)
		c.Reports(controlplanev1.VolumeFailedReason, "filesystem type mismatch: gpt != xfs")

		selectDisk(c, `disk.serial == "used"`)
		c.Reports(controlplanev1.DiskHoldsDataReason)

		selectDisk(c, `disk.serial == "roomy"`)
		c.Converge()

		_, size, _ := c.World.Mounted("w1", "/var/mnt/longhorn")
		c.Expect(size).To(BeEquivalentTo(200e9))
	}),
}

// A volume that fails or selects a used disk must be reported, and the user must be able to correct, extend and grow
// it. Each story has its own assertions, must end with all nodes up to date, and must match the steps and calls in
// testdata/NAME.golden.
func TestVolumeChanges(t *testing.T) { bubble.Tell(t, volumeStories) }
