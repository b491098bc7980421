// SPDX-License-Identifier: Apache-2.0

package version

import (
	"errors"
	"fmt"
	"strings"

	"github.com/blang/semver/v4"
	"github.com/siderolabs/talos/pkg/machinery/compatibility"
	machineryversion "github.com/siderolabs/talos/pkg/machinery/version"
)

// Talos is a release of Talos that a node runs, such as v1.14.1. The zero value is no release.
type Talos struct {
	version semver.Version
}

// ParseTalos parses a full Talos version with a leading v and an optional pre-release, such as "v1.14.1" or "v1.14.0-rc.1".
// It accepts releases from 1.12.0 through the newest minor version known to this build. Others are untested and rejected.
func ParseTalos(s string) (Talos, error) {
	parsed, err := parseRelease(s)
	if err != nil {
		return Talos{}, fmt.Errorf("talos version %q: %w, for example %q", s, err, Newest().String()+".0")
	}

	if len(parsed.Build) > 0 {
		return Talos{}, fmt.Errorf("talos version %q: must not have build metadata (+...), which no image tag can carry", s)
	}

	oldest := semver.Version{Major: talosMajor, Minor: oldestNodeMinor}
	if parsed.LT(oldest) {
		return Talos{}, fmt.Errorf("talos version %q: older than v%s, the oldest supported version", s, oldest)
	}

	if parsed.Major != talosMajor || parsed.Minor > uint64(newestMinor) { //nolint:gosec // the minor of a build constant is never negative
		return Talos{}, fmt.Errorf("talos version %q: not known to this release, which knows Talos %s to %s", s, oldestNode(), Newest())
	}

	return Talos{version: parsed}, nil
}

// TooNew reports whether a version is a release of a minor that is newer than this build knows.
func TooNew(s string) bool {
	parsed, err := parseRelease(s)
	newerMinor := parsed.Major == talosMajor && parsed.Minor > Newest().Talos().Minor()

	return err == nil && (newerMinor || parsed.Major > talosMajor)
}

// PredatesContract reports whether a version is a release that cannot read a contract. It need not be a supported one.
func PredatesContract(s string, contract Contract) bool {
	parsed, err := parseRelease(s)

	return err == nil && parsed.Major == talosMajor && contract.AtLeast(int(parsed.Minor)+1) //nolint:gosec // A minor version is small.
}

// Contract returns the newest contract that the release can read, which is that of its minor version.
func (t Talos) Contract() Contract {
	if t.IsZero() {
		return Contract{}
	}

	return Contract{major: talosMajor, minor: int(t.version.Minor)} //nolint:gosec // ParseTalos bounds it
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
func (t Talos) IsZero() bool {
	return t.version.Major == 0
}

// Compare orders releases as Semantic Versioning does: negative if t is older than other, 0 if they are the same, positive if newer.
func (t Talos) Compare(other Talos) int {
	return t.version.Compare(other.version)
}

// Equal reports whether both are the same release.
func (t Talos) Equal(other Talos) bool {
	return t.Compare(other) == 0
}

// machinery converts the release for machinery's compatibility tables, which expect a node's version report but read only
// its tag.
func (t Talos) machinery() (*compatibility.TalosVersion, error) {
	report := machineryversion.NewVersion()
	report.Tag = t.String()

	return compatibility.ParseTalosVersion(report)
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
