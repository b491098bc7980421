// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// Every live change goes through Talos' try mode. The node itself then undoes a change that is not confirmed, whether
// or not the manager runs and can reach it.

func (o *Operation) runsNewConfig() bool {
	return o.Unreachable == "" && nodeops.Hash(o.Node.Active) == o.State.Record.Work.ConfigHash
}

// keepsNewConfig reports whether the work's config is active and persistent, and so survives try mode and a reboot.
func (o *Operation) keepsNewConfig() bool {
	inTryMode := o.State.Record.Step == nodeops.StepTry || o.State.Record.Step == nodeops.StepUndo
	bootedWithIt := o.Node.Persistent == nil && (!inTryMode || o.rebooted()) // Persistent is nil until a config is persisted in this boot

	return o.runsNewConfig() && (bootedWithIt || bytes.Equal(o.Node.Active, o.Node.Persistent))
}

// tryTimeout is how long Talos keeps the work's config in try mode. It is longer if something may restart, if a volume
// is formatted, and in a second attempt, in which a slow application gets the time to start.
func (o *Operation) tryTimeout() time.Duration {
	work := &o.State.Record.Work
	restartsNothing := work.Light() || (work.Impact == nodeops.ImpactNetwork && !o.Disruption.ControlPlane)

	if restartsNothing && !o.isSecondAttempt() && len(work.Volumes) == 0 {
		return o.Timing.TryTimeout
	}

	return o.Timing.RestartTimeout
}

// applyStep starts a live config change: it records the node's health and workloads, and starts try mode. If the change
// would interrupt a virtual IP on the node, that is moved first.
func applyStep(o *Operation) Decision {
	if o.keepsNewConfig() { // it has already been applied
		return storeOnly(o.State.At(nodeops.StepVerify, o.Now))
	}

	if unsafe := o.whyUnsafe(); unsafe != "" {
		return o.wait("%s", unsafe)
	}

	s := withWorkloads(o, withBaseline(o), o.Workloads)

	// Talos gives up the virtual IP only if the kubelet and the API server work. If they do not, no client uses it anyway.
	checks := o.allChecks()
	canResign := checks.Passes(health.CheckKubelet) && checks.Passes(health.CheckAPIServer) && checks.Passes(health.CheckReadyz)

	if o.HoldsVIP && canResign && s.Record.Work.InterruptsAPIServer() && !releasesVIP(&s.Record.Work) {
		return storeOnly(s.At(nodeops.StepMoveVIP, o.Now))
	}

	return startTry(o, s)
}

// releasesVIP reports whether work hands a virtual IP over by itself. The second pass of a Kubernetes upgrade does, because
// it restarts the kubelet. The first pass has shown that another node takes the address.
func releasesVIP(work *nodeops.Work) bool {
	_, upgradesKubelet := work.UpgradedImages()[health.CheckKubelet]

	return work.FollowsAPIServers() && upgradesKubelet
}

// maxHandovers is how often one operation tries to move a virtual IP.
const maxHandovers = 2

// moveVIPStep hands the virtual IP to another node, and then starts try mode. If the node still holds the address after
// maxHandovers attempts, the change fails, unless it is a revert or the user insists.
func moveVIPStep(o *Operation) Decision {
	s := o.State

	// Once the address has moved, the status of the pods that the change is about to replace does not matter. The safety
	// rules are more lenient with a node that Talos does not call ready, so the other API servers are checked here.
	movedSafely := !o.HoldsVIP && o.onlyStarting() && o.whyUnsafe() == "" && o.Disruption.APIServers.OthersHealthy(o.Disruption.Machine)

	switch problem := cmp.Or(o.whyUnsafe(), o.worstProblem().Problem); {
	case o.keepsNewConfig():
		return storeOnly(s.At(nodeops.StepVerify, o.Now))
	case movedSafely:
		return startTry(o, s)
	case problem != "": // each attempt restarts the kubelet
		return o.wait("waiting for the node: %s", problem)
	case o.HoldsVIP && s.Record.VIPHandovers < maxHandovers:
		s.Record.VIPHandovers++

		return Decision{s.WithMessage("the node still holds the virtual IP"), MoveVIP{WithLeadership: s.Record.VIPHandovers > 1}}
	case o.HoldsVIP && !s.Record.Work.Reverts() && !o.Verdict.Insisted:
		return storeOnly(o.abandon(blameChange(o, s, nodeops.Harm{Problem: "no other control-plane node took over the virtual IP"})))
	default:
		return startTry(o, s)
	}
}

func startTry(o *Operation, s nodeops.State) Decision {
	return Decision{s.At(nodeops.StepTry, o.Now), Try{Timeout: o.tryTimeout()}}
}

