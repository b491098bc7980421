// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"bytes"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/imager/quirks"
)

// ForInstall returns the system disk of a host in maintenance mode, and the placements of its first config, except
// those of the system's own volumes on that disk. The disk is the zero value if the config selects none. Its System
// field is true if Talos is already on it.
func ForInstall(first []byte, disks []Disk) (system Disk, placements []Placement) {
	c, err := configloader.NewFromBytes(first)
	if err != nil || c.Machine() == nil {
		return Disk{}, nil
	}

	l := layout(slices.Clone(disks))

	// Talos stays on the disk that it is installed on.
	if i := slices.IndexFunc(l, func(d Disk) bool { return d.System }); i >= 0 {
		system = l[i]
	} else if i := slices.IndexFunc(l, func(d Disk) bool { return installsOn(c, d) }); i >= 0 {
		system = l[i]
		sizes := quirks.New("").PartitionSizes()
		own := Partition{Offset: tableSize, Size: sizes.UKIEFISize() + sizes.METASize() + sizes.StateSize()}
		l[i].System = true
		l[i].Format = formatGPT
		l[i].UnknownTable = false
		l[i].Partitions = []Partition{own}
	}

	for _, r := range requestsOf(c) {
		if p := l.place(r); IsData(r.id) || (r.DiskSelector().IsPresent() && !p.Disk.System) {
			placements = append(placements, p)
		}
	}

	return system, append(l.withRisks(placements, requestsOf(c)), l.members(c.Documents())...)
}

func installsOn(c config.Config, d Disk) bool {
	if d.ReadOnly {
		return false
	}

	if unattended := c.UnattendedInstallConfig(); unattended != nil {
		return !unattended.VolumeSelector().IsZero() && d.Matches(unattended.VolumeSelector())
	}

	if selector, _ := c.Machine().Install().DiskMatchExpression(); selector != nil {
		return d.Matches(*selector)
	}

	return d.hasPath(c.Machine().Install().Disk())
}

// ForChange returns what another config does to the disks of a running node. It places every data volume that is
// missing or has failed, even an unchanged one, because a change can unblock it. disks is called only if the configs
// differ in their volumes, and may return nil.
func ForChange(running, desired []byte, statuses Statuses, disks func() []Disk) []Placement {
	before, beforeErr := configloader.NewFromBytes(running)
	after, afterErr := configloader.NewFromBytes(desired)

	if beforeErr != nil || afterErr != nil {
		return nil
	}

	changed := changedDocuments(before.Documents(), after.Documents())
	if len(changed)+len(changedDocuments(after.Documents(), before.Documents())) == 0 {
		return nil
	}

	l := layout(slices.Clone(disks()))
	if len(l) == 0 {
		return nil
	}

	var placements []Placement

	for _, r := range requestsOf(after) {
		edited := slices.ContainsFunc(changed, func(document config.Document) bool { return idOf(document) == r.id })

		if status := statuses.Of(r.id); IsData(r.id) && (status.Failed() || !status.Exists()) {
			placements = append(placements, l.place(r))
		} else if growth, grows := l.growth(r); grows && edited && IsData(r.id) {
			placements = append(placements, growth)
		}
	}

	// A new array or volume group adds a disk, which a volume may select.
	members := l.members(changed)
	for i := range placements {
		placements[i].Fails = placements[i].Fails && len(members) == 0
	}

	return append(l.withRisks(placements, requestsOf(after)), members...)
}

func idOf(document config.Document) string {
	if named, ok := document.(config.NamedDocument); ok {
		return IDOf(document.Kind(), named.Name())
	}

	return ""
}

// changedDocuments returns the documents that write to disks, and that before lacks or has in another form.
func changedDocuments(before, after []config.Document) []config.Document {
	return slices.DeleteFunc(slices.Clone(after), func(document config.Document) bool {
		encoded := diskSettingsOf(document)

		return encoded == nil || slices.ContainsFunc(before, func(old config.Document) bool { return bytes.Equal(diskSettingsOf(old), encoded) })
	})
}

// diskSettingsOf encodes the part of a document that makes Talos write to a disk, or returns nil.
func diskSettingsOf(document config.Document) []byte {
	var part any = document

	switch document := document.(type) {
	case config.UserVolumeConfig, config.RawVolumeConfig, config.SwapVolumeConfig, config.RAIDArrayConfig, config.LVMVolumeGroupConfig:
	case *v1alpha1.Config:
		if len(document.Machine().Disks()) == 0 {
			return nil
		}

		part = document.Machine().Disks()
	default:
		return nil
	}

	encoded, _ := encoder.NewEncoder(part, encoder.WithComments(encoder.CommentsDisabled)).Encode() // It was decoded from YAML.

	return encoded
}
