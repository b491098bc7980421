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

func TestNoMoreWorkersAreDisruptedThanTheLimitsAllow(t *testing.T) {
	grants{
		"one worker by default":                      {given: unchanged, granted: []string{"a1"}},
		"percentage rounds down":                     {given: func(f *fleet) { f.maxUnavailable("70%") }, granted: []string{"a1", "a2"}},
		"unavailable worker":                         {given: func(f *fleet) { f.finished("b2", upgrade); f.Get("b2").Unavailable = true }, granted: nil, message: "already unavailable (b2)"},
		"repairs go one at a time":                   {given: func(f *fleet) { f.Each("b", func(m *nodeops.Machine) { m.Unavailable = true }) }, granted: []string{"b1"}},
		"deletion holds the lease":                   {given: func(f *fleet) { f.Get("b2").Deleting, f.Get("b2").Leased = true, true }, granted: nil, message: "Machine b2 is being deleted"},
		"a lease holder gets no second entry":        {given: func(f *fleet) { f.maxUnavailable("2"); f.Get("a1").Leased = true }, granted: []string{"a2"}},
		"a light change leaves the budget to others": {given: func(f *fleet) { f.needs("a1", sysctl); f.Get("a1").Leased = true }, granted: []string{"a2"}},
		"pool limit": {given: func(f *fleet) {
			f.maxUnavailable("4")
			f.Each("a", func(m *nodeops.Machine) { m.Settings.PoolMaxUnavailable = new(intstr.FromInt32(1)) })
		}, granted: []string{"a1", "b1", "b2"}},
		"storage counts grants of the same pass": {given: func(f *fleet) {
			f.maxUnavailable("4")
			f.Checks.Safety = func(_ *nodeops.Machine, disrupted []string) nodeops.Blocker {
				return map[bool]nodeops.Blocker{true: blocked}[len(disrupted) == 2]
			}
		}, granted: []string{"a1", "a2"}},
	}.check(t, workersNeed(upgrade))
}

func TestMachinesGoInOrderAndLockedOrDeletedWorkersAreSkipped(t *testing.T) {
	grants{
		"control plane first": {given: func(f *fleet) { f.maxUnavailable("4"); f.needs("cp", upgrade) }, granted: []string{"cp1"}},
		"newest first":        {given: func(f *fleet) { f.Get("b1").Created = now }, granted: []string{"b1"}},
		"manager last":        {given: func(f *fleet) { f.Get("a1").RunsManager = true }, granted: []string{"a2"}},
		"pool order": {given: func(f *fleet) {
			f.maxUnavailable("4")
			f.Each("a", func(m *nodeops.Machine) { m.Settings.PoolRank = 1 })
		}, granted: []string{"b1", "b2"}},
		"locked worker is skipped":            {given: func(f *fleet) { f.Get("a1").Settings.Hold = blocked }, granted: []string{"a2"}},
		"locked control plane":                {given: func(f *fleet) { f.needs("cp1", upgrade); f.Get("cp1").Settings.Hold = blocked }, granted: nil, message: "the blocker"},
		"a deleted Machine gets no operation": {given: func(f *fleet) { f.Get("a1").Deleting = true }, granted: []string{"a2"}},
		"a locked pool delays no later one": {given: func(f *fleet) {
			workersNeed(reboot)(f)
			f.Each("a", func(m *nodeops.Machine) { m.Settings.Hold = blocked })
			f.Each("b", func(m *nodeops.Machine) { m.Settings.PoolRank = 1 })
		}, granted: []string{"b1"}},
		"kubelets wait for all API servers": {given: func(f *fleet) {
			f.needs(everyMachine, nodeops.Work{Kind: nodeops.KindConfig, Component: "kubelet"})
			f.Each(everyMachine, func(m *nodeops.Machine) { m.Assessment.Component = configchange.Kubelet })
			f.Get("cp2").Assessment.Component, f.Get("cp2").Settings.Hold = configchange.APIServer, blocked
		}, granted: nil, message: "the blocker"},
	}.check(t, workersNeed(upgrade))
}

