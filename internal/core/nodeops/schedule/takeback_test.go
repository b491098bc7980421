// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"slices"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// cp1 is restarting, and another Machine has to go back urgently.
func TestUrgentWorkWaitsForARestartingControlPlaneNode(t *testing.T) {
	holder := func(change func(*nodeops.Machine)) func(*fleet) { return func(f *fleet) { f.each("cp1", change) } }
	at := func(step nodeops.Step, age time.Duration) func(*fleet) {
		return holder(func(m *nodeops.Machine) { m.State.Record.Step, m.State.Record.Since = step, now.Add(-age) })
	}
	nothing := func(*fleet) {}
	notServing := func(f *fleet) { f.Vitals.APIServers[0].NotReady = "down" }
	light := holder(func(m *nodeops.Machine) { m.State.Record.Work = sysctl })
	deleted := func(f *fleet) { light(f); f.get("cp1").Deleting = true }
	endpointDown := func(f *fleet) { f.Verdict.EndpointDown = "down" }
	noRoute := func(f *fleet) {
		f.Vitals.APIServers[0] = health.APIServer{Machine: "cp2", PodReady: true, NotReady: "timeout"}
	}

	for name, test := range map[string]struct {
		machine string
		impact  nodeops.Impact
		change  func(*fleet)
		granted bool
	}{
		"a serving node":                  {"cp2", nodeops.ImpactRestart, nothing, false},
		"a light change":                  {"cp2", nodeops.ImpactLight, nothing, true},
		"a node that is down":             {"cp2", nodeops.ImpactRestart, notServing, true},
		"its reboot":                      {"cp2", nodeops.ImpactReboot, notServing, false},
		"a ready pod":                     {"cp2", nodeops.ImpactRestart, noRoute, false},
		"a ready pod without an endpoint": {"cp2", nodeops.ImpactRestart, func(f *fleet) { noRoute(f); endpointDown(f) }, true},
		"a worker":                        {"a1", nodeops.ImpactReboot, nothing, true},
		"a worker without the API":        {"a1", nodeops.ImpactReboot, func(f *fleet) { f.Disconnected = true }, false},
		"a live change without the API":   {"a1", nodeops.ImpactRestart, func(f *fleet) { f.Disconnected = true }, true},
		"a worker after the control plane": {
			"a1", nodeops.ImpactReboot, holder(func(m *nodeops.Machine) { m.State.Record.Work.Purpose = nodeops.PurposeUrgentTakeBack }), false,
		},
		"the holder restarts nothing":     {"cp2", nodeops.ImpactReboot, light, true},
		"the holder is about to start":    {"cp2", nodeops.ImpactRestart, holder(func(m *nodeops.Machine) { m.State = nodeops.State{} }), false},
		"the holder has passed":           {"cp2", nodeops.ImpactRestart, at(nodeops.StepWorkloads, 0), true},
		"the holder takes long":           {"cp2", nodeops.ImpactRestart, at(nodeops.StepVerify, time.Hour), false},
		"the holder may still recover":    {"cp2", nodeops.ImpactRestart, at(nodeops.StepRecover, 5*time.Minute), false},
		"the holder does not recover":     {"cp2", nodeops.ImpactRestart, at(nodeops.StepRecover, 6*time.Minute), true},
		"the holder is being deleted":     {"cp2", nodeops.ImpactRestart, deleted, false},
		"the endpoint is down":            {"cp2", nodeops.ImpactRestart, endpointDown, false},
		"the deletion needs the endpoint": {"cp2", nodeops.ImpactRestart, func(f *fleet) { deleted(f); endpointDown(f) }, true},
	} {
		f := newFleet()
		f.only(test.machine, nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeTakeBack, Impact: test.impact})
		f.Timing, f.Vitals.APIServers = nodeops.DefaultTiming(), health.APIServers{{Machine: "cp2", Responded: true}}
		f.Verdict.Orders = map[string]rolloutwatch.Orders{test.machine: {Urgent: true}}
		f.get("cp1").Leased, f.get("cp1").State.Record = true, nodeops.Record{ID: "id", Work: restart, Step: nodeops.StepTry, Since: now}
		test.change(f)

		check.EqualIn(t, name, test.granted, slices.Contains(grantedIn(schedule.Admit(f.Input)), test.machine))
	}
}

