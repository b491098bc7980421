// SPDX-License-Identifier: Apache-2.0

package version

import (
	"fmt"

	"github.com/blang/semver/v4"
)

// ImageTags holds the image tags that are compiled into a range of Talos patch releases.
type ImageTags struct {
	minor, firstPatch, lastPatch uint64

	Pause, CoreDNS, Etcd, Flannel, NetworkPolicies string
}

// ImageTagsOf returns the tags of a Talos version. For an unknown one it returns the newest of its minor, or else the newest of all.
func ImageTagsOf(talos string) (nearest ImageTags, exact bool) {
	parsed, _ := semver.ParseTolerant(talos) // An invalid version is unknown.

	row, known := minors[parsed.Minor]
	if !known {
		row = Newest().Talos().facts()
	}

	for _, nearest = range row.images {
		if known && nearest.firstPatch <= parsed.Patch && parsed.Patch <= nearest.lastPatch {
			return nearest, len(parsed.Pre) == 0
		}
	}

	return nearest, false
}

// Release returns the last known Talos release with these tags.
func (t ImageTags) Release() string {
	return fmt.Sprintf("v%d.%d.%d", talosMajor, t.minor, t.lastPatch)
}
