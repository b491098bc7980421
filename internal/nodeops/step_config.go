// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"bytes"
	"cmp"
	"time"
)

// Every live change goes through Talos' try mode. The node itself then undoes a change that is not confirmed, whether or not the
// manager runs and can reach it.

// runsWork reports whether the work's config is active.
func (o *Operation) runsWork() bool {
	return o.Unreachable == "" && Hash(o.Node.Active) == o.State.Record.Work.ConfigHash
}

// applied reports whether the node runs the work's config and keeps it at the next boot.
func (o *Operation) applied() bool {
	inTryMode := o.State.Record.Step == StepTry || o.State.Record.Step == StepUndo
	bootedWithIt := o.Node.Persistent == nil && (!inTryMode || o.rebooted())

	return o.runsWork() && (bootedWithIt || bytes.Equal(o.Node.Active, o.Node.Persistent))
}

// tryTimeout leaves time for a restart if the change may cause one. On a control-plane node, a network change can too.
func (o *Operation) tryTimeout() time.Duration {
	work := &o.State.Record.Work
	if work.Light || work.Try && !o.Disruption.ControlPlane {
		return o.Timing.TryTimeout
	}

	return o.Timing.RestartTimeout
}

func (o *Operation) apply() Decision {
	if o.applied() {
		return store(o.State.At(StepVerify, o.Now))
	}

	if unsafe := o.unsafe(); unsafe != "" {
		return o.wait("%s", unsafe)
	}

	s := o.withBaseline()

	// Talos resigns only while it has the API server's pod status. A node that does not serve has nothing to interrupt.
	health := o.health()
	canResign := health.passes(CheckKubelet) && health.passes(CheckAPIServer) && health.passes(CheckReadyz)

	if o.HoldsVIP && canResign && !s.Record.Work.Light {
		return store(s.At(StepMoveVIP, o.Now))
	}

	return o.startTry(s)
}

// moveVIP waits for the node after each attempt, because moving the address restarts the kubelet.
func (o *Operation) moveVIP() Decision {
	switch problem := cmp.Or(o.unsafe(), o.problem().Problem); {
	case o.applied():
		return store(o.State.At(StepVerify, o.Now))
	case problem != "":
		return o.wait("waiting for the node: %s", problem)
	case o.HoldsVIP:
		return Decision{o.State.waiting("the node still holds the virtual IP"), MoveVIP{}}
	default:
		return o.startTry(o.State)
	}
}

func (o *Operation) startTry(s State) Decision {
	return Decision{s.At(StepTry, o.Now), Try{Timeout: o.tryTimeout()}}
}

func (o *Operation) try() Decision {
	problem := o.problem()

	switch {
	case o.applied() && problem.Problem != "":
		return store(o.State.At(StepVerify, o.Now))
	case o.applied():
		return store(o.passed(o.State))
	case o.Unreachable == "" && !o.runsWork():
		return o.notTrying()
	case problem.Problem != "":
		return o.tryingWith(problem)
	}

	s, longEnough := o.stayedHealthy()
	if longEnough {
		return Decision{s, Confirm{}}
	}

	return store(s)
}

// tryingWith handles a problem that the node did not have before the change. Most pass once the components have restarted.
func (o *Operation) tryingWith(problem Check) Decision {
	s := o.State.unhealthy("%s", problem.Problem)

	// A component that the change has yet to reach fails because of its previous config, which the change may repair.
	causedByChange := problem.Severity != Outdated && !o.Health.outdated(problem.Name)
	worstSoFar := s.Record.Harm == (Harm{}) || problem.Severity >= s.Record.Harm.Severity

	if causedByChange && worstSoFar {
		s.Record.Harm = Harm{Problem: s.Record.Message, Severity: problem.Severity}
	}

	switch {
	case o.superseded():
		return store(s.At(StepUndo, o.Now))
	case causedByChange && problem.Severity == Crashing:
		return store(o.harmful(s, problem.Problem))
	default:
		return store(s)
	}
}

// notTrying handles a node that runs another config: the call has not arrived, or Talos has undone the change.
func (o *Operation) notTrying() Decision {
	switch {
	case o.elapsed() <= o.Timing.Grace:
		return store(o.State)
	case o.State.Record.Harm == Harm{} && o.elapsed() < o.tryTimeout() && !o.rebooted():
		return store(o.State.postpone(o.Now, o.Timing.Grace, "%s", cmp.Or(o.State.Record.Message, "the config did not reach the node")))
	default:
		return store(o.unconfirmed(""))
	}
}

// unconfirmed undoes a change that did not pass in time. Only a worker that showed no problem gets it again: a control-plane node may
// have taken a self-hosted manager down with it.
func (o *Operation) unconfirmed(string) State {
	cause := o.State.Record.Harm.Problem
	if o.runsWork() {
		cause = cmp.Or(cause, o.problem().Problem)
	}

	if cause == "" && !o.Disruption.ControlPlane {
		return o.State.At(StepUndo, o.Now)
	}

	return o.harmful(o.State, cmp.Or(cause, "the manager did not confirm it in time"))
}

func (o *Operation) harmful(s State, cause string) State {
	return s.failed("failed to %s, and undid the change: %s", s.Record.Work.Summary, cause).At(StepUndo, o.Now)
}

// undo applies the persistent config only if that is what the node ran before.
func (o *Operation) undo() Decision {
	previous := o.State.Record.Before.ConfigHash

	switch {
	case o.Unreachable != "":
		return o.wait("waiting for Talos to undo the change: %s", o.Unreachable)
	case !o.runsWork() || Hash(o.Node.Active) == previous || o.applied():
		return store(o.State.At(StepRecover, o.Now))
	case Hash(o.Node.Persistent) == previous:
		return Decision{o.State.waiting("putting the previous config back"), Undo{}}
	default:
		return o.wait("waiting for Talos to undo the change")
	}
}
