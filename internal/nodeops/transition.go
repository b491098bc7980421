// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"fmt"
	"maps"
	"time"

	"github.com/maesh-dev/ichor/internal/text/prose"
)

// Timing holds the delays of operations. None of them ever permits a disruption.
type Timing struct {
	// Settle is how long a config runs before the node's health counts.
	Settle time.Duration

	// Grace is how long a recorded call may take to reach the node.
	Grace time.Duration

	// TryTimeout is when Talos undoes a config that was not confirmed.
	TryTimeout time.Duration

	// Backoff is the delay before postponed work is retried.
	Backoff time.Duration
}

// TimingFor derives the delays from the manager's poll interval. The default of 20 s gives 10 s, 20 s, 1 min and 5 min.
func TimingFor(poll time.Duration) Timing {
	grace := max(poll, 5*time.Second)

	return Timing{Settle: poll / 2, Grace: grace, TryTimeout: 3 * grace, Backoff: 15 * poll}
}

// At returns the state at the start of a step.
func (s State) At(step Step, now time.Time) State {
	s.Record.Step, s.Record.Since, s.Record.Message, s.Record.Stuck = step, now.UTC().Truncate(time.Millisecond), "", false

	return s
}

// Waiting returns the state with a message about what the step waits for.
func (s State) Waiting(format string, args ...any) State {
	s.Record.Message = prose.Shorten(fmt.Sprintf(format, args...))

	return s
}

// Postpone undoes an operation that has not rebooted the node. It is retried after the delay.
func (s State) Postpone(now time.Time, delay time.Duration, format string, args ...any) State {
	s.History.Postponed = &Postponed{
		Key: s.Record.Work.Key, Until: now.Add(delay).UTC().Truncate(time.Second), Message: prose.Shorten(fmt.Sprintf(format, args...)),
	}

	return s.undo(now)
}

// Fail undoes an operation that has not rebooted the node, and stops the rollout.
func (s State) Fail(now time.Time, format string, args ...any) State {
	return s.failed(format, args...).undo(now)
}

// Installed returns the state after the installer has ended without a known failure.
func (s State) Installed(now time.Time, confirmed bool) State {
	s.History.Armed = &Armed{BootID: s.Record.Before.BootID, Work: s.Record.Work, Unconfirmed: !confirmed}

	return s.At(StepRecheck, now)
}

func (s State) failed(format string, args ...any) State {
	s.Failure = Failure{Kind: s.Record.Work.Kind, Goal: s.Record.Work.Goal, Message: prose.Shorten(fmt.Sprintf(format, args...))}

	return s
}

// undo returns the node to service without waiting for storage to heal.
func (s State) undo(now time.Time) State {
	s.Record.Storage = nil

	return s.restore(now)
}

func (s State) restore(now time.Time) State {
	if !s.Record.Work.Reboot || s.Record.Step == StepPull || s.Record.Step == StepPrepare {
		return s.end()
	}

	return s.At(StepRestore, now)
}

// end removes the record, after which the scheduler releases the lease entry.
func (s State) end() State {
	if work := s.Record.Work; s.Record.Verified {
		verified := map[Kind]string{}
		maps.Copy(verified, s.History.Verified)
		verified[work.Kind] = work.Signature
		s.History.Verified = verified

		if work.Kind == KindUpgrade {
			s.History.Upgraded = work.Goal
		}
	}

	s.History.Last, s.Record = s.Record.ID, Record{}

	return s
}

// Outcome names the result of the work that has just ended.
func (s State) Outcome(work Work) string {
	switch {
	case s.Failure.Goal == work.Goal:
		return "Failed"
	case s.History.Postponed != nil:
		return "Postponed"
	case s.History.Verified[work.Kind] == work.Signature:
		return "Succeeded"
	default:
		return "Abandoned"
	}
}
