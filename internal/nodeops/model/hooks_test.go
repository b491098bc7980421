// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"strings"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

// rebootTo requests a reboot of w1 with hooks, and runs until a Job that starts at the step would be running.
func (c *cluster) rebootTo(step nodeops.Step) {
	c.useHooks()
	c.requestReboot("w1")
	c.runTo("w1", step)
	c.runFor(2 * tick)
}

// staysStuck requires that the plan reports a stuck operation, and still does an hour later.
func (c *cluster) staysStuck(message string) {
	c.settle()
	c.runFor(time.Hour)

	reported := c.plan.Reason == controlplanev1.OperationStuckReason && strings.Contains(c.plan.Message, message)
	c.never(!reported, "the plan is %s: %s", c.plan.Reason, c.plan.Message)
}

func (c *cluster) repairAndDeleteJobs() {
	c.repairFaults()
	c.deleteJobs()
}

var hookStories = map[string]func(*cluster){
	"hooks-surround-an-upgrade": func(c *cluster) {
		c.useHooks()
		c.setImage("w1", goodImage)
		c.converge()
	},
	"hooks-skip-a-live-change": func(c *cluster) {
		c.useHooks()
		c.setSysctl("w1", "a")
		c.converge()
		c.never(len(c.jobs) > 0, "a live change has run a hook")
	},
	"hooks-survive-a-manager-restart": func(c *cluster) {
		c.nextCall("StartHook", killedAfterCall)
		c.rebootTo(nodeops.StepDrain)
		c.nextCall("StartHook", killedAfterCall)
		c.converge()
	},
	"hooks-lack-their-cronjobs": func(c *cluster) {
		c.breakCluster(cronJobsMissing, forever)
		c.rebootTo(nodeops.StepBeforeHook)
		c.staysStuck("the CronJob does not exist")
		c.recovers(c.repairFaults)
	},
	"hooks-are-removed-during-the-drain": func(c *cluster) {
		c.rebootTo(nodeops.StepDrain)
		c.log("##", "the user removes the hooks")
		c.hooks = controlplanev1.RebootHooks{}
		c.converge()
	},
	"hooks-have-only-the-second-job": func(c *cluster) {
		c.useHooks()
		c.hooks.BeforeDrain = controlplanev1.CronJobReference{}
		c.requestReboot("w1")
		c.converge()
		c.never(len(c.jobs) != 1, "there are %d Jobs", len(c.jobs))
	},
	"first-hook-fails": func(c *cluster) {
		c.breakNode("w1", jobsFail, forever)
		c.rebootTo(nodeops.StepBeforeHook)
		c.staysStuck("Job before-drain failed: the end of its log. Delete the Job")
		c.recovers(c.repairAndDeleteJobs)
	},
	"first-hook-hangs": func(c *cluster) {
		c.breakNode("w1", jobsHang, forever)
		c.rebootTo(nodeops.StepBeforeHook)
		c.staysStuck("waiting for Job before-drain")
		c.recovers(c.repairFaults)
	},
	"first-hook-is-aborted": func(c *cluster) {
		c.rebootTo(nodeops.StepBeforeHook)
		c.abort("w1")
		c.recovers(c.repairAndRetry)
	},
	"first-hook-is-canceled": func(c *cluster) {
		c.rebootTo(nodeops.StepBeforeHook)
		c.lock("w1")
		c.recovers(func() { c.unlock("w1") })
	},
	"second-hook-follows-an-undone-drain": func(c *cluster) {
		c.breakNode("w1", budgetBlocks, forever)
		c.rebootTo(nodeops.StepDrain)
		c.recovers(c.repairFaults)
	},
	"second-hook-follows-a-rollback": func(c *cluster) {
		c.useHooks()
		c.setImage("w1", neverReady)
		c.recovers(func() { c.setImage("w1", firstImage) })
	},
	"second-hook-follows-a-revert": func(c *cluster) {
		c.useHooks()
		c.setFiles("w1", harmful)
		c.recovers(func() { c.setFiles("w1", "") })
	},
	"second-hook-holds-a-deletion": func(c *cluster) {
		c.rebootTo(nodeops.StepDrain)
		c.breakNode("w1", jobsFail, forever)
		c.deleteMachine("w1")
		c.staysStuck("Job after-reboot failed")
		c.recovers(c.repairAndDeleteJobs)
	},
	"second-hook-is-given-up": func(c *cluster) {
		c.rebootTo(nodeops.StepAfterHook)
		c.breakNode("w1", jobsFail, forever)
		c.staysStuck("Job after-reboot failed")
		c.abort("w1")
		c.runTo("w1", nodeops.StepEnd)
		c.recovers(c.repairAndRetry)
	},
}

func TestHookTranscriptsMatchGoldenFiles(t *testing.T) { checkTranscripts(t, hookStories) }

// TestRandomSequencesAlwaysRunTheSecondHookAfterTheFirst adds hooks that fail, hang, lose their CronJobs and are deleted to the events of TestRandomSequences.
func TestRandomSequencesAlwaysRunTheSecondHookAfterTheFirst(t *testing.T) {
	runSeeds(t, runHookSequence)
}

func runHookSequence(seed uint64) *cluster {
	s := newSequence(seed)
	s.useHooks()

	nodes := pick(s, "", "cp", "w")
	pick(s,
		func() { s.requestReboot(nodes) },
		func() { s.setImage(nodes, pick(s, goodImage, unbootable, neverReady)) },
		func() { s.setFiles(nodes, pick(s, "a", harmful)) },
	)()

	for range 1 + s.IntN(8) {
		s.runFor(time.Duration(1+s.IntN(40)) * tick)
		pick(s, s.changeTarget, s.intervene, s.intervene, s.injectFault, s.breakHooks, s.breakHooks, s.deleteJobs)()
	}

	s.mishap = func(string) mishap { return noMishap }
	s.settle()
	s.repairAndDeleteJobs()
	s.followAdvice()

	return s.cluster
}

func (s sequence) breakHooks() {
	duration := pick(s, 20*time.Second, 2*time.Minute, 12*time.Minute, forever)

	if s.IntN(4) == 0 {
		s.breakCluster(cronJobsMissing, duration)
	} else {
		s.breakNode(s.victim(), pick(s, jobsFail, jobsHang), duration)
	}
}
