// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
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
		return o.CanaryTimeout() + o.Timing.CallGrace
	}}

	canarySkipped = Consequence{"The change continues without the canary pod", skipCanary}

	canaryUnserved = Consequence{"A change to the scheduler or the controller manager is taken back after the try timeout. Any other operation is stuck", handleCanaryUnavailable}
)

// handleCanaryUnavailable handles a canary pod that cannot be created or read. A change of the scheduler or controller
// manager can cause that, so it fails once the problem has lasted for the try timeout. Other operations become stuck.
func handleCanaryUnavailable(o *Operation, cause string) nodeops.State {
	s := o.State
	if len(s.Record.Work.LeaderElected) == 0 || !o.canTakeBack() {
		return stuck("Fix the cause, set spec.nodeOperations.canaryPod.mode to Disabled, or abort the operation").apply(o, cause)
	}

	s.Record.ProbeFailingSince = cmp.Or(s.Record.ProbeFailingSince, nodeops.Stamp(o.Now))
	if o.Now.Sub(s.Record.ProbeFailingSince) < o.Timing.TryTimeout {
		return s
	}

	return failInService(o, s, nodeops.Harm{Problem: cause, Check: nodeops.CanaryStart})
}

// needsCanary reports whether the work is tested with the canary pod. Normally, only the first node of each pool is.
func needsCanary(o *Operation, work *nodeops.Work) bool {
	// A node that reverts a recent change, or has a symptom, is probably broken, so the first run would only time out.
	justChanged := o.Now.Sub(o.State.History.Trial.Time) < rolloutwatch.RolloutGap && work.ConfigHash == o.State.History.Trial.LastGoodConfig
	repairs := work.Reverts() && (justChanged || o.Orders.NodeHasSymptom)

	// The scheduler and the controller manager work only on the node that leads them, so test their changes on every
	// control-plane node. In a Kubernetes upgrade, test only the last, when every possible leader has the new version.
	testsLeaders := len(work.LeaderElected) > 0 && (work.Component == "" || o.LastToUpgrade)
	untested := !o.ProvenInPool || testsLeaders

	return untested && !repairs && o.Verdict.RunsCanary(o.Settings.Canary, work)
}

// newCanaryRecord returns the record for work that needs the canary pod. A recent run after the node's previous stage is
// its baseline. Another node's is not, because a check may always have failed on this one.
func newCanaryRecord(o *Operation, work *nodeops.Work) nodeops.CanaryRecord {
	canary := nodeops.CanaryRecord{Started: nodeops.Stamp(o.Now)}
	last := &o.State.History.Trial
	laterStage := last.Includes(work) && last.Reversible() && o.Now.Sub(last.Time) < o.Timing.Watch

	if laterStage && len(last.CanaryPassed) > 0 {
		canary.PassedBefore = last.CanaryPassed
		canary.Runs = 1
	}

	return canary
}

// startCanaryDuringHold starts the run after a live change in the last part of a long healthy period, so that its
// result is ready when the change is confirmed. s is the state that waits for that period to end.
func startCanaryDuringHold(o *Operation, s nodeops.State) Decision {
	canary := &s.Record.Canary
	healthyFor := o.Now.Sub(s.Record.Healthy.Since)
	due := healthyFor >= max(o.Timing.Settle, healthyPeriod(o)-o.Timing.Settle)

	switch {
	case !canary.Wanted(), !due, s.Record.Work.SyncsManifests(): // the run must test the new manifests too
		return storeOnly(s)
	case !canary.Hold.Equal(s.Record.Healthy.Since):
		canary.Hold = s.Record.Healthy.Since

		return storeOnly(s)
	case o.Canary.AwaitsPeerPod:
		return Decision{s, StartCanary{}}
	default:
		return storeOnly(s)
	}
}

// runsCanaryDuringHold reports whether the current run of the canary pod belongs to the current healthy period.
func (o *Operation) runsCanaryDuringHold() bool {
	record := &o.State.Record

	return !record.Canary.Hold.IsZero() && record.Canary.Hold.Equal(record.Healthy.Since)
}

// canaryBeforeStep runs the canary pod before the change, or skips it if it is disabled (no image) or cannot run.
func canaryBeforeStep(o *Operation) Decision {
	switch {
	case o.Settings.Canary.Image == "":
		return storeOnly(skipCanary(o, ""))
	case o.Canary.Obstacle != "":
		return storeOnly(skipCanary(o, o.Canary.Obstacle))
	default:
		return runCanary(o, recordCanary)
	}
}

// skipCanary continues the operation without the canary pod. It records the reason as a warning, unless the reason is empty.
func skipCanary(o *Operation, why string) nodeops.State {
	s := o.State
	s.Record.Canary = nodeops.CanaryRecord{}

	return s.WithWarning("the canary pod could not run", why).At(stepAfterCanary(o, s.Record.Work), o.Now)
}

// recordCanary evaluates the run of the canary pod before the change. It records which checks passed, because only
// those must pass after the change. If the pod did not start, the operation goes on without it.
func recordCanary(o *Operation, s nodeops.State, result []nodeops.CanaryCheck) nodeops.State {
	worked := passedChecks(result)

	for _, check := range result {
		switch {
		case check.Problem == "":
		case check.Name == nodeops.CanaryPlacement && o.Canary.PassedElsewhere:
			// The leading scheduler may be on another node that already has the change, so require this check afterwards.
			s.Record.Canary.PassedBefore = []string{check.Name}

			return s.At(stepAfterCanary(o, s.Record.Work), o.Now)
		case check.Name == nodeops.CanaryStart:
			return skipCanary(o, check.Problem)
		}
	}

	s.Record.Canary.PassedBefore = worked
	if slices.Contains(worked, nodeops.CanaryVolume) {
		s.Record.Canary.StorageClass = o.Canary.StorageClass
	}

	return s.At(stepAfterCanary(o, s.Record.Work), o.Now)
}

