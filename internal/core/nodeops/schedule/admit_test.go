// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// The workers a1 and a2 (pool a), and b1 and b2 (pool b) need an upgrade, and go in the order of their names. Those
// that are unavailable or hold the disruption lease count toward maxUnavailable, which defaults to 1. granted lists the
// Machines that may start.
func TestNoMoreWorkersAreDisruptedThanTheLimitsAllow(t *testing.T) {
	grants{
		"one worker by default":                    {given: unchanged, granted: []string{"a1"}},
		"percentage rounds down":                   {given: func(f *fleet) { f.maxUnavailable("70%") }, granted: []string{"a1", "a2"}},
		"unavailable worker":                       {given: func(f *fleet) { f.finished("b2", upgrade); f.Get("b2").Unavailable = true }, granted: nil, message: "already unavailable (b2)"},
		"unavailable workers go first, one by one": {given: func(f *fleet) { f.Each("b", func(m *nodeops.Machine) { m.Unavailable = true }) }, granted: []string{"b1"}},
		"deletion holds the lease": {given: func(f *fleet) {
			f.Get("b2").Deleting = true
			f.Get("b2").Leased = true
		}, granted: nil, message: "Machine b2 is being deleted"},
		"a lease holder gets no second entry":        {given: func(f *fleet) { f.maxUnavailable("2"); f.Get("a1").Leased = true }, granted: []string{"a2"}},
		"a light change leaves the budget to others": {given: func(f *fleet) { f.needs("a1", lightChange); f.Get("a1").Leased = true }, granted: []string{"a2"}},
		"pool a allows only one": {given: func(f *fleet) {
			f.maxUnavailable("4")
			f.Each("a", func(m *nodeops.Machine) { m.Settings.PoolMaxUnavailable = new(intstr.FromInt32(1)) })
		}, granted: []string{"a1", "b1", "b2"}},
		"storage allows two, granted in one pass": {given: func(f *fleet) {
			f.maxUnavailable("4")
			f.Checks.Safety = func(_ *nodeops.Machine, disrupted []string) nodeops.Blocker {
				return map[bool]nodeops.Blocker{true: blocked}[len(disrupted) == 2]
			}
		}, granted: []string{"a1", "a2"}},
	}.check(t, workersNeed(upgrade))
}

// The fleet has cp1, cp2 and the pools a (a1, a2) and b (b1, b2), and the workers need an upgrade. By default, one goes
// at a time, in the order of their names. Each case changes that order, or locks a Machine with a Prohibition. granted
// lists the Machines that may start.
func TestMachinesGoInOrderAndLockedOrDeletedWorkersAreSkipped(t *testing.T) {
	grants{
		"control plane first": {given: func(f *fleet) { f.maxUnavailable("4"); f.needs("cp", upgrade) }, granted: []string{"cp1"}},
		"newest first":        {given: func(f *fleet) { f.Get("b1").Created = now }, granted: []string{"b1"}},
		"manager last":        {given: func(f *fleet) { f.Get("a1").RunsManager = true }, granted: []string{"a2"}},
		"pool b ranks first": {given: func(f *fleet) {
			f.maxUnavailable("4")
			f.Each("a", func(m *nodeops.Machine) { m.Settings.PoolRank = 1 })
		}, granted: []string{"b1", "b2"}},
		"locked worker is skipped":             {given: func(f *fleet) { f.Get("a1").Settings.Prohibition = blocked }, granted: []string{"a2"}},
		"a locked control plane holds workers": {given: func(f *fleet) { f.needs("cp1", upgrade); f.Get("cp1").Settings.Prohibition = blocked }, granted: nil, message: blockerMessage},
		"a deleted Machine gets no operation":  {given: func(f *fleet) { f.Get("a1").Deleting = true }, granted: []string{"a2"}},
		"a locked pool delays no later one": {given: func(f *fleet) {
			workersNeed(reboot)(f)
			f.Each("a", func(m *nodeops.Machine) { m.Settings.Prohibition = blocked })
			f.Each("b", func(m *nodeops.Machine) { m.Settings.PoolRank = 1 })
		}, granted: []string{"b1"}},
		"kubelets wait for a locked API server": {given: func(f *fleet) {
			f.needs(everyMachine, nodeops.Work{Kind: nodeops.KindConfig, Component: "kubelet"})
			f.Each(everyMachine, func(m *nodeops.Machine) { m.Assessment.Component = configchange.Kubelet })
			f.Get("cp2").Assessment.Component = configchange.APIServer
			f.Get("cp2").Settings.Prohibition = blocked
		}, granted: nil, message: blockerMessage},
	}.check(t, workersNeed(upgrade))
}

