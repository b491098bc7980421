// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// PullAhead names the Machines that are to pull the images of their Talos upgrade before their turn: the next one for
// each node that is past its own pull. Talos deletes unused images after an hour, so later ones would pull in vain.
func PullAhead(admissions []Admission) (next []string) {
	pulled := 0

	for _, a := range admissions { // those with a lease entry come first
		m := a.Machine

		switch {
		case m.Work().Kind != nodeops.KindUpgrade:
		case m.State.Running() && m.State.Record.Step != nodeops.StepPull:
			pulled++
		case a.AwaitsDrain && !a.Granted && !m.Leased && len(next) < pulled:
			next = append(next, m.Name)
		}
	}

	return next
}