func TestSecondAttemptPrecedesOtherNodes(t *testing.T) {
	f := newFleet()
	f.only("b", restart)
	f.get("b2").State.History.Trial.Doubt.Phase = nodeops.DoubtUndone

	check.Equal(t, []string{"b2"}, grantedIn(schedule.Admit(f.Input)))
}

func TestDoubtEndsTheQueue(t *testing.T) {
	_, queue := newQueue()
	m := &nodeops.Machine{Name: "w00", Leased: true}
	check.Equal(t, true, queue.Update(m))

	m.State.History.Trial.Doubt.Phase = nodeops.DoubtUndoing
	check.Equal(t, false, queue.Update(m))
}

func TestPlanReportsATakeBackOnlyForAFailedRollout(t *testing.T) {
	f := newFleet()
	f.Verdict.Orders = map[string]rolloutwatch.Orders{"a1": {TakeBack: true}}
	check.Equal(t, false, schedule.Plan{}.WithHealth(&f.Input).TakingBack)

	f.Verdict.FailedRollouts = map[string]bool{"rollout": true}
	check.Equal(t, true, schedule.Plan{}.WithHealth(&f.Input).TakingBack)
}

func TestFailedChangeStopsRevertsUnlessItHasCutItsNodeOff(t *testing.T) {
	for name, test := range map[string]struct {
		failed               nodeops.Kind
		unreachable, reverts bool
		want                 string
	}{
		"a change has failed":           {failed: nodeops.KindConfig},
		"a change has cut its node off": {failed: nodeops.KindConfig, unreachable: true, want: "a1"},
		"a revert has cut its node off": {failed: nodeops.KindConfig, unreachable: true, reverts: true},
		"an upgrade has failed":         {failed: nodeops.KindUpgrade, want: "a1"},
	} {
		f := newFleet()
		f.onlyConfig("a1", nodeops.PurposeRevert, nodeops.ImpactRestart)

		other := f.get("b1")
		other.State.Failure.Kind, other.State.History.Trial.Reverts = test.failed, test.reverts

		if test.unreachable {
			other.Assessment = nodeops.Assessment{}
		}

		check.EqualIn(t, name, test.want, f.granted())
	}
}

func TestWorkThatGoesBackPassesWhatTheChangeMayHaveCaused(t *testing.T) {
	workerDown := func(f *fleet) { f.get("b1").Unavailable = true }
	workerBusy := func(f *fleet) { f.runs("b1", reboot) }
	workerStuck := func(f *fleet) { f.runs("b1", reboot).Stuck = true }
	gateClosed := func(f *fleet) { f.Checks.Gates = nodeops.Blocked("GateClosed", "Ceph is not healthy") }
	suspected := func(f *fleet) { f.Verdict.Suspect = "the endpoint fails" }

	for name, test := range map[string]struct {
		purpose  nodeops.Purpose
		impact   nodeops.Impact
		obstacle func(*fleet)
		want     string
	}{
		"a take-back passes a lost worker":      {nodeops.PurposeTakeBack, nodeops.ImpactReboot, workerDown, "a1"},
		"an urgent revert passes a lost worker": {nodeops.PurposeUrgentRevert, nodeops.ImpactReboot, workerDown, "a1"},
		"a live revert passes a lost worker":    {nodeops.PurposeRevert, nodeops.ImpactRestart, workerDown, "a1"},
		"a revert with a reboot waits for it":   {nodeops.PurposeRevert, nodeops.ImpactReboot, workerDown, ""},
		"an urgent reboot waits for another":    {nodeops.PurposeUrgentTakeBack, nodeops.ImpactReboot, workerBusy, ""},
		"an urgent reboot passes a stuck one":   {nodeops.PurposeUrgentTakeBack, nodeops.ImpactReboot, workerStuck, "a1"},
		"urgent live work passes a reboot":      {nodeops.PurposeUrgentTakeBack, nodeops.ImpactRestart, workerBusy, "a1"},
		"a live revert passes a gate":           {nodeops.PurposeRevert, nodeops.ImpactRestart, gateClosed, "a1"},
		"a take-back passes a symptom":          {nodeops.PurposeTakeBack, nodeops.ImpactRestart, suspected, "a1"},
		"the change waits during a symptom":     {nodeops.PurposeUpdate, nodeops.ImpactRestart, suspected, ""},
	} {
		f := newFleet()
		f.onlyConfig("a1", test.purpose, test.impact)
		test.obstacle(f)

		check.EqualIn(t, name, test.want, f.granted())
	}
}