func TestUnstableControlPlaneHoldsOnlyTheWorkThatDependsOnIt(t *testing.T) {
	grants{
		"control plane is scaling":                 {given: func(f *fleet) { f.needs("cp", upgrade); f.ControlPlaneChanging = true }, granted: nil, message: "being added"},
		"scaling holds a Kubernetes upgrade":       {given: func(f *fleet) { f.only("cp", apiServerUpgrade); f.ControlPlaneChanging = true }, granted: nil, message: "being added"},
		"scaling holds no other live change":       {given: func(f *fleet) { f.only("cp", restart); f.ControlPlaneChanging = true }, granted: []string{"cp1"}},
		"control plane is down":                    {given: func(f *fleet) { f.Get("cp2").Unavailable = true }, granted: nil, message: "cp2 is unavailable"},
		"a light change ignores the control plane": {given: func(f *fleet) { f.needs("a1", sysctl); f.Get("cp2").Unavailable = true }, granted: []string{"a1"}},
		"a repair ignores the control plane":       {given: func(f *fleet) { f.Get("b1").Unavailable, f.Get("cp2").Unavailable = true, true }, granted: []string{"b1"}},
		"another member's etcd is too old": {given: func(f *fleet) {
			f.needs("cp1", upgrade)
			f.Get("cp2").Assessment.Current.Version = "v1.13.0"
		}, granted: nil, message: "Machine cp2: the etcd of Talos v1.13.0"},
	}.check(t, workersNeed(upgrade))
}

func TestRolloutWidensOnlyAfterItsFirstNodesHavePassed(t *testing.T) {
	grants{
		"canaries":                             {given: (*fleet).canaries, granted: []string{"a1", "b1"}},
		"one canary done":                      {given: func(f *fleet) { f.canaries(); f.finished("a1", upgrade) }, granted: []string{"b1"}},
		"all canaries done":                    {given: func(f *fleet) { f.canaries(); f.finished("a1", upgrade); f.finished("b1", upgrade) }, granted: []string{"a2", "b2"}},
		"unproven config":                      {given: workersNeed(sysctl), granted: []string{"a1"}},
		"proven config":                        {given: func(f *fleet) { workersNeed(sysctl)(f); f.finished("cp2", sysctl) }, granted: []string{"a1", "a2", "b1", "b2"}},
		"an upgrade delays no unproven config": {given: func(f *fleet) { f.Get("a1").Leased = true; f.needs("b", sysctl) }, granted: []string{"b1"}},
		"failed canary": {given: func(f *fleet) {
			f.canaries()
			f.Get("b1").State.Failure = nodeops.Failure{Kind: nodeops.KindUpgrade, Message: "it broke"}
		}, granted: nil, message: "Machine b1: it broke. The rollout is stopped"},
		"stuck operation": {given: func(f *fleet) {
			f.maxUnavailable("4")
			f.Get("b1").Leased, f.Get("b1").State.Record = true, nodeops.Record{ID: "id", Work: upgrade, Stuck: true, Message: "it hangs"}
		}, granted: nil, message: "it hangs"},
	}.check(t, workersNeed(upgrade))
}

func TestGatesSnapshotsAndSchematicsHoldOnlyTheWorkThatNeedsThem(t *testing.T) {
	grants{
		"closed gate":                               {given: func(f *fleet) { f.Checks.Gates = blocked }, granted: nil, message: "the blocker"},
		"repair passes a gate":                      {given: func(f *fleet) { f.Checks.Gates, f.Get("b1").Unavailable, f.Get("b1").NodeDown = blocked, true, true }, granted: []string{"b1"}},
		"a gate holds a live change":                {given: func(f *fleet) { f.only("a", restart); f.Checks.Gates = blocked }, granted: nil, message: "the blocker"},
		"a gate holds the reboot of a tainted Node": {given: func(f *fleet) { f.Get("a1").Unavailable, f.Checks.Gates = true, blocked }, granted: nil, message: "the blocker"},
		"no snapshot":                               {given: func(f *fleet) { f.needs("cp", upgrade); f.Checks.Snapshot = blocked }, granted: nil, message: "the blocker"},
		"a Kubernetes upgrade needs the snapshot":   {given: func(f *fleet) { f.only("cp", apiServerUpgrade); f.Checks.Snapshot = blocked }, granted: nil, message: "the blocker"},
		"a config change needs no snapshot":         {given: func(f *fleet) { f.only("cp", restart); f.Checks.Snapshot = blocked }, granted: []string{"cp1"}},
		"a worker needs no snapshot":                {given: func(f *fleet) { f.Checks.Snapshot = blocked }, granted: []string{"a1"}},
		"an upgrade needs its schematic":            {given: func(f *fleet) { f.Checks.Schematics = blocked }, granted: nil, message: "the blocker"},
		"a config change needs no schematic":        {given: func(f *fleet) { f.only("a", restart); f.Checks.Schematics = blocked }, granted: []string{"a1"}},
	}.check(t, workersNeed(upgrade))
}

