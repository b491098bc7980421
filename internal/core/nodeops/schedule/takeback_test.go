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
	holder := func(change func(*nodeops.Machine)) func(*fleet) { return func(f *fleet) { f.Each("cp1", change) } }
	at := func(step nodeops.Step, age time.Duration) func(*fleet) {
		return holder(func(m *nodeops.Machine) { m.State.Record.Step, m.State.Record.Since = step, now.Add(-age) })
	}
	notServing := func(f *fleet) { f.Vitals.APIServers[0].NotReady = "down" }
	light := holder(func(m *nodeops.Machine) { m.State.Record.Work = sysctl })
	deleted := func(f *fleet) { light(f); f.Get("cp1").Deleting = true }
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
		"a serving node":                  {machine: "cp2", impact: nodeops.ImpactRestart, change: unchanged, granted: false},
		"a light change":                  {machine: "cp2", impact: nodeops.ImpactLight, change: unchanged, granted: true},
		"a node that is down":             {machine: "cp2", impact: nodeops.ImpactRestart, change: notServing, granted: true},
		"its reboot":                      {machine: "cp2", impact: nodeops.ImpactReboot, change: notServing, granted: false},
		"a ready pod":                     {machine: "cp2", impact: nodeops.ImpactRestart, change: noRoute, granted: false},
		"a ready pod without an endpoint": {machine: "cp2", impact: nodeops.ImpactRestart, change: func(f *fleet) { noRoute(f); endpointDown(f) }, granted: true},
		"a worker":                        {machine: "a1", impact: nodeops.ImpactReboot, change: unchanged, granted: true},
		"a worker without the API":        {machine: "a1", impact: nodeops.ImpactReboot, change: func(f *fleet) { f.Disconnected = true }, granted: false},
		"a live change without the API":   {machine: "a1", impact: nodeops.ImpactRestart, change: func(f *fleet) { f.Disconnected = true }, granted: true},
		"a worker after the control plane": {
			machine: "a1", impact: nodeops.ImpactReboot, change: holder(func(m *nodeops.Machine) { m.State.Record.Work.Purpose = nodeops.PurposeUrgentTakeBack }), granted: false,
		},
		"the holder restarts nothing":     {machine: "cp2", impact: nodeops.ImpactReboot, change: light, granted: true},
		"the holder is about to start":    {machine: "cp2", impact: nodeops.ImpactRestart, change: holder(func(m *nodeops.Machine) { m.State = nodeops.State{} }), granted: false},
		"the holder has passed":           {machine: "cp2", impact: nodeops.ImpactRestart, change: at(nodeops.StepWorkloads, 0), granted: true},
		"the holder takes long":           {machine: "cp2", impact: nodeops.ImpactRestart, change: at(nodeops.StepVerify, time.Hour), granted: false},
		"the holder may still recover":    {machine: "cp2", impact: nodeops.ImpactRestart, change: at(nodeops.StepRecover, 5*time.Minute), granted: false},
		"the holder does not recover":     {machine: "cp2", impact: nodeops.ImpactRestart, change: at(nodeops.StepRecover, 6*time.Minute), granted: true},
		"the holder is being deleted":     {machine: "cp2", impact: nodeops.ImpactRestart, change: deleted, granted: false},
		"the endpoint is down":            {machine: "cp2", impact: nodeops.ImpactRestart, change: endpointDown, granted: false},
		"the deletion needs the endpoint": {machine: "cp2", impact: nodeops.ImpactRestart, change: func(f *fleet) { deleted(f); endpointDown(f) }, granted: true},
	} {
		f := newFleet()
		f.only(test.machine, nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeTakeBack, Impact: test.impact})
		f.Timing, f.Vitals.APIServers = nodeops.DefaultTiming(), health.APIServers{{Machine: "cp2", Responded: true}}
		f.Verdict.Orders = map[string]rolloutwatch.Orders{test.machine: {Urgent: true}}
		f.Get("cp1").Leased, f.Get("cp1").State.Record = true, nodeops.Record{ID: "id", Work: restart, Step: nodeops.StepTry, Since: now}
		test.change(f)

		check.EqualIn(t, name, test.granted, slices.Contains(f.granted(), test.machine))
	}
}

func TestSecondAttemptPrecedesOtherNodes(t *testing.T) {
	f := newFleet()
	f.only("b", restart)
	f.Get("b2").State.History.Trial.Doubt.Phase = nodeops.DoubtUndone

	check.Equal(t, []string{"b2"}, f.granted())
}

