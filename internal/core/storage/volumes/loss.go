// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// severalMatches begins Talos' error for a whole-disk volume whose selector matches more than one disk.
const severalMatches = "multiple disks matched"

// Loss describes the known volumes that a node does not have as it had them.
type Loss struct {
	// Problem includes the remedy. It is empty if nothing is lost.
	Problem string

	// Certain is false if waiting can help, because Talos retries a volume whose disk is late.
	Certain bool
}

// Loss compares the known volumes with those of a Machine's node.
func (k Known) Loss(statuses Statuses, machine string) Loss {
	var loss Loss

	replacement := k.replacement(statuses, machine)

	for _, status := range statuses {
		problem, certain := k.of(status.ID).lossOf(status, machine, replacement)
		loss.Problem = prose.JoinNonEmpty(". Also, ", loss.Problem, problem)
		loss.Certain = loss.Certain || certain
	}

	return loss
}

// lossOf compares a volume with its identity, which is the zero value if the volume is not known.
func (known Identity) lossOf(status Status, machine string, replacement consents.Question) (problem string, certain bool) {
	switch {
	case status.DiskMissing:
		return known.missingDisk(status, machine), !status.PathReused
	case len(status.Copies) > 0:
		return known.duplicated(status, machine), true
	case known.ID == "":
		return "", false
	case known.replacedBy(status):
		return fmt.Sprintf("volume %s was on %s, and has been replaced by another on %s. Bring the first disk back, or give its data up with %s",
			status.ID, known.Disk, status.DiskName, replacement.Command()), true
	case status.Failed():
		return fmt.Sprintf("volume %s was on %s, and has failed: %s. %s", status.ID, known.Disk, status.Error, known.remedyForFailure(status)), false
	default:
		return "", false
	}
}

func (known Identity) replacedBy(status Status) bool {
	return known.ID != "" && status.identified() && status.UUID != known.UUID
}

// replacement asks whether to give up all the known volumes that have been replaced, and keep the new ones.
func (k Known) replacement(statuses Statuses, machine string) consents.Question {
	question := consents.Question{Kind: consents.LostVolume, Machine: machine}

	for _, known := range k {
		if status := statuses.Of(known.ID); known.replacedBy(status) {
			question.Subjects = append(question.Subjects, known.UUID)
			question.Facts = append(question.Facts, status.UUID)
		}
	}

	return question
}

// AcceptedBy reports whether a Machine's record accepts exactly the replacements that its node has.
func (k Known) AcceptedBy(record consents.Record, statuses Statuses, machine string) bool {
	return record.Covers(k.replacement(statuses, machine))
}

// missingDisk describes a volume whose disk has vanished since the boot. Talos looks for it again only at the next one.
func (known Identity) missingDisk(status Status, machine string) string {
	disk := cmp.Or(known.Disk, status.DiskName)
	reboot := prose.Command("reboot", machine)

	switch {
	case len(status.Copies) == 0:
		return fmt.Sprintf("volume %s was on %s, which the node no longer has. Bring that disk back or put in a blank one, and run %s", status.ID, disk, reboot)
	case slices.Equal(status.Copies, []string{disk}):
		return fmt.Sprintf("volume %s has lost its connection to %s, which is back. To mount it again, run %s", status.ID, disk, reboot)
	default:
		return fmt.Sprintf("volume %s was on %s, which has been disconnected, and the next boot takes it from %s. Leave only the disk that has its current data, and run %s",
			status.ID, disk, prose.Names(status.Copies), reboot)
	}
}

func (known Identity) duplicated(status Status, machine string) string {
	problem := fmt.Sprintf("volume %s is in use on %s, and also exists on %s", status.ID, status.DiskName, prose.Names(status.Copies))

	if known.inUse(status) {
		return problem + "; the next boot may take either. Save what you need from the unused one, and erase it or remove its disk"
	}

	return fmt.Sprintf("%s. Before the last boot it was on %s, so the data in use may be outdated or empty. "+
		"Save what you need, and remove the disk that you do not want. If that is the one in use, then run %s", problem, known.Disk, prose.Command("reboot", machine))
}

// inUse reports whether the node uses the known volume on its known disk, or any if none is known.
func (known Identity) inUse(status Status) bool {
	usable := status.Phase == PhaseReady && !status.DiskMissing
	unchanged := known.UUID == status.UUID && !slices.Contains(status.Copies, known.Disk)

	return usable && (known.ID == "" || unchanged)
}

func (known Identity) remedyForFailure(status Status) string {
	switch {
	case strings.Contains(status.Error, severalMatches):
		return "Remove the other disks, or narrow its diskSelector to that disk"
	case status.UUID == known.UUID:
		return "It is still on " + status.DiskName + ", so keep that disk, and correct the cause"
	default:
		return "Bring that disk back, or put in a blank one, and then accept the new volume"
	}
}
