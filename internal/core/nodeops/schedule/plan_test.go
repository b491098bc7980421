// SPDX-License-Identifier: Apache-2.0

package schedule_test

import (
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rolloutwatch"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// Of six Machines, the control-plane Machine cp2 and the worker a1 have a change that cannot be applied in place.
// Neither counts as up to date, but only cp2 is listed in Unapplied. The plan also reports the oldest Talos version of
// any node.
func TestPlanListsControlPlanesWithImpossibleChanges(t *testing.T) {
	f := newFleet()
	f.Get("cp2").Assessment.Problem = nodeops.Blocked(controlplanev1.ConfigNotApplicableReason, "the install disk")
	f.Get("a1").Assessment.Problem = f.Get("cp2").Assessment.Problem
	f.Get("b1").Assessment.Current = before // an older Talos than the others, but no work

	plan := schedule.NewPlan(schedule.Admit(f.Input))
	check.EqualIn(t, "no worker is listed", []string{"cp2"}, plan.Unapplied)
	check.EqualIn(t, "up to date, of six Machines", 4, plan.UpToDate)
	check.EqualIn(t, "the oldest Talos version", before.Version, plan.TalosVersion)
}

// A node is upgraded from one Talos version (before) to another (target). While it reboots and reports no version, the
// plan shows the one that the operation recorded at its start.
func TestPlanShowsTheLastKnownTalosVersionWhileANodeIsDown(t *testing.T) {
	running := nodeops.State{Record: nodeops.Record{ID: "id", Work: upgrade, Before: nodeops.Before{System: before}}}

	for name, test := range map[string]struct {
		machine nodeops.Machine
		want    nodeops.System
	}{
		"down, so the version is unknown": {machine: nodeops.Machine{State: running}, want: before},
		"back":                            {machine: nodeops.Machine{State: running, Assessment: nodeops.Assessment{Current: target}}, want: target},
		"without an operation":            {machine: nodeops.Machine{Assessment: nodeops.Assessment{Current: target}}, want: target},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, schedule.NewPlan([]schedule.Admission{{Machine: &test.machine}}).Nodes[0].Current)
		})
	}
}

// On an upgrade path, the plan shows a warning that several Machines share only once. It also explains how to replace
// an unavailable worker while the target Kubernetes version is too new for the control plane. WithPath's last argument
// is whether the upgrade waits.
func TestPlanWarnsOfABadReleaseAheadAndOfALostWorker(t *testing.T) {
	g := NewWithT(t)
	j := nodeopstest.NewJourney(nodeopstest.Versions("v1.12.11", "v1.35.4"), nodeopstest.Versions("v1.14.1", "v1.37.0"))
	worker := nodeops.Machine{Name: "w", Assessment: nodeops.Assessment{Warnings: []string{"Talos v1.13.8 is bad"}}}
	warnings := func(machines ...nodeops.Machine) []string {
		return schedule.Plan{}.WithPath(j.Path(), machines, false).Warnings
	}

	g.Expect(warnings(worker, worker)).To(ConsistOf("Talos v1.13.8 is bad"))

	worker.Assessment.Warnings = nil
	worker.Unavailable = true
	g.Expect(warnings(worker)).To(ConsistOf(MatchRegexp(`To replace w now, set the Kubernetes version .* to v1.35.4,`)), "a lost worker whose replacement would be too new")
	g.Expect(schedule.Plan{}.WithPath(j.Path(), []nodeops.Machine{worker}, true).Warnings).To(BeEmpty(), "the upgrade waits, so workers are replaced")

	j.Spec.Version = "v1.35.4"
	g.Expect(warnings(worker)).To(BeEmpty(), "the control plane is to stay at its version")
}

func TestPlanOmitsTheWarningsOfDeletedMachines(t *testing.T) {
	f := newFleet(workersNeed(upgrade))
	f.Each("a", func(m *nodeops.Machine) { m.State.History.Warning = "no canary" })
	f.Get("a2").Deleting = true

	check.Equal(t, []string{"Machine a1: no canary"}, schedule.NewPlan(schedule.Admit(f.Input)).Warnings)
}