// Upgrades wait while the control plane is scaling or has an unavailable node, but light changes and repairs do not. A
// repair is work on a node that is itself unavailable. Unless a case sets other work, the workers a1, a2, b1 and b2
// need an upgrade. granted lists the Machines that may start.
func TestUnstableControlPlaneHoldsOnlyTheWorkThatDependsOnIt(t *testing.T) {
	grants{
		"control plane is scaling":                 {given: func(f *fleet) { f.needs("cp", upgrade); f.ControlPlaneChanging = true }, granted: nil, message: "being added"},
		"scaling holds a Kubernetes upgrade":       {given: func(f *fleet) { f.onlyNeeds("cp", apiServerUpgrade); f.ControlPlaneChanging = true }, granted: nil, message: "being added"},
		"scaling holds no other live change":       {given: func(f *fleet) { f.onlyNeeds("cp", serviceRestart); f.ControlPlaneChanging = true }, granted: []string{"cp1"}},
		"control plane is down":                    {given: func(f *fleet) { f.Get("cp2").Unavailable = true }, granted: nil, message: "cp2 is unavailable"},
		"a light change ignores the control plane": {given: func(f *fleet) { f.needs("a1", lightChange); f.Get("cp2").Unavailable = true }, granted: []string{"a1"}},
		"a joining Machine needs no repair": {given: func(f *fleet) {
			f.Get("cp2").Unavailable = true
			f.Get("cp2").Joining = true
		}, granted: nil, message: "cp2 is still joining"},
		"a broken Machine is named before a joining one": {given: func(f *fleet) {
			f.Each("cp", func(m *nodeops.Machine) { m.Unavailable = true })
			f.Get("cp2").Joining = true
		}, granted: nil, message: "cp1 is unavailable; repair it first"},
		"a repair ignores the control plane": {given: func(f *fleet) {
			f.Get("b1").Unavailable = true
			f.Get("cp2").Unavailable = true
		}, granted: []string{"b1"}},
		"another member's etcd is too old": {given: func(f *fleet) {
			f.needs("cp1", upgrade)
			f.Get("cp2").Assessment.Current.Version = "v1.13.0" // its etcd is too old to run beside that of the target
		}, granted: nil, message: "Machine cp2: the etcd of Talos v1.13.0"},
	}.check(t, workersNeed(upgrade))
}

// A bad change must reach few nodes, so the others wait until the first (the canaries) have finished it. A config is
// proven once any node has finished it. The workers are a1 and a2 in pool a, and b1 and b2 in pool b, and by default
// they need an upgrade. granted lists the Machines that may start.
func TestRolloutWidensOnlyAfterItsFirstNodesHavePassed(t *testing.T) {
	grants{
		"one canary in each pool":              {given: (*fleet).useCanaryPerPool, granted: []string{"a1", "b1"}},
		"one canary done":                      {given: func(f *fleet) { f.useCanaryPerPool(); f.finished("a1", upgrade) }, granted: []string{"b1"}},
		"all canaries done":                    {given: func(f *fleet) { f.useCanaryPerPool(); f.finished("a1", upgrade); f.finished("b1", upgrade) }, granted: []string{"a2", "b2"}},
		"unproven config":                      {given: workersNeed(lightChange), granted: []string{"a1"}},
		"proven config":                        {given: func(f *fleet) { workersNeed(lightChange)(f); f.finished("cp2", lightChange) }, granted: []string{"a1", "a2", "b1", "b2"}},
		"an upgrade delays no unproven config": {given: func(f *fleet) { f.Get("a1").Leased = true; f.needs("b", lightChange) }, granted: []string{"b1"}},
		"failed canary": {given: func(f *fleet) {
			f.useCanaryPerPool()
			f.Get("b1").State.Failure = nodeops.Failure{Kind: nodeops.KindUpgrade, Message: "it broke"}
		}, granted: nil, message: "Machine b1: it broke. The rollout is stopped"},
		"stuck operation": {given: func(f *fleet) {
			f.maxUnavailable("4")
			f.Get("b1").Leased = true
			f.Get("b1").State.Record = nodeops.Record{ID: "id", Work: upgrade, Stuck: true, Message: "it hangs"}
		}, granted: nil, message: "it hangs"},
	}.check(t, workersNeed(upgrade))
}

