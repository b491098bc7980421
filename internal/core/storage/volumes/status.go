// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// prefixes turn the name of a data volume's document into its Talos ID.
var prefixes = map[string]string{
	"UserVolumeConfig": constants.UserVolumePrefix, "RawVolumeConfig": constants.RawVolumePrefix, "SwapVolumeConfig": constants.SwapVolumePrefix,
}

// IDOf returns the Talos ID of a volume's document, such as u-data or EPHEMERAL.
func IDOf(kind, name string) string { return prefixes[kind] + name }

// IsData reports whether an ID is that of a user, raw or swap volume.
func IsData(id string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(id, prefix) {
			return true
		}
	}

	return false
}

// The phases of a volume that decisions depend on.
const (
	PhaseReady  = "ready"
	PhaseFailed = "failed"
)

// Status is what Talos reports about a data volume. Its JSON form is stored in an annotation.
type Status struct {
	ID    string `json:"id"`
	Phase string `json:"phase"`
	Error string `json:"error,omitempty"`

	// Unmounted is true for a user volume that is not at its mount point.
	Unmounted bool `json:"unmounted,omitempty"`

	// DiskMissing is true if the node no longer lists the volume's disk. Talos keeps such a volume ready.
	DiskMissing bool `json:"diskMissing,omitempty"`

	// PathReused is true if DiskMissing is, although a disk has that path: it does not hold the volume. A volume that has
	// just been created looks the same until Talos has probed its disk again.
	PathReused bool `json:"-"`

	// Disk is the path of the volume's disk. It is empty for a directory, and until Talos has found or created the volume.
	Disk string `json:"-"`
	Size uint64 `json:"-"`

	// UUID and DiskName are as in Identity, or empty if unknown. Copies are the other devices with the same UUID,
	// or with a partition of this name.
	UUID     string   `json:"-"`
	DiskName string   `json:"-"`
	Copies   []string `json:"-"`

	// Partition is false for a whole disk.
	Partition bool `json:"-"`
}

// Failed reports whether Talos' last attempt to create or open the volume ended with an error.
func (s Status) Failed() bool { return s.Phase == PhaseFailed }

// Exists reports whether Talos has found or created the volume, which may then hold data.
func (s Status) Exists() bool { return s.Disk != "" || s.Phase == PhaseReady }

// Problem returns why the volume cannot be used, or "".
func (s Status) Problem() string {
	switch {
	case s.Phase == "":
		return "Talos does not report volume " + s.ID
	case s.Phase != PhaseReady:
		return prose.WithCause("volume "+s.ID+" is in phase "+s.Phase, s.Error)
	case s.DiskMissing:
		return "the disk of volume " + s.ID + " is missing"
	case s.Unmounted:
		return "volume " + s.ID + " is ready, but not mounted"
	default:
		return ""
	}
}

// Statuses are those of a node's data volumes.
type Statuses []Status

// Of returns the status of a volume. It has no phase if Talos does not report the volume.
func (s Statuses) Of(id string) Status {
	if i := slices.IndexFunc(s, func(each Status) bool { return each.ID == id }); i >= 0 {
		return s[i]
	}

	return Status{ID: id}
}

// Select returns the status of each of the volumes.
func (s Statuses) Select(ids []string) Statuses { return xslices.Map(ids, s.Of) }

// Unready returns the unusable volumes, the failed ones first. Talos creates no volume while an earlier one fails.
func (s Statuses) Unready() Statuses {
	pending := xslices.Filter(s, func(each Status) bool { return !each.Failed() && each.Problem() != "" })

	return append(xslices.Filter(s, Status.Failed), pending...)
}

// Failed reports whether any volume has failed.
func (s Statuses) Failed() bool { return slices.ContainsFunc(s, Status.Failed) }

// Problem describes the volumes that cannot be used, or returns "".
func (s Statuses) Problem() string {
	return prose.InOrder(xslices.Map(s.Unready(), Status.Problem))
}