func TestPlanReportsTheRunningOperationOrElseTheHealthOfTheCluster(t *testing.T) {
	const (
		upToDate = controlplanev1.PlanUpToDateReason
		running  = controlplanev1.PlanOperationRunningReason
	)

	work := nodeops.Work{Kind: nodeops.KindConfig, Summary: "change it"}
	failedAt := func(step nodeops.Step) func(*fleet) {
		return func(f *fleet) {
			f.runs("a1", work).Step = step
			f.Get("a1").State.Failure.Message = "it broke"
		}
	}

	for name, test := range map[string]struct {
		change          func(*fleet)
		reason, message string
	}{
		"no work":              {change: unchanged, reason: upToDate, message: "All nodes are up to date"},
		"no Machines":          {change: func(f *fleet) { f.Machines = nil }, reason: controlplanev1.NodesUnknownReason, message: "The Cluster has no Machines"},
		"granted":              {change: func(f *fleet) { f.needs("a1", work) }, reason: running, message: "Machine a1: change it"},
		"undoing on suspicion": {change: func(f *fleet) { f.runs("a1", work).Step = nodeops.StepUndo }, reason: running, message: "Machine a1: change it, step Undo"},
		"undoing a failure":    {change: failedAt(nodeops.StepUndo), reason: controlplanev1.OperationFailedReason, message: "Machine a1: it broke. Waiting for the node to recover"},
		"uncordoning after it": {change: failedAt(nodeops.StepRestore), reason: running, message: "Machine a1: change it, step Restore"},
		"an unhealthy node": {
			change: func(f *fleet) { f.Get("a1").Unhealthy = "not ready" }, reason: upToDate, message: "All nodes are up to date, but not all are healthy: Machine a1: not ready",
		},
		"no endpoint": {
			change: func(f *fleet) { f.Verdict.EndpointDown = "it is down" }, reason: controlplanev1.EndpointDownReason, message: "All nodes are up to date. However, it is down",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(test.change)

			plan := schedule.NewPlan(schedule.Admit(f.Input)).WithHealth(&f.Input)
			check.EqualIn(t, name, test.reason, plan.Reason)
			check.EqualIn(t, name, test.message, plan.Message)
		})
	}
}

// A rollout on a1 and a2 has failed on a1, whose check has passed again since. The plan's Aftermath must tell the user
// whether everything is back to normal, or what remains. Each key is the expected text, and its function sets up the
// situation.
func TestPlanReportsHowFarAFailedChangeIsUndone(t *testing.T) {
	for want, change := range map[string]func(*fleet){
		"Ichor reverted the change, and the node passes its checks again": unchanged,
		"Ichor reverted the part of the change that failed, and the node passes its checks again. Machine a1 keeps these parts of the change, which cannot be reverted: a volume": func(f *fleet) {
			f.Each("a", func(m *nodeops.Machine) { m.State.History.Trial.Irreversible = "a volume" })
		},
		"The previous config is back, but at the last check DNS fails": func(f *fleet) {
			f.Get("a1").State.Failure.Retest = nodeops.Retest{Problem: "DNS fails"}
		},
		"The previous config is back, but its Node is not ready": func(f *fleet) {
			f.Verdict.Symptoms = rolloutwatch.Symptoms{{Name: "node", Machine: "a1"}: {Problem: "its Node is not ready"}}
		},
		"The change is still to be taken back on a2": func(f *fleet) {
			f.Verdict.Orders = map[string]rolloutwatch.Orders{"a1": {TakeBack: true}, "a2": {TakeBack: true}}
			f.runs("a1", serviceRestart).Step = nodeops.StepRetest
		},
	} {
		t.Run(want, func(t *testing.T) {
			f := newFleet(workersNeed(upgrade))
			f.Verdict.FailedRollouts = map[string]bool{"rollout": true}
			f.Each("a", func(m *nodeops.Machine) { m.State.History.Trial.Rollout = "rollout" })
			f.Get("a1").State.Failure.Retest.Passed = true
			change(f)

			check.Equal(t, want, schedule.Plan{}.WithHealth(&f.Input).Aftermath)
		})
	}
}