// canaryAfterStep runs the canary pod on the changed node, unless the change is being replaced or needs it no longer.
func canaryAfterStep(o *Operation) Decision {
	s := o.State

	// Longhorn starts no instance manager on a Node that the user keeps cordoned, so no volume attaches there after the reboot.
	cannotAttach := s.Record.Work.Kind == nodeops.KindUpgrade && s.Record.StorageBaseline != nil && s.Record.StorageBaseline.Cordoned

	switch {
	case o.mustYieldToRevert(), o.superseded():
		s.Record.Verified = false // untested, so the change does not count as proven

		return storeOnly(s.End())
	case !o.Verdict.RunsCanary(o.Settings.Canary, &s.Record.Work):
		return storeOnly(awaitWorkloads(o, s))
	case cannotAttach:
		s.Record.Verified = false

		return storeOnly(awaitWorkloads(o, s.WithWarning("the canary pod was skipped, and runs on the pool's next node instead", "Longhorn attaches no volume on a cordoned Node")))
	default:
		return repeatCanary(o, evaluateCanary)
	}
}

// canaryEvaluation returns the state that follows the result of a run.
type canaryEvaluation func(*Operation, nodeops.State, []nodeops.CanaryCheck) nodeops.State

// repeatCanary advances a run of the canary pod after the change, like runCanary. After a failed run, it first pauses
// for Timing.Tolerance, so that a component that has just restarted can recover.
func repeatCanary(o *Operation, ended canaryEvaluation) Decision {
	canary := &o.State.Record.Canary
	pausing := canary.Cause != "" && canary.Result == nil && !o.Canary.Exists && o.elapsed() < o.Timing.Tolerance

	switch {
	case o.Canary.Obstacle != "":
		return o.wait("the canary pod cannot run: %s", o.Canary.Obstacle)
	case pausing:
		return o.wait("running the canary pod again: %s", canary.Cause)
	default:
		return runCanary(o, ended)
	}
}

// evaluateCanary evaluates a run of the canary pod after the change. If all checks that passed before the change still
// do, the operation goes on. Otherwise the pod runs again, and after maxCanaryRuns, the operation fails.
func evaluateCanary(o *Operation, s nodeops.State, result []nodeops.CanaryCheck) nodeops.State {
	canary := &s.Record.Canary

	newlyFailed := slices.IndexFunc(result, func(check nodeops.CanaryCheck) bool {
		return check.Problem != "" && slices.Contains(canary.PassedBefore, check.Name)
	})
	if newlyFailed < 0 {
		var problems string
		for _, check := range result {
			problems = prose.JoinNonEmpty("; ", problems, check.Problem)
		}

		s = s.WithWarning("some checks of the canary pod do not count, because they already failed before the change", problems)
		s.History.Canary = s.Record.Work.Signature

		if s.History.Trial.Includes(&s.Record.Work) {
			s.History.Trial.CanaryPassed = passedChecks(result)
		}

		return awaitWorkloads(o, s.WithWarning("the canary pod could not test these components, whose leader is on an unchanged node", prose.Names(o.Canary.Untested)))
	}

	if canary.Cause == "" { // report the first failed run
		canary.Cause = result[newlyFailed].Problem
		canary.FailedCheck = result[newlyFailed].Name
	}

	if canary.Runs <= maxCanaryRuns { // Runs includes the one before the change
		return s.At(nodeops.StepCanaryAfter, o.Now)
	}

	return failInService(o, s, nodeops.Harm{Problem: canary.Cause, Check: canary.FailedCheck})
}

func passedChecks(result []nodeops.CanaryCheck) (names []string) {
	for _, check := range result {
		if check.Problem == "" {
			names = append(names, check.Name)
		}
	}

	return names
}

// runCanary advances one run of the canary pod by one stage: it starts the Jobs, waits for them, stores their result,
// deletes them, waits until their volume is deleted, and then passes the result to ended.
func runCanary(o *Operation, ended canaryEvaluation) Decision {
	s := o.State
	step := s.Record.Step
	overdue := o.elapsed() > o.CanaryTimeout()

	switch result := s.Record.Canary.Result; {
	case result != nil && o.Canary.Exists:
		return Decision{s, StopCanary{}}
	case result != nil && o.Canary.VolumeProblem != "" && !overdue:
		return o.wait("waiting until the canary pod's volume is deleted")
	case result != nil:
		if slices.Contains(result, nodeops.CanaryCheck{Name: nodeops.CanaryVolume}) { // the volume worked, so its deletion is checked too
			result = append(slices.Clone(result), nodeops.CanaryCheck{Name: nodeops.CanaryRelease, Problem: o.Canary.VolumeProblem})
		}

		s.Record.Canary.Result = nil
		s.Record.Canary.Runs++

		return storeOnly(ended(o, s, result))
	case !o.Canary.Exists:
		return Decision{s.At(step, o.Now), StartCanary{}} // each run gets the whole timeout
	case o.Canary.Done || overdue:
		s.Record.Canary.Result = o.Canary.Checks

		return storeOnly(s.At(step, o.Now))
	case o.Canary.AwaitsPeerPod:
		// This node is not to blame if the canary's pod on another node starts slowly, so the run continues without it.
		return Decision{s, StartCanary{WithoutPeer: o.elapsed() > o.Settings.Canary.Timeout/3}}
	default:
		return o.wait("%s", prose.JoinNonEmpty(", which failed before: ", "waiting for the canary pod", s.Record.Canary.Cause))
	}
}