func TestPlanReportsATakeBackOnlyForAFailedRollout(t *testing.T) {
	f := newFleet(workersNeed(upgrade))
	f.Verdict.Orders = map[string]rolloutwatch.Orders{"a1": {TakeBack: true}}
	check.Equal(t, false, schedule.Plan{}.WithHealth(&f.Input).TakingBack)

	f.Verdict.FailedRollouts = map[string]bool{"rollout": true}
	check.Equal(t, true, schedule.Plan{}.WithHealth(&f.Input).TakingBack)
}

func TestFailedChangeStopsRevertsUnlessItHasCutItsNodeOff(t *testing.T) {
	for name, test := range map[string]struct {
		failed               nodeops.Kind
		unreachable, reverts bool
		granted              []string
	}{
		"a change has failed":           {failed: nodeops.KindConfig},
		"a change has cut its node off": {failed: nodeops.KindConfig, unreachable: true, granted: []string{"a1"}},
		"a revert has cut its node off": {failed: nodeops.KindConfig, unreachable: true, reverts: true},
		"an upgrade has failed":         {failed: nodeops.KindUpgrade, granted: []string{"a1"}},
	} {
		f := newFleet()
		f.onlyConfig("a1", nodeops.PurposeRevert, nodeops.ImpactRestart)

		other := f.Get("b1")
		other.State.Failure.Kind, other.State.History.Trial.Reverts = test.failed, test.reverts

		if test.unreachable {
			other.Assessment = nodeops.Assessment{}
		}

		check.EqualIn(t, name, test.granted, f.granted())
	}
}

func TestWorkThatGoesBackPassesWhatTheChangeMayHaveCaused(t *testing.T) {
	workerDown := func(f *fleet) { f.Get("b1").Unavailable = true }
	workerBusy := func(f *fleet) { f.runs("b1", reboot) }
	workerStuck := func(f *fleet) { f.runs("b1", reboot).Stuck = true }
	gateClosed := func(f *fleet) { f.Checks.Gates = nodeops.Blocked("GateClosed", "Ceph is not healthy") }
	suspected := func(f *fleet) { f.Verdict.Suspect = "the endpoint fails" }

	for name, test := range map[string]struct {
		purpose  nodeops.Purpose
		impact   nodeops.Impact
		obstacle func(*fleet)
		granted  []string
	}{
		"a take-back passes a lost worker":      {purpose: nodeops.PurposeTakeBack, impact: nodeops.ImpactReboot, obstacle: workerDown, granted: []string{"a1"}},
		"an urgent revert passes a lost worker": {purpose: nodeops.PurposeUrgentRevert, impact: nodeops.ImpactReboot, obstacle: workerDown, granted: []string{"a1"}},
		"a live revert passes a lost worker":    {purpose: nodeops.PurposeRevert, impact: nodeops.ImpactRestart, obstacle: workerDown, granted: []string{"a1"}},
		"a revert with a reboot waits for it":   {purpose: nodeops.PurposeRevert, impact: nodeops.ImpactReboot, obstacle: workerDown, granted: nil},
		"an urgent reboot waits for another":    {purpose: nodeops.PurposeUrgentTakeBack, impact: nodeops.ImpactReboot, obstacle: workerBusy, granted: nil},
		"an urgent reboot passes a stuck one":   {purpose: nodeops.PurposeUrgentTakeBack, impact: nodeops.ImpactReboot, obstacle: workerStuck, granted: []string{"a1"}},
		"urgent live work passes a reboot":      {purpose: nodeops.PurposeUrgentTakeBack, impact: nodeops.ImpactRestart, obstacle: workerBusy, granted: []string{"a1"}},
		"a live revert passes a gate":           {purpose: nodeops.PurposeRevert, impact: nodeops.ImpactRestart, obstacle: gateClosed, granted: []string{"a1"}},
		"a take-back passes a symptom":          {purpose: nodeops.PurposeTakeBack, impact: nodeops.ImpactRestart, obstacle: suspected, granted: []string{"a1"}},
		"the change waits during a symptom":     {purpose: nodeops.PurposeUpdate, impact: nodeops.ImpactRestart, obstacle: suspected, granted: nil},
	} {
		f := newFleet()
		f.onlyConfig("a1", test.purpose, test.impact)
		test.obstacle(f)

		check.EqualIn(t, name, test.granted, f.granted())
	}
}
