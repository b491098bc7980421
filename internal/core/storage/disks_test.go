// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"strings"
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Each case edits a valid TalosStorage that has one additional disk. field is the only field that must then be
// rejected, or empty if the spec stays valid.
func TestInvalidAdditionalDisksAndGrowthAreRejected(t *testing.T) {
	type spec = bootstrapv1.TalosStorageSpec

	const second = "spec.additionalDisks[0]."

	for name, test := range map[string]struct {
		change func(*spec)
		field  string
	}{
		"valid for V2":     {change: func(s *spec) { s.Preset = bootstrapv1.StoragePresetLonghornV2 }, field: ""},
		"the longest name": {change: func(s *spec) { s.AdditionalDisks[0].Name = strings.Repeat("a", 25) }, field: ""},
		"a longer name":    {change: func(s *spec) { s.AdditionalDisks[0].Name = strings.Repeat("a", 26) }, field: second + "name"},
		"a repeated name":  {change: func(s *spec) { s.AdditionalDisks = append(s.AdditionalDisks, s.AdditionalDisks[0]) }, field: "spec.additionalDisks[1].name"},
		"a directory": {change: func(s *spec) {
			s.AdditionalDisks[0].Volume = bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumeDirectory}
		}, field: second + "volume.type"},
		"a tag":           {change: func(s *spec) { s.AdditionalDisks[0].DiskTags = []string{"a b"} }, field: second + "diskTags[0]"},
		"a reservation":   {change: func(s *spec) { s.AdditionalDisks[0].StorageReserved = quantity("1Ti") }, field: second + "storageReserved"},
		"beside Existing": {change: func(s *spec) { s.Volume = bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumeExisting} }, field: "spec.volume.type"},
		"growth to a share": {change: func(s *spec) {
			s.Volume.Grow = bootstrapv1.Enabled
			s.Volume.MaxSize = "95%"
		}, field: "spec.volume.maxSize"},
		"growth of a V2 disk": {change: func(s *spec) {
			s.Volume.Grow = bootstrapv1.Enabled
			s.Preset = bootstrapv1.StoragePresetLonghornV2
		}, field: "spec.volume.grow"},
		"growth of a directory": {change: func(s *spec) {
			s.Volume = bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumeDirectory, Grow: bootstrapv1.Enabled}
		}, field: "spec.volume.grow"},
	} {
		t.Run(name, func(t *testing.T) {
			volume := bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumePartition, DiskSelector: nvme, MaxSize: "100GiB"}
			s := spec{Preset: bootstrapv1.StoragePresetLonghornV1, Volume: volume, AdditionalDisks: []bootstrapv1.StorageDisk{{Name: "b", Volume: volume}}}
			test.change(&s)

			_, err := storage.Prepare(object(s), version.Newest())

			var fields []string
			for _, each := range storage.Errors(err) {
				fields = append(fields, each.Field)
			}

			check.EqualIn(t, name, test.field, strings.Join(fields, " "))
		})
	}
}
