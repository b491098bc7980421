// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/steps"
)

// The invariants are checked against the model's true state, never against what the planner concludes.

// longestStep bounds how long a step of a node operation may last. It is the deadline for undoing a change, which is the longest step
// deadline, plus the extra time in which the node can still finish.
const longestStep = readyTimeout + 6*time.Minute

// audit holds the history of a node that the invariant checks need.
type audit struct {
	lastAction string

	// rollbacks counts the Rollback calls in the current operation.
	rollbacks int

	// cordonAbandoned is true if the user aborted step Restore, and no operation has completed that step since.
	cordonAbandoned bool

	// handovers counts the requests to move the virtual IP in the current operation.
	handovers int

	// healthyBeforeTry is true if nothing was wrong with the node when it last got a config in try mode.
	healthyBeforeTry bool

	// returned is true while the node has no running operation and its persisted config is harmless. The harmful config must not come back
	// afterwards.
	returned bool

	// waited is how long a running manager has seen the current step make no progress.
	waited time.Duration

	// jobs holds the last Job of each hook in the current operation.
	jobs map[nodeops.Hook]*job
}

// isNew reports whether an action differs from the previous one of the step.
func (a *audit) isNew(action steps.Action) bool {
	previous := a.lastAction
	a.lastAction = nameOf(action)

	return previous != a.lastAction
}

func (c *cluster) never(violated bool, format string, args ...any) {
	if violated {
		violation := fmt.Sprintf(format, args...)
		c.violations = append(c.violations, violation)
		c.log("!!", "%s", violation)
	}
}

func (n *node) checkCall(action steps.Action) {
	c, name, work := n.cluster, nameOf(action), &n.state.Record.Work
	_, remediationSuspended := n.annotations[clusterv1.MachineSkipRemediationAnnotation]

	c.never(!n.state.Running(), "%s on %s without a stored record", name, n.name)
	c.never(c.lease[n.name] != n.state.Record.ID, "%s on %s without the lease", name, n.name)
	c.never(!remediationSuspended, "%s on %s while it can be remediated", name, n.name)

	if work.Urgent() {
		n.checkUrgentCall(name)

		return
	}

	n.checkFirstHookSucceeded(name)

	switch name {
	case "MoveVIP":
		n.audit.handovers++
	case "Install":
		c.never(n.nextImage != "", "a second install on %s deletes its rollback image", n.name)
		n.checkReboot(name)
	case "Reboot":
		n.checkReboot(name)
	case "Rollback":
		n.audit.rollbacks++
		c.never(n.audit.rollbacks > 1, "a second rollback on %s boots the failed image again", n.name)
		n.checkQuorumSurvives(name)
	case "Try":
		n.audit.healthyBeforeTry = n.healthy() && c.connected()

		if !work.Light() {
			n.checkAPISurvives(name)
			mayRepair := n.audit.handovers > 0 && (work.Reverts() || c.verdict.Insisted)
			c.never(c.vip == n && n.healthy() && c.hasSecondVIPCandidate() && !mayRepair, "%s on %s while it holds the virtual IP", name, n.name)
		}
	case "Confirm":
		harmsAPIServer := n.active.apiServer == harmful || n.active.apiServer == unstable
		c.never(harmsAPIServer && n.audit.healthyBeforeTry && c.insist == "", "a harmful config is confirmed on %s", n.name)
	}
}

// checkUrgentCall verifies that an urgent revert takes down nothing that the cluster still depends on.
func (n *node) checkUrgentCall(call string) {
	c, work := n.cluster, &n.state.Record.Work
	c.never(slices.Contains([]string{"MoveVIP", "Drain", "Pull", "EvictReplicas"}, call), "urgent work on %s calls %s", n.name, call)

	if work.Light() || !slices.Contains([]string{"Revert", "Try", "Reboot"}, call) {
		return
	}

	c.never(n.locked, "%s on %s while it is locked", call, n.name)
	c.never(n.servesAPI() && !c.single() && count(c.nodes, (*node).servesAPI) == 1, "%s on %s, which has the last API server", call, n.name)

	if call != "Reboot" {
		return
	}

	if n.etcdRuns() && c.hasQuorum() {
		n.checkQuorumSurvives(call)
	}

	for _, v := range c.volumes {
		serves := slices.ContainsFunc(v.replicas, func(r *replica) bool { return r.node == n && r.serves() })
		c.never(serves && v.copiesBeside(n) == 0, "%s on %s, which serves the last replica of volume %s", call, n.name, v.name)
	}
}

func (n *node) checkReboot(call string) {
	n.cluster.never(!n.cordoned || n.workloads > 0, "%s on %s before it is drained", call, n.name)
	n.cluster.never(n.locked, "%s on %s while it is locked", call, n.name)
	n.checkQuorumSurvives(call)
	n.checkAPISurvives(call)
	n.checkStorageSurvives(call)
}

func (n *node) checkQuorumSurvives(call string) {
	others := count(n.cluster.nodes, func(other *node) bool { return other != n && other.etcdRuns() })

	n.cluster.never(n.controlPlane && !n.cluster.single() && others < 2, "%s on %s although quorum would not survive", call, n.name)
}

// checkAPISurvives verifies that a node is repaired only while at least one other API server is serving.
func (n *node) checkAPISurvives(call string) {
	required := 1
	if n.healthy() {
		required = 2
	}

	others := count(n.cluster.nodes, func(other *node) bool { return other != n && other.servesAPI() })

	n.cluster.never(n.servesAPI() && !n.cluster.single() && others < required, "%s on %s while only %d other API servers serve", call, n.name, others)
}

