// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// With the V2 preset, Longhorn's disks annotation can describe only one block disk, and none with a reservation. listed
// is the number of devices in the generated annotation.
func TestAnnotationListsOnlyTheBlockDisksThatLonghornAccepts(t *testing.T) {
	volume := bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumePartition, DiskSelector: nvme}

	for name, test := range map[string]struct {
		spec   bootstrapv1.TalosStorageSpec
		listed int
	}{
		"two disks":     {spec: bootstrapv1.TalosStorageSpec{AdditionalDisks: []bootstrapv1.StorageDisk{{Name: "b", Volume: volume}}}, listed: 1},
		"a reservation": {spec: bootstrapv1.TalosStorageSpec{StorageReserved: quantity("50Gi")}, listed: 0},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			test.spec.Preset = bootstrapv1.StoragePresetLonghornV2
			test.spec.Volume = volume

			prepared, err := storage.Prepare(object(test.spec), version.Newest())
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(strings.Count(prepared.NodeAnnotations[storage.LonghornDisksConfigAnnotation], `"/dev/`)).To(Equal(test.listed))
		})
	}
}

// Two Longhorn disks with the same selector could become partitions of one physical disk if the first does not fill it.
// Each case maps their maxSize to the number of warnings, which is one for each disk.
func TestDisksWithOneSelectorWarnIfTheyLeaveRoomForEachOther(t *testing.T) {
	for maxSize, warnings := range map[string]int{"": 0, "100%": 0, "90%": 2} {
		t.Run(maxSize, func(t *testing.T) {
			g := NewWithT(t)
			volume := bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumePartition, DiskSelector: nvme, MaxSize: maxSize}

			prepared, err := storage.Prepare(object(bootstrapv1.TalosStorageSpec{
				Preset: bootstrapv1.StoragePresetLonghornV1, Volume: volume, AdditionalDisks: []bootstrapv1.StorageDisk{{Name: "b", Volume: volume}},
			}), version.Newest())
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(prepared.Warnings).To(HaveLen(warnings))
		})
	}
}
