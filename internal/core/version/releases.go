// SPDX-License-Identifier: Apache-2.0

package version

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/core/lists"
)

type release struct {
	name    string
	tags    tags
	defects []Defect
}

// tags are those of the images that are compiled into a release. The leading v matters, and an empty tag is unknown.
type tags struct{ pause, coreDNS, etcd, flannel, networkPolicies string }

// releases has a row for each known release, in ascending order. docs/new-talos-minor.md describes how to add one.
var releases = []release{
	{"v1.12.0", tags{"3.10", "v1.13.2", "v3.6.7", "v0.27.4", ""}, []Defect{BrokenRegistryTLS, UnencryptedImageCache}},
	{"v1.12.1", tags{"3.10", "v1.13.2", "v3.6.7", "v0.27.4", ""}, []Defect{BrokenRegistryTLS, UnencryptedImageCache}},
	{"v1.12.2", tags{"3.10", "v1.13.2", "v3.6.7", "v0.27.4", ""}, []Defect{UnencryptedImageCache}},
	{"v1.12.3", tags{"3.10", "v1.13.2", "v3.6.7", "v0.27.4", ""}, []Defect{UnencryptedImageCache}},
	{"v1.12.4", tags{"3.10", "v1.13.2", "v3.6.7", "v0.27.4", ""}, []Defect{UnencryptedImageCache}},
	{"v1.12.5", tags{"3.10", "v1.13.2", "v3.6.8", "v0.27.4", ""}, []Defect{UnencryptedImageCache}},
	{"v1.12.6", tags{"3.10", "v1.13.2", "v3.6.8", "v0.27.4", ""}, nil},
	{"v1.12.7", tags{"3.10", "v1.13.2", "v3.6.9", "v0.27.4", ""}, nil},
	{"v1.12.8", tags{"3.10.1", "v1.14.3", "v3.6.11", "v0.27.4", ""}, nil},
	{"v1.12.9", tags{"3.10.1", "v1.14.2", "v3.6.11", "v0.27.4", ""}, nil},
	{"v1.12.10", tags{"3.10.1", "v1.14.2", "v3.6.11", "v0.27.4", ""}, nil},
	{"v1.12.11", tags{"3.10.1", "v1.14.2", "v3.6.11", "v0.27.4", ""}, nil},
	{"v1.12.12", tags{"3.10.1", "v1.14.2", "v3.6.14", "0.28.9", ""}, nil},
	{"v1.13.0", tags{"3.10.1", "v1.14.2", "v3.6.9", "v0.28.4", "v1.0.0"}, []Defect{BrokenRoutingRules, BrokenZFS}},
	{"v1.13.1", tags{"3.10.1", "v1.14.2", "v3.6.11", "v0.28.4", "v1.0.0"}, nil},
	{"v1.13.2", tags{"3.10.1", "v1.14.2", "v3.6.11", "v0.28.4", "v1.0.0"}, []Defect{BrokenSchedulerPlugins, BrokenImageVerification}},
	{"v1.13.3", tags{"3.10.1", "v1.14.2", "v3.6.11", "v0.28.4", "v1.0.0"}, []Defect{BrokenSchedulerNumbers}},
	{"v1.13.4", tags{"3.10.1", "v1.14.2", "v3.6.12", "v0.28.5", "v1.0.0"}, nil},
	{"v1.13.5", tags{"3.10.1", "v1.14.2", "v3.6.12", "v0.28.5", "v1.0.0"}, nil},
	{"v1.13.6", tags{"3.10.1", "v1.14.2", "v3.6.12", "v0.28.5", "v1.0.0"}, nil},
	{"v1.13.7", tags{"3.10.1", "v1.14.4", "v3.6.12", "0.28.7", "v1.1.0"}, nil},
	{"v1.13.8", tags{"3.10.1", "v1.14.6", "v3.6.12", "0.28.8", "v1.1.0"}, []Defect{BrokenISCSI}},
	{"v1.13.9", tags{"3.10.1", "v1.14.6", "v3.6.12", "0.28.8", "v1.1.0"}, nil},
	{"v1.13.10", tags{"3.10.1", "v1.14.7", "v3.6.14", "0.28.8", "v1.1.0"}, nil},
	{"v1.13.11", tags{"3.10.1", "v1.14.7", "v3.6.14", "0.28.8", "v1.1.0"}, nil},
	{"v1.13.12", tags{"3.10.1", "v1.14.7", "v3.6.14", "0.28.8", "v1.1.0"}, nil},
	{"v1.14.0-beta.0", tags{}, []Defect{BrokenISCSI}},
	{"v1.14.0-beta.1", tags{}, []Defect{BrokenISCSI}},
	{"v1.14.0-rc.1", tags{"3.10.2", "v1.14.6", "3.7.1", "0.28.9", "v1.1.1"}, nil},
	{"v1.14.0", tags{"3.10.2", "v1.14.7", "3.7.1", "0.28.9", "v1.1.1"}, []Defect{RestartingCRI, LateSDCard, BrokenDRBD, LateUSBDisk, LostOverlay, NoLockdown}},
	{"v1.14.1", tags{"3.10.2", "v1.14.7", "3.7.1", "0.28.9", "v1.1.1"}, []Defect{RestartingCRI, LateSDCard, BrokenDRBD}},
	{"v1.14.2", tags{"3.10.2", "v1.14.7", "3.7.1", "0.28.9", "v1.1.1"}, []Defect{BrokenDRBD}},
	{"v1.14.3", tags{"3.10.2", "v1.14.7", "v3.7.2", "0.28.9", "v1.1.1"}, []Defect{BrokenDRBD}},
	{"v1.14.4", tags{"3.10.2", "v1.14.7", "v3.7.2", "0.28.9", "v1.1.1"}, []Defect{BrokenDRBD, DeadPowerButton}},
	{"v1.14.5", tags{"3.10.2", "v1.14.7", "v3.7.3", "0.28.9", "v1.1.1"}, nil},
	{"v1.14.6", tags{"3.10.2", "v1.14.7", "v3.7.3", "v0.28.10", "v1.1.2"}, nil},
	{"v1.14.7", tags{"3.10.2", "v1.14.7", "v3.7.4", "v0.28.11", "v1.1.2"}, nil},
}

// rowOf returns the table's row for a Talos release such as "v1.14.7", or the zero value for an unknown release.
func rowOf(name string) release {
	return lists.First(releases, func(row release) bool { return row.name == name })
}

// Recommended returns a minor's newest known stable release that has no release-specific defect, or the zero value.
func Recommended(minor uint64) Talos {
	for _, row := range slices.Backward(releases) {
		if talos := mustTalos(row.name); talos.Minor() == minor && !talos.PreRelease() && len(row.defects) == 0 {
			return talos
		}
	}

	return Talos{}
}

// DefaultTalos returns the release that the templates and the manual use: the newest one that is Recommended.
func DefaultTalos() Talos {
	for _, first := range slices.Backward(Minors()) {
		if talos := Recommended(first.Minor()); !talos.IsZero() {
			return talos
		}
	}

	return Talos{}
}
