// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"fmt"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// postponeFor abandons an operation, which is retried after the delay.
func (o *Operation) postponeFor(s nodeops.State, delay time.Duration, format string, args ...any) nodeops.State {
	s.History.Postponed = postponement(s.Record.Work, o.Now.Add(delay), fmt.Sprintf(format, args...))

	return o.abandon(s)
}

func postponement(work nodeops.Work, until time.Time, message string) *nodeops.Postponed {
	return &nodeops.Postponed{Key: work.Key, Until: until.UTC().Truncate(time.Second), Message: prose.Shorten(message), Urgent: work.Urgent()}
}

// fail abandons the operation and stops the rollout.
func (o *Operation) fail(format string, args ...any) nodeops.State {
	return o.abandon(o.State.WithFailure(format, args...))
}

// failInService stops the rollout and ends the operation. An upgrade stays, because a rollback would reboot a node that is back in service.
func (o *Operation) failInService(s nodeops.State, harm nodeops.Harm) nodeops.State {
	const remedy = "cordon the Node if its workloads are affected"

	s.Record.Verified = false

	switch work := &s.Record.Work; work.Kind {
	case nodeops.KindUpgrade:
		s = s.WithFailure("since the upgrade to Talos %s, %s; %s", work.Target, harm.Problem, remedy)
	case nodeops.KindReboot:
		s = s.WithFailure("since the reboot, %s; %s", harm.Problem, remedy)
	case nodeops.KindConfig:
		s = o.suspect(s, harm)
	}

	return s.End()
}

// abandon returns the node to service without waiting for storage to heal.
func (o *Operation) abandon(s nodeops.State) nodeops.State {
	s.Record.Storage = nil
	s.Record.Passed = false

	return o.returnToService(s)
}

func (o *Operation) returnToService(s nodeops.State) nodeops.State {
	if s.Record.Step.BeforeDrain() || !s.Record.Cordons() {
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
	case o.mustRetest(s):
		return o.startRetest(s)
	case o.mustCompare(s):
		return o.startCompare(s)
	case !s.Record.Passed:
		return s.End()
	case s.Record.Canary.Wanted():
		return s.At(nodeops.StepCanaryAfter, o.Now)
	default:
		return o.awaitWorkloads(s)
	}
}

func (o *Operation) postpone(format string, args ...any) nodeops.State {
	return o.postponeFor(o.State, o.Timing.Backoff, format, args...)
}

// backOff postpones work for twice as long as the last time.
func (o *Operation) backOff(format string, args ...any) nodeops.State {
	s := o.State.WithRetry(o.State.Record.Work)

	return o.postponeFor(s, s.History.Retries.Delay(o.Timing.Backoff), format, args...)
}

// restoreGrace is how long step Restore runs before an abort skips it.
const restoreGrace = 30 * time.Second

// abort ends the operation at the user's request, and stops the rollout so that it does not start again. It still undoes a
// tried config and the cordon, and runs the second hook, unless that step hangs although the Kubernetes API serves.
func (o *Operation) abort() nodeops.State {
	s := o.State
	if !s.Record.Cleanup {
		s = s.WithFailure("%s", prose.WithCause("the operation was aborted at step "+string(s.Record.Step), s.Record.Message))
	}

	s.Abort = false
	s.Record.Aborted = true
	s.Record.Verified = false
	s.Record.Passed = false

	switch s.Record.Step {
	case nodeops.StepTry:
		return s.At(nodeops.StepUndo, o.Now)
	case nodeops.StepRestore:
		s.Record.Storage = nil

		if o.elapsed() < restoreGrace || o.Verdict.EndpointFails {
			return s
		}

		return o.finish(s)
	case nodeops.StepAfterHook:
		s.Record.Storage = nil

		if !s.Record.Stuck || o.Verdict.EndpointFails {
			return s
		}

		return s.End()
	case nodeops.StepHeal, nodeops.StepCanaryAfter, nodeops.StepWorkloads, nodeops.StepRetest, nodeops.StepCompare:
		return s.End()
	case nodeops.StepInstall:
		return o.abandon(o.installed(s, false)) // the installer may still change the default boot entry
	default:
		return o.abandon(s)
	}
}
