// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/cel"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/constants"
)

// members returns a placement for each disk that an array, a volume group or the legacy list selects, and for each such
// partition with data. It does not predict which of them Talos rejects.
func (l layout) members(documents []config.Document) []Placement {
	var placements []Placement

	for _, document := range documents {
		for _, d := range l {
			placements = append(placements, overwrittenPartitions(document, d)...)

			name := memberOf(document, d)
			if name == "" {
				continue
			}

			p := Placement{Volume: name, Disk: d, outcome: "selects the blank disk"}
			if d.holdsData() || d.attached() {
				p.outcome = "selects, and MAY OVERWRITE, the data on"
				p.Overwrites = d.UnknownTable || d.attached() || takenAsMember(document, d.Format)
			}

			placements = append(placements, p)
		}
	}

	return placements
}

// overwrittenPartitions returns a placement for each partition with data that an array or a volume group selects.
func overwrittenPartitions(document config.Document, d Disk) (placements []Placement) {
	if _, isArray := document.(config.RAIDArrayConfig); isArray && d.System {
		return nil
	}

	for _, p := range d.Partitions {
		// Talos writes to the opened device of an encrypted volume.
		encryptedFiles := p.Format == FormatLUKS && strings.HasPrefix(p.Label, constants.UserVolumePrefix)
		if p.Volume == nil || (!encryptedFiles && !d.attached() && !takenAsMember(document, p.Format)) {
			continue
		}

		if name, selector := groupOf(document); d.matchesPartition(p, selector) {
			outcome := "selects, and MAY OVERWRITE, the data in partition " + p.Device + " of"
			placements = append(placements, Placement{Volume: name, Disk: d, Overwrites: true, outcome: outcome})
		}
	}

	return placements
}

// takenAsMember reports whether Talos would overwrite a device with this format for the document's array or volume group.
// It skips partitioned disks and LUKS, and keeps the members of that kind. Source: Talos, matchingMemberDevices.
func takenAsMember(document config.Document, format string) bool {
	own := "lvm2-pv"
	if _, isArray := document.(config.RAIDArrayConfig); isArray {
		own = "linux_raid_member"
	}

	return !slices.Contains([]string{"", formatGPT, FormatLUKS, own}, format)
}

// memberOf returns the name of what a document makes of a disk, or "".
func memberOf(document config.Document, d Disk) string {
	if name, selector := groupOf(document); d.matchesMember(selector) {
		return name
	}

	legacy, isLegacy := document.(*v1alpha1.Config)
	if isLegacy && slices.ContainsFunc(legacy.Machine().Disks(), func(listed config.Disk) bool { return d.hasPath(listed.Device()) }) {
		return "machine.disks"
	}

	return ""
}

// groupOf returns the name of a document's array or volume group, and the selector of its members. Other documents have neither.
func groupOf(document config.Document) (string, cel.Expression) {
	switch document := document.(type) {
	case config.RAIDArrayConfig:
		return "array " + document.Name(), document.Provisioning().VolumeSelector()
	case config.LVMVolumeGroupConfig:
		return "volume group " + document.Name(), document.PhysicalVolumeSelector()
	default:
		return "", cel.Expression{}
	}
}
