// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Stamp truncates a time to milliseconds in UTC, so that it is the same after it has been stored as JSON.
func Stamp(now time.Time) time.Time { return now.UTC().Truncate(time.Millisecond) }

// Earliest returns the earlier of two times, of which either may be unset.
func Earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}

	return a
}

// At returns the state at the start of a step. If the step may change the config or the image, it records that in the
// History first, because the call's outcome may never be known.
func (s State) At(step Step, now time.Time) State {
	s.Record.Step = step
	s.Record.Since = Stamp(now)
	s.Record.Message = ""
	s.Record.Stuck = false
	s.Record.Healthy = Healthy{}
	s.Record.Progress = Progress{}
	s.Record.ProbeFailingSince = time.Time{}

	// From these steps on, the node may run the work's config.
	mayRun := step == StepTry || step == StepReboot || step == StepRevert

	if hash := s.Record.Work.ConfigHash; hash != "" && mayRun {
		s.History.AppliedConfig = hash
	}

	if trial := s.Record.Trial; trial != nil && mayRun {
		s.History.Trial = *trial
	}

	if mayBeInstalled := step == StepInstall || step == StepReboot; mayBeInstalled && s.Record.Work.Kind == KindUpgrade {
		s.History.ReplacedImage = ReplacedImage{System: s.Record.Before.System, BootID: s.Record.Before.BootID}
	}

	return s.WatchedFrom(now, s.Record.Work)
}

// WatchedFrom restarts the period in which the last config change can be taken back, if work applies or reverts it.
func (s State) WatchedFrom(now time.Time, work Work) State {
	if s.History.Trial.Includes(&work) {
		s.History.Trial.Time = Stamp(now)
	}

	return s
}

// WithMessage returns the state with a message about what the step waits for.
func (s State) WithMessage(format string, args ...any) State {
	s.Record.Message = prose.Shorten(fmt.Sprintf(format, args...))

	return s
}

// Stuck returns the state of an operation that has passed its deadline and keeps waiting.
func (s State) Stuck(format string, args ...any) State {
	s.Record.Stuck = true

	return s.WithMessage(format, args...)
}

// WithRetry counts another attempt at the work.
func (s State) WithRetry(work Work) State {
	if s.History.Retries.Key != work.Key {
		s.History.Retries = Retries{Key: work.Key}
	}

	s.History.Retries.Count++

	return s
}

// maxDoublings limits the delay between attempts to 64 times the retry delay.
const maxDoublings = 6

// Delay returns the wait before the next attempt. It starts at first, and doubles each time. Count must be positive.
func (r Retries) Delay(first time.Duration) time.Duration {
	return first << min(r.Count-1, maxDoublings)
}

// WithFailure records that the running work has failed, which stops its rollout. An earlier failure of that work stays.
func (s State) WithFailure(format string, args ...any) State {
	if work := &s.Record.Work; s.Failure.Kind != work.Kind || s.Failure.Goal != work.Goal {
		s.Failure = Failure{Kind: work.Kind, Goal: work.Goal, Message: prose.Shorten(fmt.Sprintf(format, args...)), NewImages: work.Component != ""}
		s.Failure.IntroducedImages = work.IntroducedImages.Any()
		s.Failure.KeepsImages = s.Failure.PulledImages() && !s.Record.Before.System.RemovesImages()
	}

	return s
}

// WithWarning appends "what: detail" to History.Warning. An empty detail means no problem, and adds nothing.
func (s State) WithWarning(what, detail string) State {
	if detail != "" {
		s.History.Warning = prose.Shorten(strings.TrimPrefix(s.History.Warning+"; "+what+": "+detail, "; "))
	}

	return s
}

// End notes the operation's result in the History and removes its Record. The scheduler then releases the lease entry.
func (s State) End() State {
	if work := s.Record.Work; s.Record.Verified {
		// Copy the map, because copies of the State share it.
		verified := map[Kind]Signature{}
		maps.Copy(verified, s.History.Verified)
		verified[work.Kind] = work.Signature
		s.History.Verified = verified
		s.History.Retries = Retries{}

		if work.Kind == KindUpgrade {
			s.History.LastUpgrade = work.Goal
		}
	}

	// A deferred cleanup has the ID of an earlier operation, and no lease entry to release.
	if !s.Record.CleanupOnly {
		s.History.LastOperation = s.Record.ID
	}

	s.Record = Record{}

	return s
}

// Outcomes of work. It has succeeded only if the node is healthy with it.
const (
	OutcomeSucceeded = "Succeeded"
	OutcomeReverted  = "Reverted"
	OutcomeFailed    = "Failed"
	OutcomePostponed = "Postponed"

	// Only the history has these.
	OutcomeAborted    = "Aborted"
	OutcomeUnverified = "Unverified"
)

// Outcome names the result of the work that has just ended.
func (s State) Outcome(work Work) string {
	switch {
	case (work.TakesBack() || work.Purpose == PurposeUrgentRevert) && s.History.Postponed == nil:
		return OutcomeReverted
	case s.Failure.Goal == work.Goal:
		return OutcomeFailed
	case s.History.Postponed != nil:
		return OutcomePostponed
	case s.History.Verified[work.Kind] == work.Signature:
		return OutcomeSucceeded
	default:
		return "Abandoned"
	}
}
