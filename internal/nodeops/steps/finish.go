// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"fmt"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

// postponeFor abandons an operation, which is retried after the delay.
func (o *Operation) postponeFor(s nodeops.State, delay time.Duration, format string, args ...any) nodeops.State {
	s.History.Postponed = postponement(s.Record.Work, o.Now.Add(delay), fmt.Sprintf(format, args...))

	return o.abandon(s)
}

func postponement(work nodeops.Work, until time.Time, message string) *nodeops.Postponed {
	return &nodeops.Postponed{Key: work.Key, Until: until.UTC().Truncate(time.Second), Message: prose.Shorten(message), Urgent: work.Urgent()}
}

// fail abandons an operation and stops the rollout.
func (o *Operation) fail(s nodeops.State, format string, args ...any) nodeops.State {
	return o.abandon(s.WithFailure(format, args...))
}

// abandon returns the node to service without waiting for storage to heal.
func (o *Operation) abandon(s nodeops.State) nodeops.State {
	s.Record.Storage = nil
	s.Record.Passed = false

	return o.returnToService(s)
}

func (o *Operation) returnToService(s nodeops.State) nodeops.State {
	untouched := slices.Contains([]nodeops.Step{nodeops.StepPull, nodeops.StepCanaryBefore, nodeops.StepBeforeHook, nodeops.StepPrepare}, s.Record.Step)
	if untouched || !s.Record.Cordons() {
		return o.finish(s)
	}

	return s.At(nodeops.StepRestore, o.Now)
}

// finish ends the operation, by way of the second hook if the first may have started.
func (o *Operation) finish(s nodeops.State) nodeops.State {
	if s.Record.Hooks.Open() {
		return s.At(nodeops.StepAfterHook, o.Now)
	}

	return o.conclude(s)
}

// conclude ends the operation, after testing whether a node that has passed its own checks still runs workloads. That needs the node back
// in service, because Longhorn starts no instance manager on a cordoned Node.
func (o *Operation) conclude(s nodeops.State) nodeops.State {
	switch {
	case !s.Record.Passed:
		return s.End()
	case s.Record.Canary.Wanted():
		return s.At(nodeops.StepCanaryAfter, o.Now)
	default:
		return o.awaitWorkloads(s)
	}
}