func TestPlanCountsDeletedMachinesAsNotUpToDateAndReportsABlockedDeletionFirst(t *testing.T) {
	f := newFleet()
	f.onlyNeeds("a", upgrade)

	draining, held := f.Get("a1"), f.Get("a2")
	draining.Deleting = true
	draining.Deletion = nodeops.Blocked(controlplanev1.PlanMachineDeletingReason, "draining")
	held.Deleting = true
	held.Deletion = nodeops.Blocked(controlplanev1.StorageEvacuationBlockedReason, "a volume blocks it")

	plan := schedule.NewPlan(schedule.Admit(f.Input))
	check.Equal(t, len(f.Machines), plan.Total)
	check.EqualIn(t, "up to date, of six Machines", 4, plan.UpToDate)
	check.Equal(t, "Machine a2 is being deleted: a volume blocks it", plan.Message)
}

// The plan is checked as the state of cp1 changes: a manifest sync is pending, then the change fails, then the node is
// recovering. The plan must report the cause, the aftermath and the recovery in separate fields, and a long cause must
// not displace the advice to retry.
func TestPlanReportsAPendingSyncAndThePartsOfAFailure(t *testing.T) {
	const pending = "its manifests are still to be applied: no response"

	g := NewWithT(t)
	input := &schedule.Input{Cluster: nodeops.Cluster{Revision: "1f", Machines: []nodeops.Machine{{Name: "cp1"}}}}
	m := &input.Machines[0]
	plan := func() schedule.Plan { return schedule.NewPlan([]schedule.Admission{{Machine: m}}).WithHealth(input) }

	m.State.History.Sync = nodeops.ManifestSync{Since: now, Problem: "no response"}
	g.Expect(plan()).To(And(HaveField("Reason", controlplanev1.OperationPostponedReason), HaveField("Message", "Machine cp1: "+pending)))

	m.State.Failure = nodeops.Failure{Message: "the cause", Retest: nodeops.Retest{Passed: true}}
	input.Verdict.FailedRollouts = map[string]bool{"rollout": true}

	g.Expect(plan()).To(And(HaveField("Aftermath", "The previous config is back, but "+pending), HaveField("InsistID", input.Revision.Insistence().ID())))
	g.Expect(plan().Nodes).To(ConsistOf(And(HaveField("Failure", "the cause"), HaveField("Recovery", ""))))

	m.State.Failure.Message = strings.Repeat("a long cause ", 200)
	g.Expect(plan().Message).To(ContainSubstring("run 'clusterctl ichor retry'. To insist"))

	m.State.Failure.Message = "the cause"
	m.Leased = true
	m.State.Record.Step = nodeops.StepRecover

	g.Expect(plan().Nodes).To(ConsistOf(HaveField("Recovery", "Waiting for the node to recover: no response")))
}

// The cleanup after a1's last operation is deferred, so its Node stays cordoned. The plan reports that (true) if a1 has
// no work or awaits an upgrade, but not if it awaits a reboot, which may repair it.
func TestPlanReportsANodeThatStaysCordonedUnlessARepairIsPending(t *testing.T) {
	for work, reported := range map[*nodeops.Work]bool{{}: true, &upgrade: true, &reboot: false} {
		t.Run("pending: "+string(work.Kind), func(t *testing.T) {
			f := newFleet()
			f.needs("a1", *work)
			f.Get("a1").State.History.DeferredCleanup = &nodeops.Record{}

			message := schedule.NewPlan(schedule.Admit(f.Input)).Message
			check.EqualIn(t, "pending: "+string(work.Kind), reported, strings.Contains(message, "stays cordoned"))
		})
	}
}

func TestPlanWarnsOfAKubeletCertificateThatExpires(t *testing.T) {
	m := nodeops.Machine{Name: "w", KubeletCertificateExpires: time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)}

	NewWithT(t).Expect(schedule.NewPlan([]schedule.Admission{{Machine: &m}}).Warnings).To(ConsistOf(
		"Machine w: its kubelet's serving certificate is valid only until 2030-01-02. To renew it, run 'clusterctl ichor reboot w'"))
}
