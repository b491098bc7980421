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

// Two control-plane nodes must not be interrupted at once, even by an urgent take-back. cp1 (the holder of the lease)
// is restarting, and cp2 serves the API. cp2's take-back waits, unless it would interrupt nothing that works, or cp1
// has finished or failed to recover for over 5 minutes. A worker's reboot waits only for the Kubernetes API, and for
// urgent work on the control plane.
func TestUrgentWorkWaitsForARestartingControlPlaneNodeOnlyIfItInterruptsAnotherOne(t *testing.T) {
	holder := func(change func(*nodeops.Machine)) func(*fleet) { return func(f *fleet) { f.Each("cp1", change) } }
	holderAt := func(step nodeops.Step, age time.Duration) func(*fleet) {
		return holder(func(m *nodeops.Machine) {
			m.State.Record.Step = step
			m.State.Record.Since = now.Add(-age)
		})
	}
	cp2Down := func(f *fleet) { f.Vitals.APIServers[0].NotReady = "down" }
	holderIsLight := holder(func(m *nodeops.Machine) { m.State.Record.Work = lightChange })
	holderDeleted := func(f *fleet) { holderIsLight(f); f.Get("cp1").Deleting = true }
	endpointDown := func(f *fleet) { f.Verdict.EndpointDown = "down" }
	noRouteToCP2 := func(f *fleet) {
		f.Vitals.APIServers[0] = health.APIServer{Machine: "cp2", PodReady: true, NotReady: "timeout"}
	}

	for name, test := range map[string]struct {
		machine string
		impact  nodeops.Impact
		change  func(*fleet)
		granted bool
	}{
		"cp2 serves":                            {machine: "cp2", impact: nodeops.ImpactRestart, change: unchanged, granted: false},
		"a light change":                        {machine: "cp2", impact: nodeops.ImpactLight, change: unchanged, granted: true},
		"cp2 is down":                           {machine: "cp2", impact: nodeops.ImpactRestart, change: cp2Down, granted: true},
		"cp2 is down, and needs a reboot":       {machine: "cp2", impact: nodeops.ImpactReboot, change: cp2Down, granted: false},
		"cp2 is only known to have a ready pod": {machine: "cp2", impact: nodeops.ImpactRestart, change: noRouteToCP2, granted: false},
		"the same, while the endpoint is down":  {machine: "cp2", impact: nodeops.ImpactRestart, change: func(f *fleet) { noRouteToCP2(f); endpointDown(f) }, granted: true},
		"a worker":                              {machine: "a1", impact: nodeops.ImpactReboot, change: unchanged, granted: true},
		"a worker without the API":              {machine: "a1", impact: nodeops.ImpactReboot, change: func(f *fleet) { f.Disconnected = true }, granted: false},
		"a live change without the API":         {machine: "a1", impact: nodeops.ImpactRestart, change: func(f *fleet) { f.Disconnected = true }, granted: true},
		"a worker, while the holder's work is urgent too": {
			machine: "a1", impact: nodeops.ImpactReboot, change: holder(func(m *nodeops.Machine) { m.State.Record.Work.Purpose = nodeops.PurposeUrgentTakeBack }), granted: false,
		},
		"the holder restarts nothing":     {machine: "cp2", impact: nodeops.ImpactReboot, change: holderIsLight, granted: true},
		"the holder is about to start":    {machine: "cp2", impact: nodeops.ImpactRestart, change: holder(func(m *nodeops.Machine) { m.State = nodeops.State{} }), granted: false},
		"the holder has passed":           {machine: "cp2", impact: nodeops.ImpactRestart, change: holderAt(nodeops.StepWorkloads, 0), granted: true},
		"the holder takes long":           {machine: "cp2", impact: nodeops.ImpactRestart, change: holderAt(nodeops.StepVerify, time.Hour), granted: false},
		"the holder may still recover":    {machine: "cp2", impact: nodeops.ImpactRestart, change: holderAt(nodeops.StepRecover, 5*time.Minute), granted: false},
		"the holder does not recover":     {machine: "cp2", impact: nodeops.ImpactRestart, change: holderAt(nodeops.StepRecover, 6*time.Minute), granted: true},
		"the holder is being deleted":     {machine: "cp2", impact: nodeops.ImpactRestart, change: holderDeleted, granted: false},
		"the endpoint is down":            {machine: "cp2", impact: nodeops.ImpactRestart, change: endpointDown, granted: false},
		"the deletion needs the endpoint": {machine: "cp2", impact: nodeops.ImpactRestart, change: func(f *fleet) { holderDeleted(f); endpointDown(f) }, granted: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet()
			f.onlyNeeds(test.machine, nodeops.Work{Kind: nodeops.KindConfig, Purpose: nodeops.PurposeTakeBack, Impact: test.impact})
			f.Timing = nodeops.DefaultTiming()
			f.Vitals.APIServers = health.APIServers{{Machine: "cp2", Responded: true}}
			f.Verdict.Orders = map[string]rolloutwatch.Orders{test.machine: {Urgent: true}}
			f.Get("cp1").Leased = true
			f.Get("cp1").State.Record = nodeops.Record{ID: "id", Work: serviceRestart, Step: nodeops.StepTry, Since: now}
			test.change(f)

			check.EqualIn(t, name, test.granted, slices.Contains(f.granted(), test.machine))
		})
	}
}

