// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"slices"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
)

// checkFiles runs the checks of validate that need no rendered config. complete is false if subjects omits machines.
func (fs *Findings) checkFiles(renderer *inventory.Renderer, subjects []*inventory.Subject, complete bool) {
	fs.checkObjects()
	fs.checkCopiedHosts()

	for _, patches := range renderer.AllPatches() {
		for _, patch := range patches {
			fs.addUnfilledVariables(patch)
		}
	}

	if complete {
		fs.warnUnused(subjects)
	}
}

// addIntroduced adds the findings that a change introduces, and those that it extends to more machines.
func (fs *Findings) addIntroduced(before, after *Findings) {
	known := xslices.ToMap(before.all, func(f *Finding) (string, []string) { return f.identity(), f.Machines })

	for _, each := range after.all {
		earlier, existed := known[each.identity()]
		finding := *each
		finding.Machines = slices.DeleteFunc(slices.Clone(each.Machines), func(machine string) bool { return slices.Contains(earlier, machine) })

		if !existed || len(finding.Machines) > 0 {
			fs.Add(finding, "")
		}
	}
}

// identity returns a key without the location and the machines, which matches a finding across two sets of files.
func (f *Finding) identity() string {
	bare := *f
	bare.Location = nil
	bare.Machines = nil

	return string(f.Severity) + " " + bare.String()
}
