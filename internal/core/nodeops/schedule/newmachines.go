// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// newMachineWarnings warns that the replacement of a deleted Machine gets the very change that failed on it, because a
// stopped rollout protects only existing nodes.
func newMachineWarnings(c *Input) (warnings []string) {
	for name, change := range c.FailedChanges {
		retriedOrEdited := change.HandedOver && !change.RecordedOnAny(c.Machines)
		if !change.MachineDeleted || retriedOrEdited {
			continue
		}

		failedOn := cmp.Or(change.Failure.InheritedFrom, name)
		remedy := "if the change was not the cause, run " + prose.Command("retry")

		if change.Failure.Kind == nodeops.KindUpgrade {
			warnings = append(warnings, fmt.Sprintf("A new Machine installs Talos %s, which failed on Machine %s, unless its disk image has another version. Correct the version; %s",
				change.Target, failedOn, remedy))
		} else {
			warnings = append(warnings, fmt.Sprintf("A new Machine gets the config that failed on Machine %s. Correct the config; %s", failedOn, remedy))
		}
	}

	return slices.Compact(slices.Sorted(slices.Values(warnings)))
}
