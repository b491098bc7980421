// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// A config change can be taken back during a watch period that starts at Trial.Time. WatchedFrom resets that time for
// another stage of the same change, which has the same goal, and leaves it alone for any other work.
func TestOnlyWorkOfTheTrialRestartsItsWatchPeriod(t *testing.T) {
	state := nodeops.State{History: nodeops.History{Trial: nodeops.Trial{Goal: "goal"}}}
	watchedFrom := func(work nodeops.Work) time.Time { return state.WatchedFrom(nodeopstest.Now, work).History.Trial.Time }

	check.EqualIn(t, "a stage of the change", nodeopstest.Now, watchedFrom(nodeops.Work{Kind: nodeops.KindConfig, Goal: "goal"}))
	check.EqualIn(t, "another change", time.Time{}, watchedFrom(nodeops.Work{Kind: nodeops.KindConfig, Goal: "other"}))
	check.EqualIn(t, "an upgrade", time.Time{}, watchedFrom(nodeopstest.Upgrade))
}

func TestRetriesStartOverWithOtherWork(t *testing.T) {
	a := nodeops.Work{Key: "a"}
	b := nodeops.Work{Key: "b"}
	state := nodeops.State{}.WithRetry(a).WithRetry(a)

	check.Equal(t, nodeops.Retries{Key: "a", Count: 2}, state.History.Retries)
	check.Equal(t, nodeops.Retries{Key: "b", Count: 1}, state.WithRetry(b).History.Retries)
}

func TestFirstFailureIsKeptUntilWorkOfAnotherGoalOrKindFails(t *testing.T) {
	state := nodeops.State{Record: nodeops.Record{Work: nodeopstest.Upgrade}}.WithFailure("first")
	check.EqualIn(t, "the same goal", state.Failure, state.WithFailure("second").Failure)

	state.Record.Work.Goal = "other"
	check.EqualIn(t, "another goal", "second", state.WithFailure("second").Failure.Message)

	state.Record.Work = nodeops.Work{Kind: nodeops.KindConfig, Goal: nodeopstest.Upgrade.Goal}
	check.EqualIn(t, "another kind of work", "second", state.WithFailure("second").Failure.Message)
}

// WithWarning takes a topic and a detail. It appends to the earlier warnings, and ignores one whose detail is empty.
func TestWarningsWithADetailAccumulate(t *testing.T) {
	state := nodeops.State{}.WithWarning("canary", "forbidden").WithWarning("labels", "").WithWarning("workloads", "timeout")

	check.Equal(t, "canary: forbidden; workloads: timeout", state.History.Warning)
}

func TestEndedUpgradeReportsItsOutcomeAndCountsAsDoneOnlyIfVerified(t *testing.T) {
	running := nodeops.State{Record: nodeops.Record{ID: "id", Work: nodeopstest.Upgrade}}
	verified := running
	postponed := running
	verified.Record.Verified = true
	postponed.History.Postponed = &nodeops.Postponed{}

	for want, state := range map[string]nodeops.State{
		"Succeeded": verified, "Postponed": postponed, "Failed": running.WithFailure("it broke"), "Abandoned": running,
	} {
		t.Run(want, func(t *testing.T) {
			ended := state.End()

			check.Equal(t, want, ended.Outcome(nodeopstest.Upgrade))
			check.EqualIn(t, want+" is a failure", want == "Failed", ended.Failed())
			check.EqualIn(t, want+" counts as done", want == "Succeeded", ended.History.LastUpgrade == nodeopstest.Upgrade.Goal)
		})
	}
}
