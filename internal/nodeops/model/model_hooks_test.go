// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"maps"
	"slices"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/steps"
)

const (
	jobTime         = 20 * time.Second
	jobDeletionTime = 15 * time.Second

	jobsFail        fault = "has hooks that fail"
	jobsHang        fault = "has hooks that hang"
	cronJobsMissing fault = "lacks the CronJobs of the hooks"
)

// job models the Job of a hook.
type job struct {
	node  *node
	phase nodeops.JobPhase

	// changesAt is when it finishes, or when its deletion completes.
	changesAt time.Time

	succeeded, deletedByUser bool
}

func (j *job) hasPods() bool {
	return j != nil && (j.phase == nodeops.JobRunning || j.phase == nodeops.JobTerminating)
}

func (j *job) hasSucceeded() bool { return j != nil && j.succeeded }

func (j *job) terminate() {
	j.phase = nodeops.JobTerminating
	j.changesAt = j.node.cluster.now.Add(jobDeletionTime)
}

func (c *cluster) useHooks() {
	c.hooks = controlplanev1.RebootHooks{
		BeforeDrain:    controlplanev1.CronJobReference{Namespace: "ops", Name: "before"},
		AfterReboot:    controlplanev1.CronJobReference{Namespace: "ops", Name: "after"},
		TimeoutSeconds: 300,
	}
}

func (c *cluster) advanceJobs() {
	for _, j := range c.jobs {
		switch {
		case !j.hasPods(), c.now.Before(j.changesAt), !c.connected():
		case j.phase == nodeops.JobTerminating:
			j.phase = nodeops.JobAbsent
		case j.node.has(jobsFail):
			j.phase = nodeops.JobFailed
		case !j.node.has(jobsHang):
			j.phase = nodeops.JobSucceeded
			j.succeeded = true
		}
	}

	maps.DeleteFunc(c.jobs, func(_ string, j *job) bool { return j.phase == nodeops.JobAbsent })
}

// deleteJobs simulates a user who deletes the Jobs that have failed or still run.
func (c *cluster) deleteJobs() {
	c.log("##", "the user deletes the Jobs that have not succeeded")

	for _, j := range c.jobs {
		if j.phase == nodeops.JobFailed || j.phase == nodeops.JobRunning {
			j.deletedByUser = true
			j.terminate()
		}
	}
}

func (n *node) observeHooks(o *steps.Operation) {
	c, record := n.cluster, &n.state.Record

	switch {
	case !o.Reads().Has(steps.ReadsHooks):
	case record.Hooks.Open():
		o.Jobs = map[nodeops.Hook]nodeops.Job{}

		for _, hook := range []nodeops.Hook{nodeops.HookBeforeDrain, nodeops.HookAfterReboot} {
			if record.Hooks.Template(hook).IsDefined() {
				o.Jobs[hook] = n.observeJob(hook)
			}
		}
	case !c.connected():
		o.TemplateProblem = "the endpoint does not respond"
	case c.has(cronJobsMissing):
		o.TemplateProblem = "the CronJob does not exist"
	}
}

func (n *node) observeJob(hook nodeops.Hook) nodeops.Job {
	seen := nodeops.Job{Name: string(hook), Phase: nodeops.JobAbsent}

	switch j := n.cluster.jobs[n.state.Record.JobName(n.name, hook)]; {
	case !n.cluster.connected():
		seen.Phase, seen.Detail = nodeops.JobUnknown, "the endpoint does not respond"
	case j == nil:
	case j.phase == nodeops.JobFailed:
		seen.Phase, seen.Detail = j.phase, "the end of its log"
	default:
		seen.Phase = j.phase
	}

	return seen
}

// changeJob simulates StartHook and StopHook, and returns the error.
func (n *node) changeJob(action steps.Action) string {
	c := n.cluster

	start, starts := action.(steps.StartHook)
	if !starts {
		c.jobs[n.state.Record.JobName(n.name, nodeops.HookBeforeDrain)].terminate()

		return ""
	}

	if c.has(cronJobsMissing) {
		return "the CronJob does not exist"
	}

	name := n.state.Record.JobName(n.name, start.Hook)
	if c.jobs[name] != nil {
		return ""
	}

	n.checkNewJob(start.Hook)

	c.jobs[name] = &job{node: n, phase: nodeops.JobRunning, changesAt: c.now.Add(jobTime)}
	n.audit.jobs[start.Hook] = c.jobs[name]
	n.audit.waited = 0

	return ""
}

func (n *node) checkNewJob(hook nodeops.Hook) {
	c, previous := n.cluster, n.audit.jobs[hook]
	_, deletionHeld := n.annotations[controlplanev1.AfterRebootHookAnnotation]

	c.never(previous != nil && !previous.deletedByUser, "a second %s Job for %s", hook, n.name)
	c.never(!deletionHeld, "a %s Job for %s while the Machine can vanish with its record", hook, n.name)
	c.never(n.audit.jobs[nodeops.HookBeforeDrain].hasPods(), "a %s Job for %s while the first Job has Pods", hook, n.name)
	c.never(n.cordoned && !n.audit.cordonAbandoned, "a %s Job for %s while it is cordoned", hook, n.name)
}

func (n *node) checkFirstHookSucceeded(call string) {
	disrupts := slices.Contains([]string{"EvictReplicas", "Drain", "Install", "Reboot"}, call)
	required := disrupts && n.cluster.hooks.BeforeDrain.IsDefined()

	n.cluster.never(required && !n.audit.jobs[nodeops.HookBeforeDrain].hasSucceeded(), "%s on %s before its first hook has succeeded", call, n.name)
}

// checkHookTransition verifies that only the abort of a stuck second hook ends an operation without that hook's success.
func (n *node) checkHookTransition(previous nodeops.State) {
	if !previous.Running() {
		n.audit.jobs = map[nodeops.Hook]*job{}

		return
	}

	if n.state.Running() {
		return
	}

	first, second := n.audit.jobs[nodeops.HookBeforeDrain], n.audit.jobs[nodeops.HookAfterReboot]
	givenUp := previous.Abort && previous.Record.Stuck && previous.Record.Step == nodeops.StepAfterHook
	_, deletionHeld := n.annotations[controlplanev1.AfterRebootHookAnnotation]

	n.cluster.never(first != nil && !second.hasSucceeded() && !givenUp, "the operation on %s ends without its second hook", n.name)
	n.cluster.never(deletionHeld, "the operation on %s leaves its deletion hook behind", n.name)
}
