// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"fmt"
	"slices"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

// The invariants are checked against the model's own state, never against a verdict of the planner.

// longestStep is the longest deadline of the table, which is that of an undo, plus the period in which a node can still finish.
const longestStep = readyTimeout + 6*time.Minute

// audit is what the invariants remember about a node.
type audit struct {
	lastAction string

	// rollbacks counts the calls in the current operation.
	rollbacks int

	// cordonAbandoned is true if the user aborted step Restore, and no operation has completed that step since.
	cordonAbandoned bool

	// postponements counts the consecutive operations that ended as postponed.
	postponements int

	// healthyBeforeTry is true if nothing was wrong with the node when it last got a config in try mode.
	healthyBeforeTry bool

	// waited is how long a running manager has seen the current step without progress.
	waited time.Duration
}

// isNew reports whether an action differs from the previous one of the step.
func (a *audit) isNew(action nodeops.Action) bool {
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

func (n *node) checkCall(action nodeops.Action) {
	c, name, work := n.cluster, nameOf(action), &n.state.Record.Work
	_, remediationSuspended := n.annotations[clusterv1.MachineSkipRemediationAnnotation]

	c.never(!n.state.Running(), "%s on %s without a stored record", name, n.name)
	c.never(c.lease[n.name] != n.state.Record.ID, "%s on %s without the lease", name, n.name)
	c.never(!remediationSuspended, "%s on %s while it can be remediated", name, n.name)

	switch name {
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

		if !work.Light {
			n.checkAPISurvives(name)
			c.never(c.vip == n && n.healthy(), "%s on %s while it holds the virtual IP", name, n.name)
		}
	case "Confirm":
		harmsAPIServer := n.active.apiServer == harmful || n.active.apiServer == unstable
		c.never(harmsAPIServer && n.audit.healthyBeforeTry, "a harmful config is confirmed on %s", n.name)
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

	n.cluster.never(n.controlPlane && others < 2, "%s on %s although quorum would not survive", call, n.name)
}

// checkAPISurvives allows the repair of a node while one other API server serves.
func (n *node) checkAPISurvives(call string) {
	required := 1
	if n.healthy() {
		required = 2
	}

	others := count(n.cluster.nodes, func(other *node) bool { return other != n && other.servesAPI() })

	n.cluster.never(n.servesAPI() && others < required, "%s on %s while only %d other API servers serve", call, n.name, others)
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
		n.audit.rollbacks = 0
		c.never(!slices.Contains(nodeops.FirstSteps, to), "an operation on %s starts at %s", n.name, to)
		c.never(previous.Failure.Kind == n.state.Record.Work.Kind && previous.Failure.Goal == n.state.Record.Work.Goal,
			"%s retries work that has failed", n.name)

		return
	}

	endedByUser := (previous.Abort || n.deleting) && (to == nodeops.StepRestore || to == nodeops.StepEnd)
	c.never(!endedByUser && !slices.Contains(nodeops.RulesOf(from).Next, to), "the table of steps has no transition from %s to %q", from, to)

	switch {
	case n.state.Running():
	case n.state.History.Postponed != nil:
		n.audit.postponements++
	default:
		n.audit.postponements = 0
	}

	if from == nodeops.StepRestore {
		n.audit.cordonAbandoned = previous.Abort
	}

	if !n.state.Running() && !previous.Abort && !n.deleting && !n.audit.cordonAbandoned {
		c.never(n.cordoned, "the operation on %s leaves it cordoned", n.name)
	}
}

// checkCluster runs after each pass of the scheduler.
func (c *cluster) checkCluster() {
	disruptedWorkers := count(c.workers(), func(n *node) bool { return n.state.Running() && !n.state.Record.Work.Light })

	c.never(count(c.controlPlanes(), (*node).leased) > 1, "two control-plane Machines hold the lease")
	c.never(disruptedWorkers > c.maxUnavailable, "%d workers are disrupted at once", disruptedWorkers)

	for _, n := range c.nodes {
		if record := &n.state.Record; n.state.Running() && !record.Stuck {
			n.audit.waited += tick
			c.never(n.audit.waited > longestStep, "step %s on %s waits without becoming stuck", record.Step, n.name)
		}

		reportedUpToDate := c.plan.Reason == controlplanev1.PlanUpToDateReason && !n.deleting
		c.never(reportedUpToDate && !n.upToDate(), "the plan reports that all nodes are up to date, but %s is not", n.name)
	}
}

func (n *node) upToDate() bool {
	return n.image == n.wantImage && n.active == n.wantConfig && n.persistent == n.wantConfig
}

// atRest reports whether every operation has ended or is stuck, and the plan either is complete or names something for the user to do.
func (c *cluster) atRest() bool {
	busy := slices.ContainsFunc(c.nodes, func(n *node) bool { return n.leased() && !n.state.Record.Stuck })
	waitsForIchor := c.plan.Reason == controlplanev1.PlanOperationRunningReason || c.plan.Reason == controlplanev1.OperationQueuedReason

	// Two blocked nodes can take turns without a pause. Each reports that its work was postponed.
	takeTurns := count(c.nodes, func(n *node) bool { return n.audit.postponements >= 3 }) > 1

	return (!busy && !waitsForIchor || takeTurns) && !c.has(managerDown)
}

// converged reports whether all nodes are up to date and in service.
func (c *cluster) converged() bool {
	inService := func(n *node) bool { return n.healthy() && !n.cordoned && !n.evicting && !n.leased() }

	return c.plan.Reason == controlplanev1.PlanUpToDateReason && count(c.nodes, inService) == len(c.nodes)
}

// runUntil steps until a condition holds, and counts it as a violation if that takes too long.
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
