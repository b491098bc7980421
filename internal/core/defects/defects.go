// SPDX-License-Identifier: Apache-2.0

// Package defects describes what Talos releases are known to break, and decides which machines that affects. It is pure.
package defects

import (
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// Severity determines how a defect is reported to the users that it affects.
type Severity int

const (
	// Nuisance is only mentioned. It needs no setting, so users could not avoid it on that release.
	Nuisance Severity = iota

	// Risk is a warning.
	Risk

	// Harm is a warning, and blocks an upgrade unless the user accepts it.
	Harm
)

// Finding is a defect of one release that affects a machine.
type Finding struct {
	ID       version.Defect
	Severity Severity

	// Accepted is true if spec.talos.acceptedDefects lists the ID.
	Accepted bool

	// Message has the release, the effect, the remedy and the source.
	Message string
}

// Blocks reports whether an upgrade to the release must wait.
func (f Finding) Blocks() bool { return f.Severity == Harm && !f.Accepted }

// WithOverride returns the message, and how to upgrade all the same.
func (f Finding) WithOverride() string {
	return fmt.Sprintf("%s. To upgrade all the same, add %s to spec.talos.acceptedDefects of the TalosClusterConfig", f.Message, f.ID)
}

// Exists reports whether an ID is that of a known defect.
func Exists(id version.Defect) bool { return catalog[id].affects != nil }

// Of returns the defects of a release that affect the machine.
func (m *Machine) Of(talos version.Talos) []Finding { return m.Introduced(version.Talos{}, talos) }

// Introduced returns the defects that a release change adds. It omits those that the machine already has.
func (m *Machine) Introduced(from, to version.Talos) []Finding {
	var findings []Finding

	for _, id := range to.Defects() {
		defect := catalog[id]
		if from.Has(id) || !defect.affects(m) {
			continue
		}

		findings = append(findings, Finding{
			ID: id, Severity: defect.severity, Accepted: slices.Contains(m.Settings.AcceptedDefects, string(id)),
			Message: fmt.Sprintf("Talos %s %s; %s (%s)", to, defect.effect, defect.remedyFor(to), defect.source),
		})
	}

	return findings
}

func (d description) remedyFor(talos version.Talos) string {
	if d.remedy != "" {
		return d.remedy
	}

	if good := version.Recommended(talos.Minor()); good.Compare(talos) > 0 {
		return "use a later release, such as " + good.String()
	}

	return "use another release"
}

// Unchecked returns what Ichor cannot check for a release of an unknown minor version.
func Unchecked(talos version.Talos) string {
	return fmt.Sprintf("Ichor does not know Talos %s, so it has not checked which settings, Kubernetes versions and etcd upgrades that accepts, "+
		"which defaults it changes, or its defects: read its release notes", talos.MinorName())
}

// Reassurance returns a note for iSCSI users that Talos v1.13.9 is safe despite Longhorn's warning, or otherwise "".
func (m *Machine) Reassurance(talos version.Talos) string {
	const patched = "v1.13.9"

	if talos.String() != patched || !m.usesISCSI() {
		return ""
	}

	return "Longhorn's manual warns of open-iscsi 2.1.12, which Talos " + patched + " has; its iscsi-tools extension is patched to read " +
		"the iSCSI records of earlier releases (" + catalog[version.BrokenISCSI].source + ")"
}