func TestOnlyRepairsThatNeedNoDrainStartWithoutTheKubernetesAPI(t *testing.T) {
	grants{
		"disconnected": {given: func(f *fleet) { f.Disconnected = true }, granted: nil, message: "API server is unreachable"},
		"disconnected, with a healthy control plane": {given: func(f *fleet) { f.only("cp", restart); f.Disconnected = true }, granted: nil, message: "is unreachable"},
		"disconnected, with a broken control plane":  {given: func(f *fleet) { f.only("cp", restart); f.disconnectBy("cp2") }, granted: []string{"cp2"}},
		"disconnected, with a broken worker":         {given: func(f *fleet) { f.only("a", restart); f.disconnectBy("a1") }, granted: nil, message: "is unreachable"},
		"disconnected, and a repair needs a drain":   {given: func(f *fleet) { f.only("cp", reboot); f.disconnectBy("cp2") }, granted: nil, message: "is unreachable"},
		"an unused cluster needs no drain":           {given: func(f *fleet) { f.only("cp", reboot); f.disconnectBy("cp2"); f.Unused = true }, granted: []string{"cp2"}},
		"disconnected, with a worker that never joined": {given: func(f *fleet) {
			f.only("a", restart)
			f.disconnectBy("a1")
			f.Get("a1").Unjoined = true
		}, granted: []string{"a1"}},
	}.check(t, workersNeed(upgrade))
}

func TestMaintenanceWindowsFollowDaylightSavingTime(t *testing.T) {
	// Berlin skips 02:00 to 03:00 on 29 March 2026, and repeats it on 25 October.
	for _, test := range []struct{ cron, now, closed string }{
		{cron: "0 4 * * *", now: "2026-03-28T03:00:00Z"},
		{cron: "0 4 * * *", now: "2026-03-28T03:30:00Z", closed: "opens at 2026-03-29T04:00:00+02:00"},
		{cron: "0 4 * * *", now: "2026-03-29T02:29:59Z"},
		{cron: "45 1 * * *", now: "2026-03-29T03:10:00+02:00"},
		{cron: "15 2 * * *", now: "2026-03-29T03:20:00+02:00", closed: "opens at 2026-03-30T02:15:00+02:00"},
		{cron: "15 2 * * *", now: "2026-10-25T02:20:00+02:00"},
		{cron: "15 2 * * *", now: "2026-10-25T02:50:00+02:00", closed: "opens at 2026-10-25T02:15:00+01:00"},
		{cron: "15 2 * * *", now: "2026-10-25T02:20:00+01:00"},
		{cron: "0 0 30 2 *", now: "2026-03-01T00:00:00Z", closed: "correct the cron expression"},
	} {
		windows := []controlplanev1.MaintenanceWindow{{Name: "night", Cron: test.cron, DurationMinutes: 30, TimeZone: "Europe/Berlin"}}

		if got := schedule.CheckWindows(windows, nodeopstest.Must(time.Parse(time.RFC3339, test.now))); got.Blocks() != (test.closed != "") || !strings.HasSuffix(got.Message, test.closed) {
			t.Errorf("%q at %s: got %q, want %q", test.cron, test.now, got.Message, test.closed)
		}
	}
}

func TestBlockedMachineDeletionsAreReleasedOneAtATime(t *testing.T) {
	for name, test := range map[string]struct {
		a, b                     schedule.Deletion
		rebooting, next, awaited string
	}{
		"nothing held":        {next: ""},
		"one at a time":       {b: schedule.Deletion{Held: true, Leased: true}, next: "b", awaited: "a"},
		"after a reboot":      {a: schedule.Deletion{Held: true}, b: schedule.Deletion{Held: true}, rebooting: "c", next: "a", awaited: "c"},
		"dead Machine":        {b: schedule.Deletion{Held: true, Dead: true}, rebooting: "c", next: "b"},
		"holds awaited lease": {a: schedule.Deletion{NeedsLease: true}, b: schedule.Deletion{Held: true, Leased: true}, next: "b"},
	} {
		test.a.Machine, test.b.Machine = "a", "b"

		next, awaited := schedule.NextDeletion([]schedule.Deletion{test.a, test.b}, test.rebooting)
		check.EqualIn(t, name, test.next, next)
		check.EqualIn(t, name, test.awaited, awaited)
	}
}
