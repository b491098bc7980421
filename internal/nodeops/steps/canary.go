// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/maesh-dev/ichor/internal/nodeops"
)

// maxCanaryRuns is how many runs in a row must fail after a change. A component that has just restarted may explain one or two.
const maxCanaryRuns = 3

// CanaryTimeout is how long one run may take. Volumes and the services of a node that has just booted need longer.
func (o *Operation) CanaryTimeout() time.Duration {
	if o.State.Record.Work.Kind == nodeops.KindUpgrade {
		return 3 * o.Settings.Canary.Timeout
	}

	return o.Settings.Canary.Timeout
}

var (
	// A run enforces its own timeout, so only failing requests reach this one.
	canaryDeadline = Deadline{"`canaryPod.timeoutSeconds` for each run, plus the call grace period", func(o *Operation) time.Duration {
		return o.CanaryTimeout() + o.Timing.Grace
	}}

	canarySkipped = Consequence{"The change goes on without the canary", (*Operation).skipCanary}
)

func (o *Operation) canaryBefore() Decision {
	switch {
	case o.Settings.Canary.Image == "":
		return store(o.skipCanary(""))
	case o.Canary.Obstacle != "":
		return store(o.skipCanary(o.Canary.Obstacle))
	default:
		return o.runCanary((*Operation).recordCanary)
	}
}

// skipCanary continues the operation without the canary.
func (o *Operation) skipCanary(why string) nodeops.State {
	s := o.State
	s.Record.Canary = nodeops.CanaryRecord{}

	return s.WithWarning("the canary pod could not run", why).At(o.afterCanary(s.Record.Work), o.Now)
}

// recordCanary keeps what worked before the change. Nothing else counts after it.
func (o *Operation) recordCanary(s nodeops.State, result []nodeops.CanaryCheck) nodeops.State {
	var worked, problems []string

	for _, check := range result {
		switch {
		case check.Problem == "":
			worked = append(worked, check.Name)
		case check.Name == nodeops.CanaryStart:
			return o.skipCanary(check.Problem)
		default:
			problems = append(problems, check.Problem)
		}
	}

	s.Record.Canary.Worked = worked
	if slices.Contains(worked, nodeops.CanaryVolume) {
		s.Record.Canary.StorageClass = o.Canary.StorageClass
	}

	return s.WithWarning("the canary pod ignores what failed before the change", strings.Join(problems, "; ")).At(o.afterCanary(s.Record.Work), o.Now)
}

func (o *Operation) canaryAfter() Decision {
	s := o.State
	canary := &s.Record.Canary
	pausing := canary.Cause != "" && canary.Result == nil && !o.Canary.Exists && o.elapsed() < o.Timing.Tolerance

	// Longhorn starts no instance manager on a Node that the user keeps cordoned, so no volume attaches there after the reboot.
	cannotAttach := s.Record.Work.Kind == nodeops.KindUpgrade && s.Record.Storage != nil && s.Record.Storage.Cordoned

	switch {
	case o.mustYieldToRevert(), o.superseded():
		s.Record.Verified = false

		return store(s.End())
	case !o.Verdict.RunsCanary(o.Settings.Canary, &s.Record.Work):
		return store(o.awaitWorkloads(s))
	case cannotAttach:
		s.Record.Verified = false

		return store(o.awaitWorkloads(s.WithWarning("the canary pod is left to the pool's next node", "Longhorn attaches no volume on a cordoned Node")))
	case o.Canary.Obstacle != "":
		return o.wait("the canary pod cannot run: %s", o.Canary.Obstacle)
	case pausing:
		return o.wait("running the canary pod again: %s", canary.Cause)
	default:
		return o.runCanary((*Operation).evaluateCanary)
	}
}

// evaluateCanary stops the rollout if something that worked before the change keeps failing.
func (o *Operation) evaluateCanary(s nodeops.State, result []nodeops.CanaryCheck) nodeops.State {
	canary := &s.Record.Canary

	lost := slices.IndexFunc(result, func(check nodeops.CanaryCheck) bool {
		return check.Problem != "" && slices.Contains(canary.Worked, check.Name)
	})
	if lost < 0 {
		return o.awaitWorkloads(s)
	}

	canary.Cause = cmp.Or(canary.Cause, result[lost].Problem)
	if canary.Runs <= maxCanaryRuns {
		return s.At(nodeops.StepCanaryAfter, o.Now)
	}

	s.Record.Verified = false
	if s.Record.Work.Kind == nodeops.KindConfig {
		return o.harmed(s, canary.Cause).End()
	}

	// A rollback would reboot a node that is back in service.
	return s.WithFailure("since the upgrade to Talos %s, %s; cordon the Node if its workloads are affected", s.Record.Work.Target, canary.Cause).End()
}

// runCanary advances one run, and passes its result to ended once the run has left nothing behind.
func (o *Operation) runCanary(ended func(*Operation, nodeops.State, []nodeops.CanaryCheck) nodeops.State) Decision {
	s := o.State
	step := s.Record.Step
	overdue := o.elapsed() > o.CanaryTimeout()

	switch result := s.Record.Canary.Result; {
	case result != nil && o.Canary.Exists:
		return Decision{s, StopCanary{}}
	case result != nil && o.Canary.Unreleased != "" && !overdue:
		return o.wait("waiting until the canary pod's volume is deleted")
	case result != nil:
		if slices.Contains(result, nodeops.CanaryCheck{Name: nodeops.CanaryVolume}) {
			result = append(slices.Clone(result), nodeops.CanaryCheck{Name: nodeops.CanaryRelease, Problem: o.Canary.Unreleased})
		}

		s.Record.Canary.Result = nil
		s.Record.Canary.Runs++

		return store(ended(o, s, result))
	case !o.Canary.Exists:
		return Decision{s.At(step, o.Now), StartCanary{}} // each run gets the whole timeout
	case o.Canary.Done || overdue:
		s.Record.Canary.Result = o.Canary.Checks

		return store(s.At(step, o.Now))
	case o.Canary.Incomplete:
		// A peer that does not start is no fault of this node.
		return Decision{s, StartCanary{WithoutPeer: o.elapsed() > o.Settings.Canary.Timeout/3}}
	default:
		return o.wait("%s", joined("waiting for the canary pod", ", which failed before: ", s.Record.Canary.Cause))
	}
}