// tryStep runs while the node has the config in try mode, in which Talos undoes it after a timeout unless Ichor
// confirms it. The step confirms the config once the node has stayed healthy, and undoes it if it harms the node.
func tryStep(o *Operation) Decision {
	problem := o.worstProblem()

	// If the user insists, confirm despite any problem, but only after half the timeout, so that nodes restart one by one.
	insisted := o.Verdict.Insisted && o.runsNewConfig() && o.elapsed() > o.tryTimeout()/2

	switch {
	case o.TakesBack():
		return storeOnly(o.State.At(nodeops.StepUndo, o.Now))
	case o.keepsNewConfig() && o.State.Record.Work.Urgent(): // in these three cases, the config has been confirmed
		return storeOnly(o.State.At(nodeops.StepRecover, o.Now))
	case o.keepsNewConfig() && problem.Problem != "" && !insisted:
		return storeOnly(o.State.At(nodeops.StepVerify, o.Now))
	case o.keepsNewConfig():
		return storeOnly(afterPassing(o, o.State))
	case o.Unreachable == "" && !o.runsNewConfig():
		return handleOtherConfig(o)
	case insisted:
		return Decision{o.State, Confirm{}}
	case problem.Problem != "":
		return handleProblemInTry(o, problem)
	}

	// The node is healthy now, so an earlier probe failure no longer counts as lasting.
	o.State.Record.ProbeFailingSince = time.Time{}
	o.State.Record.Harm.Probe = false

	s, longEnough := trackHealthyPeriod(o)
	if longEnough {
		return confirmWithWorkloads(o, s)
	}

	return startCanaryDuringHold(o, s)
}

// handleProblemInTry handles a new problem of a node in try mode, and records the worst so far as the Harm. It undoes
// the change at once for a crash or a lasting probe failure. It waits for other problems, which restarts often cause.
func handleProblemInTry(o *Operation, problem health.Check) Decision {
	problem.Severity = severityOf(o, problem)
	s, probeFails := trackProbes(o, whileUnhealthy(o, "%s", problem.Problem))

	// A component that the change has yet to reach fails because of its previous config, which the change may repair.
	causedByChange := problem.Severity != health.Outdated && !o.Health.IsOutdated(problem.Name)
	cause := nodeops.HarmOf(problem)

	switch harm := s.Record.Harm; {
	case harm.Explains(problem):
		cause = harm
	case causedByChange && (harm == nodeops.Harm{} || problem.Severity >= harm.Severity):
		s.Record.Harm = cause
	}

	// During a revert, a crash may stem from the config that is being replaced, because Talos keeps reporting a crash for a while.
	mayBeOldCrash := s.Record.Work.Reverts() && problem.Severity == health.Crashing && o.elapsed() < o.Timing.TryTimeout

	switch {
	case o.superseded():
		return storeOnly(s.At(nodeops.StepUndo, o.Now))
	case o.Verdict.Insisted, mayBeOldCrash && !problem.Probe:
		return storeOnly(s)
	case causedByChange && problem.Severity == health.Crashing, probeFails:
		return storeOnly(investigateOrBlame(o, s, cause).At(nodeops.StepUndo, o.Now))
	default:
		return storeOnly(s)
	}
}

// severityOf returns the severity of a problem, but lowers that of an expected crash to Failing.
func severityOf(o *Operation, problem health.Check) health.Severity {
	work := &o.State.Record.Work
	// Components crash during a Kubernetes CA rotation, and while a restarted kubelet has yet to stop their old pods.
	portInUse := slices.Contains(work.OtherComponents, health.CheckKubelet) && strings.Contains(problem.Problem, "address already in use")

	if work.RotatesKubernetesCA() || portInUse {
		return min(problem.Severity, health.Failing)
	}

	return problem.Severity
}

// trackProbes records since when failing probes have been the node's only problem, and reports whether that has lasted
// for Timing.Tolerance.
func trackProbes(o *Operation, s nodeops.State) (nodeops.State, bool) {
	checks := o.requiredChecks()
	probeProblem := slices.ContainsFunc(checks, func(check health.Check) bool { return check.Problem != "" && check.Probe })
	// While other checks fail, a restarting component may explain the probes. An unavailable workload cannot.
	otherProblem := slices.ContainsFunc(checks, func(check health.Check) bool {
		return check.Problem != "" && !check.Probe && check.Name != health.CheckWorkloads
	})

	// The kubelet cannot report to an API server that rejects writes, so that probe explains the other problems.
	rejectsWrites := checks.Passes(health.CheckReadyz) && slices.ContainsFunc(checks, func(check health.Check) bool {
		return check.Name == health.ProbeWrites && check.Problem != "" && check.Severity == health.Failing
	})

	switch onlyProbesFail := probeProblem && (!otherProblem || rejectsWrites); {
	case !onlyProbesFail, o.Unreachable != "":
		s.Record.ProbeFailingSince = time.Time{}

		return s, false
	case s.Record.ProbeFailingSince.IsZero():
		s.Record.ProbeFailingSince = nodeops.Stamp(o.Now)
	}

	return s, o.Now.Sub(s.Record.ProbeFailingSince) >= o.Timing.Tolerance
}

