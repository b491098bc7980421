// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/storage"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// stamp rounds a time so that it survives being stored.
func stamp(now time.Time) time.Time { return now.UTC().Truncate(time.Millisecond) }

// At returns the state at the start of a step.
func (s State) At(step Step, now time.Time) State {
	s.Record.Step = step
	s.Record.Since = stamp(now)
	s.Record.Message = ""
	s.Record.Stuck = false
	s.Record.Healthy = Healthy{}
	s.Record.Progress = Progress{}
	s.Record.ProbeFailed = time.Time{}

	// From these steps on, the node may run the work's config.
	mayRun := step == StepTry || step == StepReboot || step == StepRevert

	if hash := s.Record.Work.ConfigHash; hash != "" && mayRun {
		s.History.Applied = hash
	}

	if trial := s.Record.Trial; trial != nil && mayRun {
		s.History.Trial = *trial
	}

	return s.watchedFrom(now, s.Record.Work)
}

// watchedFrom restarts the watch period if the work belongs to the node's trial.
func (s State) watchedFrom(now time.Time, work Work) State {
	if work.Kind == KindConfig && work.Goal == s.History.Trial.Goal {
		s.History.Trial.Time = stamp(now)
	}

	return s
}

// waiting returns the state with a message about what the step waits for.
func (s State) waiting(format string, args ...any) State {
	s.Record.Message = prose.Shorten(fmt.Sprintf(format, args...))

	return s
}

// unhealthy is like waiting, and also restarts the period for which the node must stay healthy.
func (s State) unhealthy(format string, args ...any) State {
	s.Record.Healthy = Healthy{}

	return s.waiting(format, args...)
}

func (s State) stuck(format string, args ...any) State {
	s.Record.Stuck = true

	return s.waiting(format, args...)
}

// tracking restarts the step's deadline if Longhorn has less left to do than ever before, or has found more volumes to work on. A
// rebuild that starts over is no progress.
func (s State) tracking(verdict storage.Verdict, now time.Time) State {
	best := s.Record.Progress
	volumes := len(verdict.Blocking())
	remaining := 100*volumes - verdict.Progress

	foundMore := volumes > best.Volumes
	advanced := volumes > 0 && remaining < best.Remaining

	if foundMore || advanced {
		s.Record.Progress = Progress{Time: stamp(now), Volumes: max(volumes, best.Volumes), Remaining: remaining}
	}

	return s
}

// postpone abandons an operation, which is retried after the delay.
func (s State) postpone(now time.Time, delay time.Duration, format string, args ...any) State {
	s.History.Postponed = postponement(s.Record.Work, now.Add(delay), fmt.Sprintf(format, args...))

	return s.abandon(now)
}

func postponement(work Work, until time.Time, message string) *Postponed {
	return &Postponed{Key: work.Key, Until: until.UTC().Truncate(time.Second), Message: prose.Shorten(message), Urgent: work.Urgent}
}

// retried counts another attempt at the work.
func (s State) retried(work Work) State {
	if s.History.Retries.Key != work.Key {
		s.History.Retries = Retries{Key: work.Key}
	}

	s.History.Retries.Count++

	return s
}

// maxDoublings limits the delay between attempts to 64 times the retry delay.
const maxDoublings = 6

// delay doubles with each attempt after the first.
func (r Retries) delay(first time.Duration) time.Duration {
	return first << min(r.Count-1, maxDoublings)
}

// fail abandons an operation and stops the rollout.
func (s State) fail(now time.Time, format string, args ...any) State {
	return s.failed(format, args...).abandon(now)
}

// installed returns the state after the installer has ended without a known failure.
func (s State) installed(now time.Time, confirmed bool) State {
	s.History.Armed = &Armed{BootID: s.Record.Before.BootID, Work: s.Record.Work, Unconfirmed: !confirmed}

	return s.At(StepRecheck, now)
}

// failed stops the rollout. The first failure of an operation is the cause of any later one, so it stays.
func (s State) failed(format string, args ...any) State {
	if work := &s.Record.Work; s.Failure.Kind != work.Kind || s.Failure.Goal != work.Goal {
		s.Failure = Failure{Kind: work.Kind, Goal: work.Goal, Message: prose.Shorten(fmt.Sprintf(format, args...))}
	}

	return s
}

// abandon returns the node to service without waiting for storage to heal.
func (s State) abandon(now time.Time) State {
	s.Record.Storage = nil
	s.Record.Passed = false

	return s.restore(now)
}

func (s State) restore(now time.Time) State {
	untouched := slices.Contains([]Step{StepPull, StepCanaryBefore, StepBeforeHook, StepPrepare}, s.Record.Step)
	if untouched || !s.Record.cordons() {
		return s.finish(now)
	}

	return s.At(StepRestore, now)
}

// finish ends the operation, by way of the second hook if the first may have started.
func (s State) finish(now time.Time) State {
	if s.Record.Hooks.Open() {
		return s.At(StepAfterHook, now)
	}

	return s.conclude(now)
}

// conclude ends the operation, after testing whether a node that has passed its own checks still runs workloads. That needs the node back
// in service, because Longhorn starts no instance manager on a cordoned Node.
func (s State) conclude(now time.Time) State {
	switch {
	case !s.Record.Passed:
		return s.end()
	case s.Record.Canary.wanted():
		return s.At(StepCanaryAfter, now)
	default:
		return s.awaitWorkloads(now)
	}
}

// withWarning records what the operation could not verify, unless there is no detail.
func (s State) withWarning(what, detail string) State {
	if detail != "" {
		s.History.Warning = prose.Shorten(joined(s.History.Warning, "; ", what+": "+detail))
	}

	return s
}

// end removes the record, after which the scheduler releases the lease entry.
func (s State) end() State {
	if work := s.Record.Work; s.Record.Verified {
		verified := map[Kind]string{}
		maps.Copy(verified, s.History.Verified)
		verified[work.Kind] = work.Signature
		s.History.Verified = verified
		s.History.Retries = Retries{}

		if work.Kind == KindUpgrade {
			s.History.Upgraded = work.Goal
		}
	}

	s.History.Last = s.Record.ID
	s.Record = Record{}

	return s
}

// Outcome names the result of the work that has just ended.
func (s State) Outcome(work Work) string {
	switch {
	case (work.TakesBack || work.Urgent) && s.History.Postponed == nil:
		return "Reverted"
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
