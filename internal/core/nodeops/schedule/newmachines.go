// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// newMachineWarnings reports that the replacement of a failed Machine gets the change that has failed. A stopped
// rollout holds only running nodes.
func newMachineWarnings(c *Input) (warnings []string) {
	for name, change := range c.FailedChanges {
		if !change.Departed || (change.HandedOver && !change.HeldIn(c.Machines)) {
			continue
		}

		failedOn := cmp.Or(change.Failure.From, name)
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