// handleOtherConfig handles a node that should be trying the config, but runs another: the call has not arrived, or
// Talos has undone the change.
func handleOtherConfig(o *Operation) Decision {
	switch neverArrived := o.State.Record.Harm == (nodeops.Harm{}) && o.elapsed() < o.tryTimeout() && !o.rebooted(); {
	case o.elapsed() <= o.Timing.CallGrace: // the call may still arrive
		return storeOnly(o.State)
	case neverArrived:
		return storeOnly(o.postponeFor(o.State, o.Timing.CallGrace, "%s", cmp.Or(o.State.Record.Message, "the config did not reach the node")))
	default:
		return storeOnly(undoUnconfirmed(o, ""))
	}
}

// maxUnconfirmed is how often a node gets a change that the manager then fails to confirm.
const maxUnconfirmed = 3

// undoUnconfirmed undoes a change that was not confirmed in time. If the node showed a problem, the change is
// investigated or blamed. If not, the manager was probably down, so the change gets up to maxUnconfirmed attempts.
func undoUnconfirmed(o *Operation, _ string) nodeops.State {
	if cause := likeliestHarm(o); cause.Problem != "" {
		return investigateOrBlame(o, o.State, cause).At(nodeops.StepUndo, o.Now)
	}

	// A take-back and the like are retried without a limit. completeIfEnded sets the delay between the attempts.
	if o.State.Record.NeverUndone() {
		return o.State.At(nodeops.StepUndo, o.Now)
	}

	// The manager may depend on this control-plane node. A change that may have stopped it gets no second attempt.
	s := o.State.WithRetry(o.State.Record.Work)
	harmless := s.Record.Work.Reverts() || s.Record.Work.Rotates()
	mayHaveStoppedManager := o.Disruption.ControlPlane && !harmless && !o.ExternalManager

	if mayHaveStoppedManager || s.History.Retries.Count >= maxUnconfirmed {
		s.History.Retries = nodeops.Retries{}
		s = withFailedCheck(o, s, nodeops.Harm{Problem: "Ichor's manager did not confirm the change in time; check whether the change stops the manager"})
	}

	return s.At(nodeops.StepUndo, o.Now)
}

// likeliestHarm returns the best explanation of why a config in try mode did not pass, or the zero value. It prefers a
// recorded crash, then a current problem, then a lesser recorded problem.
func likeliestHarm(o *Operation) nodeops.Harm {
	recorded := o.State.Record.Harm
	managerWasAway := o.elapsed() >= o.tryTimeout() && o.Unreachable == "" && !o.runsNewConfig()

	switch {
	case recorded.Severity >= health.Restarting: // a component kept exiting
		return recorded
	case managerWasAway: // Talos undid the change unobserved, so a lesser problem may have ended before that
		return nodeops.Harm{}
	case o.runsNewConfig():
		return cmp.Or(nodeops.HarmOf(o.worstProblem()), recorded)
	default:
		return recorded
	}
}

// undoStep ends try mode, and goes on to StepRecover. It applies the node's persistent config if that is what the node
// ran before, and otherwise waits for Talos' own timer.
func undoStep(o *Operation) Decision {
	previous := o.State.Record.Before.ConfigHash
	trial := &o.State.History.Trial

	// An interruptible node that is still unreachable after Talos' own undo was probably reclaimed. Ending the operation
	// lets Cluster API replace it.
	reclaimed := trial.Interruptible && trial.Investigation.AwaitsComparison() && o.elapsed() > o.Timing.TryTimeout

	switch {
	case o.Unreachable != "" && reclaimed:
		return storeOnly(endComparison(o, ""))
	case o.Unreachable != "":
		return o.wait("waiting for Talos to revert the change: %s", o.Unreachable)
	case !o.runsNewConfig() || nodeops.Hash(o.Node.Active) == previous || o.keepsNewConfig(): // try mode is over
		return storeOnly(o.State.At(nodeops.StepRecover, o.Now))
	case nodeops.Hash(o.Node.Persistent) == previous:
		return Decision{o.State.WithMessage("restoring the previous config"), Undo{}}
	default:
		return o.wait("waiting for Talos to revert the change")
	}
}