func (n *node) checkStorageSurvives(call string) {
	c := n.cluster
	c.never(!c.storageReadable(), "%s on %s while Longhorn is unreadable", call, n.name)

	for _, v := range c.volumes {
		c.never(v.storedOn(n) && v.copiesBeside(n) == 0, "%s on %s, which has the last replica of volume %s", call, n.name, v.name)
	}
}

func (n *node) checkTransition(previous nodeops.State) {
	c, from, to := n.cluster, previous.Record.Step, n.state.Record.Step

	if from != to || n.state.Record.Progress != previous.Record.Progress {
		n.audit.waited = 0
	}

	if from == to {
		return
	}

	n.audit.lastAction = ""

	if !previous.Running() {
		n.audit.rollbacks, n.audit.handovers = 0, 0
		c.never(!slices.Contains(steps.First, to), "an operation on %s starts at %s", n.name, to)

		work := &n.state.Record.Work
		mayRetry := work.TakesBack() || work.Urgent() || c.verdict.Insisted || work.Reverts() && c.verdict.Repairing
		c.never(previous.Failure.Kind == work.Kind && previous.Failure.Goal == work.Goal && !mayRetry, "%s retries work that has failed", n.name)

		return
	}

	endedByUser := (previous.Abort || n.deleting) && (to == nodeops.StepRestore || to == nodeops.StepEnd)
	c.never(!endedByUser && !slices.Contains(steps.RulesOf(from).Next, to), "the table of steps has no transition from %s to %q", from, to)

	if from == nodeops.StepRestore {
		n.audit.cordonAbandoned = previous.Abort
	}

	if !n.state.Running() && !previous.Abort && !n.deleting && !n.audit.cordonAbandoned {
		c.never(n.cordoned, "the operation on %s leaves it cordoned", n.name)
	}
}

// checkCluster verifies the cluster-wide invariants after each pass of the scheduler.
func (c *cluster) checkCluster() {
	forward := func(n *node) bool {
		return n.state.Running() && !n.state.Record.Work.GoesBack() && !n.state.Record.Work.Light()
	}
	rebooting := func(n *node) bool {
		return n.state.Running() && n.state.Record.Work.Reboots() && n.goingDown() && !n.state.Record.Stuck
	}
	ordinary := func(n *node) bool { return n.leased() && !strings.HasPrefix(c.lease[n.name], "revert-") }

	c.never(count(c.controlPlanes(), ordinary) > 1, "two control-plane Machines hold the lease")
	c.never(count(c.controlPlanes(), rebooting) > 1, "two control-plane nodes reboot at once")
	c.never(count(c.workers(), forward) > c.maxUnavailable, "too many workers are disrupted at once")
	c.never(count(c.workers(), rebooting) > c.maxUnavailable, "too many workers reboot at once")

	for _, n := range c.nodes {
		if record := &n.state.Record; n.state.Running() && !record.Stuck {
			n.audit.waited += tick
			c.never(n.audit.waited > longestStep, "step %s on %s waits without becoming stuck", record.Step, n.name)
		}

		reportedUpToDate := c.plan.Reason == controlplanev1.PlanUpToDateReason && !n.deleting
		c.never(reportedUpToDate && !n.upToDate(), "the plan reports that all nodes are up to date, but %s is not", n.name)
		c.never(c.plan.Message == "All nodes are up to date" && !n.deleting && !n.nodeReady(), "the plan hides that %s is not ready", n.name)
	}
}

func (n *node) upToDate() bool {
	return n.image == n.wantImage && n.active == n.wantConfig && n.persistent == n.wantConfig
}

// atRest reports whether every operation has ended or is stuck, and the plan either is complete or names something for the user to do.
func (c *cluster) atRest() bool {
	busy := slices.ContainsFunc(c.nodes, func(n *node) bool { return n.leased() && !n.state.Record.Stuck })
	waitsForIchor := c.plan.Reason == controlplanev1.PlanOperationRunningReason || c.plan.Reason == controlplanev1.OperationQueuedReason

	return !busy && !waitsForIchor && !c.has(managerDown)
}

// converged reports whether all nodes are up to date and in service.
func (c *cluster) converged() bool {
	inService := func(n *node) bool { return n.healthy() && !n.cordoned && !n.evicting && !n.leased() }

	return c.plan.Reason == controlplanev1.PlanUpToDateReason && count(c.nodes, inService) == len(c.nodes)
}

// runUntil advances the model until a condition holds, and records a violation if that takes too long.
func (c *cluster) runUntil(what string, done func() bool) {
	const horizon = 3 * time.Hour

	for deadline := c.now.Add(horizon); len(c.violations) == 0; {
		if c.step(); done() {
			return
		}

		c.never(c.now.After(deadline), "the run has not %s after %s", what, horizon)
	}
}

func (c *cluster) runFor(duration time.Duration) {
	end := c.now.Add(duration)
	c.runUntil("ended", func() bool { return !c.now.Before(end) })
}

func (c *cluster) settle() { c.runUntil("come to rest", c.atRest) }

func (c *cluster) converge() { c.runUntil("converged", c.converged) }

func (c *cluster) runTo(machine string, step nodeops.Step) {
	c.runUntil("reached step "+string(step), func() bool { return c.node(machine).state.Record.Step == step })
}
