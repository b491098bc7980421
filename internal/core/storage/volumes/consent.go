// SPDX-License-Identifier: Apache-2.0

package volumes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// NeedsConsent reports whether the placement destroys data or is unsafe, so that the user must accept it first.
func (p Placement) NeedsConsent() bool { return p.Overwrites || p.risk != "" }

// Consent holds the placements that need the user's consent.
type Consent []Placement

// ConsentFor returns the placements that need the user's consent.
func ConsentFor(placements []Placement) Consent {
	return xslices.Filter(placements, Placement.NeedsConsent)
}

// Missing returns a reason and a message that ask for consent, or "" if none is needed or the Machine's record has it.
func (c Consent) Missing(machine string, record consents.Record) (reason, message string) {
	descriptions := xslices.Map(c, Placement.String)
	disks := xslices.Map(c, func(p Placement) string { return p.Disk.ID })
	question := consents.Question{Kind: consents.OverwriteDisks, Machine: machine, Subjects: disks, Facts: descriptions}

	if len(c) == 0 || record.Covers(question) {
		return "", ""
	}

	if slices.ContainsFunc(c, func(p Placement) bool { return p.Overwrites }) {
		return controlplanev1.DiskHoldsDataReason, prose.InOrder(descriptions) + ". Select another disk, or to accept the loss of the data, run " + question.Command()
	}

	return controlplanev1.PlacementUnsafeReason, prose.InOrder(descriptions) +
		". Give each volume a whole disk, with no maxSize and a selector that matches no spare disk, or to accept that, run " + question.Command()
}

// withRisks marks the new partitions that are unsafe once all volumes are placed.
func (l layout) withRisks(placements []Placement, requests []request) []Placement {
	for i := range placements {
		p := &placements[i]

		r := slices.IndexFunc(requests, func(r request) bool { return r.id == p.Volume })
		if r >= 0 && p.creates {
			p.risk, _ = l.riskOf(requests[r])
		}
	}

	return placements
}

// Risks describes the unsafe partitions of a running node, each with the edit that makes it safe.
func Risks(running []byte, disks []Disk) []string {
	c, err := configloader.NewFromBytes(running)
	if err != nil {
		return nil
	}

	var risks []string

	for _, r := range requestsOf(c) {
		if risk, edit := layout(disks).riskOf(r); risk != "" {
			risks = append(risks, fmt.Sprintf("volume %s is unsafe, because %s; %s", r.id, risk, edit))
		}
	}

	return risks
}

// riskOf returns why a data volume's partition is unsafe, and the edit that helps once it exists, or "" twice. It is
// unsafe if two Longhorn disks share a device, or if Talos would create an empty copy at a boot without its disk.
func (l layout) riskOf(r request) (risk, edit string) {
	own, partition, found := l.partition(r.id)
	if !found || !IsData(r.id) || strings.HasPrefix(r.id, constants.SwapVolumePrefix) {
		return "", ""
	}

	for _, other := range own.Partitions {
		if isLonghorn(r.id) && isLonghorn(other.Label) && other.Offset < partition.Offset {
			return "it shares its disk with " + other.Label + ", although Longhorn takes them for two disks",
				"to move it, set a minSize or a diskSelector that only another disk meets"
		}
	}

	// The remaining risk is a boot without this disk, which cannot happen for the system disk.
	if own.System {
		return "", ""
	}

	others := slices.DeleteFunc(slices.Clone(l), func(d Disk) bool { return d.Path == own.Path })

	withoutOwnDisk := slices.Clone(others).placePartition(r)
	if !withoutOwnDisk.creates {
		return "", ""
	}

	risk = "Talos creates an empty one on " + withoutOwnDisk.Disk.Path + " if its disk is missing at a boot"

	wholeGigabytes := partition.Size / 1e9
	if slices.ContainsFunc(others, func(d Disk) bool { return r.selects(d) && d.largestSpace().Size >= wholeGigabytes*1e9 }) {
		return risk, "narrow its diskSelector to its own disk, by disk.serial or disk.bus_path"
	}

	return risk, fmt.Sprintf("set its minSize to %dGB, for which no other disk has room", wholeGigabytes)
}

// isLonghorn reports whether a volume has a name that a TalosStorage gives.
func isLonghorn(id string) bool {
	_, name, _ := strings.Cut(id, "-")

	return name == "longhorn" || strings.HasPrefix(name, "longhorn-")
}