// A closed gate blocks all work except that on a Node that is down. A missing etcd snapshot blocks only control-plane
// upgrades, and an unregistered schematic only Talos upgrades. By default, the workers a1, a2, b1 and b2 need an
// upgrade, one at a time. granted lists the Machines that may start.
func TestGatesSnapshotsAndSchematicsHoldOnlyTheWorkThatNeedsThem(t *testing.T) {
	grants{
		"closed gate": {given: func(f *fleet) { f.Checks.Gates = blocked }, granted: nil, message: blockerMessage},
		"a Node that is down passes a gate": {given: func(f *fleet) {
			f.Checks.Gates = blocked
			f.Get("b1").Unavailable = true
			f.Get("b1").NodeDown = true
		}, granted: []string{"b1"}},
		"a gate holds a live change": {given: func(f *fleet) { f.onlyNeeds("a", serviceRestart); f.Checks.Gates = blocked }, granted: nil, message: blockerMessage},
		"unavailable, but not down: a gate holds it": {given: func(f *fleet) {
			f.Get("a1").Unavailable = true
			f.Checks.Gates = blocked
		}, granted: nil, message: blockerMessage},
		"a control-plane upgrade needs a snapshot": {given: func(f *fleet) { f.needs("cp", upgrade); f.Checks.Snapshot = blocked }, granted: nil, message: blockerMessage},
		"a Kubernetes upgrade needs the snapshot":  {given: func(f *fleet) { f.onlyNeeds("cp", apiServerUpgrade); f.Checks.Snapshot = blocked }, granted: nil, message: blockerMessage},
		"a config change needs no snapshot":        {given: func(f *fleet) { f.onlyNeeds("cp", serviceRestart); f.Checks.Snapshot = blocked }, granted: []string{"cp1"}},
		"a worker needs no snapshot":               {given: func(f *fleet) { f.Checks.Snapshot = blocked }, granted: []string{"a1"}},
		"an upgrade needs its schematic":           {given: func(f *fleet) { f.Checks.Schematics = blocked }, granted: nil, message: blockerMessage},
		"a config change needs no schematic":       {given: func(f *fleet) { f.onlyNeeds("a", serviceRestart); f.Checks.Schematics = blocked }, granted: []string{"a1"}},
	}.check(t, workersNeed(upgrade))
}

// While the Kubernetes API is unreachable, nodes cannot be checked or drained, so work waits. A broken control-plane
// node or a worker that never joined still gets work that needs no drain, because that may fix it. granted lists the
// Machines that may start.
func TestWithoutTheKubernetesAPIOnlyABrokenControlPlaneOrUnjoinedNodeGetsWorkThatNeedsNoDrain(t *testing.T) {
	grants{
		"disconnected": {given: func(f *fleet) { f.Disconnected = true }, granted: nil, message: "API server is unreachable"},
		"disconnected, with a healthy control plane": {given: func(f *fleet) { f.onlyNeeds("cp", serviceRestart); f.Disconnected = true }, granted: nil, message: "is unreachable"},
		"disconnected, with a broken control plane":  {given: func(f *fleet) { f.onlyNeeds("cp", serviceRestart); f.loseAPIAndNode("cp2") }, granted: []string{"cp2"}},
		"disconnected, with a broken worker":         {given: func(f *fleet) { f.onlyNeeds("a", serviceRestart); f.loseAPIAndNode("a1") }, granted: nil, message: "is unreachable"},
		"disconnected, and a repair needs a drain":   {given: func(f *fleet) { f.onlyNeeds("cp", reboot); f.loseAPIAndNode("cp2") }, granted: nil, message: "is unreachable"},
		"an unused cluster needs no drain":           {given: func(f *fleet) { f.onlyNeeds("cp", reboot); f.loseAPIAndNode("cp2"); f.NeverServed = true }, granted: []string{"cp2"}},
		"disconnected, with a worker that never joined": {given: func(f *fleet) {
			f.onlyNeeds("a", serviceRestart)
			f.loseAPIAndNode("a1")
			f.Get("a1").Unjoined = true
		}, granted: []string{"a1"}},
	}.check(t, workersNeed(upgrade))
}

func TestMaintenanceWindowsFollowDaylightSavingTime(t *testing.T) {
	// Berlin skips 02:00 to 03:00 on 29 March 2026, and repeats it on 25 October. Each window lasts 30 minutes, and is
	// open unless closed has a message.
	for _, test := range []struct{ cron, now, closed string }{
		{cron: "0 4 * * *", now: "2026-03-28T03:00:00Z"},                                                     // as it opens
		{cron: "0 4 * * *", now: "2026-03-28T03:30:00Z", closed: "opens at 2026-03-29T04:00:00+02:00"},       // as it closes
		{cron: "0 4 * * *", now: "2026-03-29T02:29:59Z"},                                                     // its last second, in summer time
		{cron: "45 1 * * *", now: "2026-03-29T03:10:00+02:00"},                                               // across the skipped hour
		{cron: "15 2 * * *", now: "2026-03-29T03:20:00+02:00", closed: "opens at 2026-03-30T02:15:00+02:00"}, // its start is skipped
		{cron: "15 2 * * *", now: "2026-10-25T02:20:00+02:00"},                                               // the first 02:15
		{cron: "15 2 * * *", now: "2026-10-25T02:50:00+02:00", closed: "opens at 2026-10-25T02:15:00+01:00"}, // between the two
		{cron: "15 2 * * *", now: "2026-10-25T02:20:00+01:00"},                                               // the second 02:15
		{cron: "0 0 30 2 *", now: "2026-03-01T00:00:00Z", closed: "correct the cron expression"},             // 30 February
	} {
		t.Run(test.cron, func(t *testing.T) {
			windows := []controlplanev1.MaintenanceWindow{{Name: "night", Cron: test.cron, DurationMinutes: 30, TimeZone: "Europe/Berlin"}}

			got := schedule.CheckWindows(windows, nodeopstest.Must(time.Parse(time.RFC3339, test.now)))
			if got.Blocks() != (test.closed != "") || !strings.HasSuffix(got.Message, test.closed) {
				t.Errorf("%q at %s: got %q, want %q", test.cron, test.now, got.Message, test.closed)
			}
		})
	}
}

