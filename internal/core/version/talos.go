// SPDX-License-Identifier: Apache-2.0

package version

import (
	"errors"
	"fmt"
	"strings"

	"github.com/blang/semver/v4"
)

// Talos is a release of Talos that a node runs, such as v1.14.1. The zero value is no release.
type Talos struct {
	version semver.Version
}

func firstOf(minor uint64) Talos {
	return Talos{version: semver.Version{Major: talosMajor, Minor: minor}}
}

// Minors returns the first release of each known minor version, from the oldest supported one to NewestKnown.
func Minors() []Talos {
	var all []Talos
	for minor := uint64(oldestNodeMinor); minor <= newestKnownMinor; minor++ {
		all = append(all, firstOf(minor))
	}

	return all
}

// NewestKnown returns the newest minor version that this build has facts about, such as "v1.15".
func NewestKnown() string { return firstOf(newestKnownMinor).MinorName() }

// NextMinor returns the minor version after NewestKnown, which a user can allow.
func NextMinor() string { return firstOf(newestKnownMinor + 1).MinorName() }

// ParseTalos parses a full Talos version with a leading v and an optional pre-release, such as "v1.14.7" or "v1.14.0-rc.1".
// It accepts releases from 1.12.0 through NextMinor. Use ParseKnownTalos or ParseAllowedTalos where a version enters Ichor.
func ParseTalos(s string) (Talos, error) {
	parsed, err := parseRelease(s)
	if err != nil {
		return Talos{}, fmt.Errorf("talos version %q: %w, for example %q", s, err, Newest().String()+".0")
	}

	if len(parsed.Build) > 0 {
		return Talos{}, fmt.Errorf("talos version %q: must not have build metadata (+...), which no image tag can carry", s)
	}

	if oldest := firstOf(oldestNodeMinor); parsed.LT(oldest.version) {
		return Talos{}, fmt.Errorf("talos version %q: older than %s, the oldest supported version", s, oldest)
	}

	if TooNew(s, NextMinor()) {
		return Talos{}, errUnknown(s)
	}

	return Talos{version: parsed}, nil
}

// ParseKnownTalos is like ParseTalos, but rejects every minor version that is newer than NewestKnown.
func ParseKnownTalos(s string) (Talos, error) {
	if TooNew(s, "") {
		return Talos{}, errUnknown(s)
	}

	return ParseTalos(s)
}

// ParseAllowedTalos is like ParseKnownTalos, but accepts NextMinor if that is allowedMinor (allowUnknownMinor).
func ParseAllowedTalos(s, allowedMinor string) (Talos, error) {
	if TooNew(s, allowedMinor) {
		return Talos{}, fmt.Errorf("%w; %s", errUnknown(s), TooNewRemedy(s))
	}

	return ParseTalos(s)
}

func errUnknown(s string) error {
	return fmt.Errorf("talos version %q: not known to this release, which knows Talos %s to %s", s, Minors()[0].MinorName(), NewestKnown())
}

// TooNew reports whether a version belongs to a minor that this build does not know. allowedMinor can exempt NextMinor.
func TooNew(s, allowedMinor string) bool {
	newest := uint64(newestKnownMinor)
	if allowedMinor == NextMinor() {
		newest++
	}

	parsed, err := parseRelease(s)

	newerMinor := parsed.Major == talosMajor && parsed.Minor > newest

	return err == nil && (newerMinor || parsed.Major > talosMajor)
}

// TooNewRemedy returns how to use a version that is TooNew.
func TooNewRemedy(s string) string {
	if TooNew(s, NextMinor()) {
		return "upgrade Ichor"
	}

	return "upgrade Ichor, or set spec.talos.allowUnknownMinor of the TalosClusterConfig to " + NextMinor()
}

// PredatesContract reports whether a version is a release that cannot read a contract. It need not be a supported one.
func PredatesContract(s string, contract Contract) bool {
	parsed, err := parseRelease(s)

	return err == nil && parsed.Major == talosMajor && contract.AtLeast(int(parsed.Minor)+1) //nolint:gosec // A minor version is small.
}

// Contract returns the newest contract that the release can read and that this build can generate. For a release that
// is newer than the linked machinery, that is not the contract of its own minor version.
func (t Talos) Contract() Contract {
	if t.IsZero() {
		return Contract{}
	}

	return Contract{major: talosMajor, minor: min(int(t.version.Minor), newestMinor)} //nolint:gosec // ParseTalos bounds it
}

// String returns the form that ParseTalos accepts, or "" for the zero value.
func (t Talos) String() string {
	if t.IsZero() {
		return ""
	}

	return "v" + t.version.String()
}

// Minor returns the minor version, such as 14 for v1.14.1.
func (t Talos) Minor() uint64 { return t.version.Minor }

// IsZero reports whether the release is unset.
func (t Talos) IsZero() bool { return t.version.Major == 0 }

// Compare orders releases by Semantic Versioning: negative if t is older than other, 0 if equal, positive if newer.
func (t Talos) Compare(other Talos) int { return t.version.Compare(other.version) }

// Equal reports whether both are the same release.
func (t Talos) Equal(other Talos) bool { return t.Compare(other) == 0 }

// MinorName returns the minor version in the form "v1.14".
func (t Talos) MinorName() string { return fmt.Sprintf("v%d.%d", t.version.Major, t.version.Minor) }

// PreRelease reports whether the release is an alpha, a beta or a release candidate.
func (t Talos) PreRelease() bool { return len(t.version.Pre) > 0 }

// UnknownMinor reports whether the release is newer than NewestKnown, so that Ichor has no facts about it.
func (t Talos) UnknownMinor() bool { return t.Minor() > newestKnownMinor }

// Since reports whether t is first or newer. If backports has a release of t's minor, it compares t with that instead.
func (t Talos) Since(first string, backports ...string) bool {
	for _, name := range backports {
		if backport := mustTalos(name); backport.Minor() == t.Minor() {
			return t.Compare(backport) >= 0
		}
	}

	return t.Compare(mustTalos(first)) >= 0
}

// parseRelease parses a full version with a leading v. It avoids semver.ParseTolerant, which reads "v1" as 1.0.0.
func parseRelease(s string) (semver.Version, error) {
	number, found := strings.CutPrefix(s, "v")
	if !found {
		return semver.Version{}, errors.New("must be a full version with a leading v")
	}

	parsed, err := semver.Parse(number)
	if err != nil {
		return semver.Version{}, errors.New("must be a full version: v<major>.<minor>.<patch>, with an optional pre-release")
	}

	return parsed, nil
}
