// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// healthyPeriod is how long the node must work without a restart. It is long (Stability) where a component may crash
// late, short (Settle) for most live changes, and zero if little can go wrong.
func healthyPeriod(o *Operation) time.Duration {
	// The first node of a pool runs the canary pod. Its workloads may differ, so success in another pool proves little.
	proven := o.Proven && !o.State.Record.Canary.Wanted()
	hasStaticPods := slices.ContainsFunc(o.State.Record.Workloads, func(w nodeops.Workload) bool { return w.Kind == nodeops.KindStaticPod })

	switch work := &o.State.Record.Work; {
	case o.isSecondAttempt():
		return o.Timing.Stability // the symptom may take longer to show than it did the first time
	case work.Light() && (work.LowRisk || proven):
		return 0
	case work.Urgent() && o.State.Record.Step == nodeops.StepTry:
		return o.Timing.Settle
	case o.Disruption.ControlPlane && !work.Light():
		return o.Timing.Stability // on every node: only try mode undoes a late crash, and the next restart must not meet one
	case work.Reboots(): // on a worker
		return 0
	case hasStaticPods && !work.Light():
		return o.Timing.Stability // the kubelet needs time to fetch the user's static pods
	default:
		return o.Timing.Settle
	}
}

// HoldEnds returns when the node will have been healthy for long enough, or zero unless it passes its checks.
func (o *Operation) HoldEnds() time.Time {
	if healthy := &o.State.Record.Healthy; !healthy.Since.IsZero() && !healthy.Starting {
		return healthy.Since.Add(healthyPeriod(o))
	}

	return time.Time{}
}

// trackHealthyPeriod reports whether the node has worked for long enough. Call it only while its checks pass. A restart
// begins a new period. The time in which its components were starting counts for up to two thirds of the period.
func trackHealthyPeriod(o *Operation) (nodeops.State, bool) {
	s := o.State

	period := healthyPeriod(o)
	if period == 0 {
		return s, true
	}

	healthy := &s.Record.Healthy

	now := healthyFromNow(o)
	if healthy.Runs != now.Runs {
		*healthy = now
	}

	if earliest := nodeops.Stamp(o.Now.Add(-period * 2 / 3)); healthy.Starting && healthy.Since.Before(earliest) {
		healthy.Since = earliest
	}

	healthy.Starting = false

	if o.Now.Sub(healthy.Since) < period {
		return s.WithMessage("checking that the node stays healthy for %s", period), false
	}

	// A Node stays ready for a while after its kubelet has lost the API, so its lease must have been renewed too.
	if now.Heartbeat != "" && now.Heartbeat == healthy.Heartbeat {
		s.Record.Harm = nodeops.Harm{Problem: "the node's kubelet has not reached the Kubernetes API since the change"}

		return s.WithMessage("%s", s.Record.Harm.Problem), false
	}

	return s, true
}

func healthyFromNow(o *Operation) nodeops.Healthy {
	checks := o.requiredChecks()

	return nodeops.Healthy{Since: nodeops.Stamp(o.Now), Runs: nodeops.Digest(checks.Runs()...), Heartbeat: checks.Heartbeat()}
}

// onlyStarting reports whether the node's components run and its API server serves, but a report of that is late.
func (o *Operation) onlyStarting() bool {
	return o.Unreachable == "" && o.requiredChecks().OnlyStarting()
}

// whileUnhealthy records what the step waits for. It ends the healthy period, unless components are only starting.
func whileUnhealthy(o *Operation, format string, args ...any) nodeops.State {
	s := o.State
	healthy := &s.Record.Healthy

	switch now := healthyFromNow(o); {
	case !o.onlyStarting():
		*healthy = nodeops.Healthy{}
	case !healthy.Starting || healthy.Runs != now.Runs:
		*healthy = now
		healthy.Starting = true
	}

	return s.WithMessage(format, args...)
}