func TestClosedGateHoldsNoDeletionOfAMachineThatFailedItsHealthCheck(t *testing.T) {
	for _, unhealthy := range []bool{false, true} {
		_, decision := schedule.FirstDeletion([]schedule.Deletion{{Machine: "a", HasGatesHook: true, NodeNotReady: true, Unhealthy: unhealthy}}, "", blocked)
		check.Equal(t, !unhealthy, decision.Blocks())
	}
}

// The user's gates must see one disruption at a time. Machines a and b are being deleted: one with the gates hook is
// still blocked, and one without it is already under way. FirstDeletion returns the blocked Machine to release next, and
// the Machine whose deletion or reboot it must first await. A Machine that has the disruption lease (Leased) does not
// await one that needs it, because each would wait for the other.
func TestBlockedMachineDeletionsAreReleasedOneAtATime(t *testing.T) {
	for name, test := range map[string]struct {
		a, b                     schedule.Deletion
		rebooting, next, awaited string
	}{
		"nothing held":                     {next: ""},
		"b waits for the deletion of a":    {b: schedule.Deletion{HasGatesHook: true, Leased: true}, next: "b", awaited: "a"},
		"a waits for a reboot":             {a: schedule.Deletion{HasGatesHook: true}, b: schedule.Deletion{HasGatesHook: true}, rebooting: "c", next: "a", awaited: "c"},
		"a dead Machine waits for nothing": {b: schedule.Deletion{HasGatesHook: true, NodeNotReady: true}, rebooting: "c", next: "b"},
		"b has the lease that a needs":     {a: schedule.Deletion{NeedsLease: true}, b: schedule.Deletion{HasGatesHook: true, Leased: true}, next: "b"},
	} {
		t.Run(name, func(t *testing.T) {
			test.a.Machine = "a"
			test.b.Machine = "b"

			next, decision := schedule.FirstDeletion([]schedule.Deletion{test.a, test.b}, test.rebooting, nodeops.Blocker{})
			check.EqualIn(t, name, test.next, next)
			check.EqualIn(t, name, test.awaited, decision.Awaits)
		})
	}
}

// The workers a1 and a2 await an upgrade, and a1 goes first. a2 is tainted while the rollout progresses, so that
// evicted pods avoid a node that is drained next. TaintChanges takes whether each Node has the taint now, and returns
// the changes: true adds it, and false removes it.
func TestNodeThatIsDrainedLaterIsTaintedWhileItsRolloutProgresses(t *testing.T) {
	type byNode = map[string]bool

	first := &nodeops.Machine{NodeName: "a1"}
	later := schedule.Admission{Machine: &nodeops.Machine{NodeName: "a2"}, AwaitsDrain: true}
	starts := schedule.Admission{Machine: first, AwaitsDrain: true, Granted: true}
	queued := schedule.Admission{Machine: first, AwaitsDrain: true}
	postponed := schedule.Admission{Machine: first, AwaitsDrain: true, Blocker: nodeops.Blocker{Reason: controlplanev1.OperationPostponedReason}}

	check.EqualIn(t, "a1 starts", byNode{"a2": true}, schedule.TaintChanges([]schedule.Admission{starts, later}, byNode{"a1": false, "a2": false}))
	check.EqualIn(t, "between operations", byNode{}, schedule.TaintChanges([]schedule.Admission{queued, later}, byNode{"a2": true}))
	check.EqualIn(t, "a1 is postponed", byNode{"a2": false}, schedule.TaintChanges([]schedule.Admission{postponed, later}, byNode{"a2": true}))
}

func TestNothingIsGrantedWithoutASafetyCheck(t *testing.T) {
	f := newFleet(workersNeed(reboot))
	check.Equal(t, []string{"a1"}, f.granted())

	f.Checks.Safety = nil
	check.Equal(t, 0, len(f.granted()))
}