func TestNodeThatUndidASuspectedChangeGetsItAgainBeforeOtherNodes(t *testing.T) {
	f := newFleet()
	f.onlyNeeds("b", serviceRestart)
	f.Get("b2").State.History.Trial.Investigation.Phase = nodeops.InvestigationUndone // b2 awaits its second attempt; otherwise b1 would go first

	check.Equal(t, []string{"b2"}, f.granted())
}

// A node is also ordered to take a change back during an investigation, which only tests whether the change caused a
// problem. The plan must not report TakingBack until the rollout has failed.
func TestPlanReportsATakeBackOnlyForAFailedRollout(t *testing.T) {
	f := newFleet(workersNeed(upgrade))
	f.Verdict.Orders = map[string]rolloutwatch.Orders{"a1": {TakeBack: true}}
	check.Equal(t, false, schedule.Plan{}.WithHealth(&f.Input).TakingBack)

	f.Verdict.FailedRollouts = map[string]bool{"rollout": true}
	check.Equal(t, true, schedule.Plan{}.WithHealth(&f.Input).TakingBack)
}

// Worker a1 awaits a revert. A failed config change on b1 blocks it, unless that change has made b1 unreachable and was
// not itself a revert. A failed upgrade does not block it. granted lists the Machines that may start.
func TestFailedConfigChangeStopsTheRevertsOfOtherNodesUnlessItHasCutItsNodeOff(t *testing.T) {
	changeFailedOnB1 := func(f *fleet) { f.Get("b1").State.Failure.Kind = nodeops.KindConfig }
	revertFailedOnB1 := func(f *fleet) { changeFailedOnB1(f); f.Get("b1").State.History.Trial.Reverts = true }
	b1Unreachable := func(f *fleet) { f.Get("b1").Assessment = nodeops.Assessment{} }

	grants{
		"a change has failed":           {given: changeFailedOnB1, granted: nil},
		"a change has cut its node off": {given: func(f *fleet) { changeFailedOnB1(f); b1Unreachable(f) }, granted: []string{"a1"}},
		"a revert has cut its node off": {given: func(f *fleet) { revertFailedOnB1(f); b1Unreachable(f) }, granted: nil},
		"an upgrade has failed":         {given: func(f *fleet) { f.Get("b1").State.Failure.Kind = nodeops.KindUpgrade }, granted: []string{"a1"}},
	}.check(t, func(f *fleet) { f.onlyConfig("a1", nodeops.PurposeRevert, nodeops.ImpactRestart) })
}

// A bad change may itself cause a lost worker, a closed gate or a failing endpoint, so those must not block the work
// that undoes it. That work is a revert by the user or a take-back by Ichor, and is urgent if the cluster is too
// unhealthy for the ordinary steps. Each case gives a1 such work and one obstacle, and "passes" means that it starts
// anyway. Only one worker may be unavailable.
func TestWorkThatGoesBackPassesWhatTheChangeMayHaveCaused(t *testing.T) {
	workerDown := func(f *fleet) { f.Get("b1").Unavailable = true }
	workerBusy := func(f *fleet) { f.runs("b1", reboot) }
	workerStuck := func(f *fleet) { f.runs("b1", reboot).Stuck = true }
	gateClosed := func(f *fleet) { f.Checks.Gates = nodeops.Blocked("GateClosed", "Ceph is not healthy") }
	suspected := func(f *fleet) { f.Verdict.Suspect = "the endpoint fails" }
	a1Needs := func(purpose nodeops.Purpose, impact nodeops.Impact, obstacle func(*fleet)) func(*fleet) {
		return func(f *fleet) { f.onlyConfig("a1", purpose, impact); obstacle(f) }
	}

	grants{
		"a take-back passes a lost worker":        {given: a1Needs(nodeops.PurposeTakeBack, nodeops.ImpactReboot, workerDown), granted: []string{"a1"}},
		"an urgent revert passes a lost worker":   {given: a1Needs(nodeops.PurposeUrgentRevert, nodeops.ImpactReboot, workerDown), granted: []string{"a1"}},
		"a live revert passes a lost worker":      {given: a1Needs(nodeops.PurposeRevert, nodeops.ImpactRestart, workerDown), granted: []string{"a1"}},
		"a rebooting revert awaits a lost worker": {given: a1Needs(nodeops.PurposeRevert, nodeops.ImpactReboot, workerDown), granted: nil},
		"an urgent reboot waits for another":      {given: a1Needs(nodeops.PurposeUrgentTakeBack, nodeops.ImpactReboot, workerBusy), granted: nil},
		"an urgent reboot passes a stuck one":     {given: a1Needs(nodeops.PurposeUrgentTakeBack, nodeops.ImpactReboot, workerStuck), granted: []string{"a1"}},
		"urgent live work passes a reboot":        {given: a1Needs(nodeops.PurposeUrgentTakeBack, nodeops.ImpactRestart, workerBusy), granted: []string{"a1"}},
		"a live revert passes a gate":             {given: a1Needs(nodeops.PurposeRevert, nodeops.ImpactRestart, gateClosed), granted: []string{"a1"}},
		"a take-back passes a symptom":            {given: a1Needs(nodeops.PurposeTakeBack, nodeops.ImpactRestart, suspected), granted: []string{"a1"}},
		"the change waits during a symptom":       {given: a1Needs(nodeops.PurposeUpdate, nodeops.ImpactRestart, suspected), granted: nil},
	}.check(t, unchanged)
}
