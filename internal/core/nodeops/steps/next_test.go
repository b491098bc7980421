// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// An idle Machine starts an upgrade only with an unused grant from the scheduler for exactly that work. If the node
// completed this upgrade earlier but runs the old Talos again, Ichor records a failure instead of repeating it.
func TestUpgradeStartsOnlyWithAnUnusedGrantAndNotAgainAfterARollback(t *testing.T) {
	grantUsed := func(o *steps.Operation) { o.State.History.LastOperation = o.GrantedID } // a grant is an entry in the disruption lease
	upgradedEarlier := func(o *steps.Operation) { o.State.History.LastUpgrade = upgrade.Goal }
	runsTarget := func(o *steps.Operation) { o.Assessment.Current = target }

	transitions{
		"granted":                {from: idle, to: "Pull"},
		"granted for other work": {from: idle, given: targetChanged, to: idle},
		"grant already used":     {from: idle, given: grantUsed, to: idle},
		"back on the old Talos":  {from: idle, given: upgradedEarlier, to: idle, failed: true, message: "now runs v1.13.9"},
		"still runs the target":  {from: idle, given: all(upgradedEarlier, withoutLease, runsTarget), to: idle},
	}.check(t, upgradeAt)
}

// An upgrade goes to step Restore, which uncordons the Node, if its target changes, its lease is lost, its Machine is
// deleted, or the user aborts it. Only an abort counts as a failure. A node that was rebooted into the new image after
// the install is verified as usual.
func TestUpgradeStopsAndUncordonsTheNodeOnceItIsNoLongerWantedOrNeeded(t *testing.T) {
	failedEarlier := func(o *steps.Operation) { o.State = o.State.WithFailure("the first cause") }

	transitions{
		"target changes":             {from: "Drain", given: targetChanged, to: "Restore"},
		"canceled before reboot":     {from: "Recheck", given: targetChanged, to: "Restore"},
		"lease lost":                 {from: "Drain", given: withoutLease, to: "Restore"},
		"deleted":                    {from: "Install", given: func(o *steps.Operation) { o.Deleting = true }, to: "Restore"},
		"aborted":                    {from: "Reboot", given: aborted, to: "Restore", failed: true, message: "aborted at step Reboot"},
		"aborted before uncordoning": {from: "Restore", given: aborted, to: "Restore", failed: true, message: "aborted at step Restore"},
		"aborted after a failure":    {from: "Verify", given: all(failedEarlier, aborted), to: "Restore", failed: true, message: "the first cause"},
		"rebooted during the drain":  {from: "Drain", given: upgraded, to: "Restore"},
		"rebooted by other means":    {from: "Recheck", given: upgraded, to: "Verify"},
	}.check(t, upgradeAt)
}

// The new image is installed only after all pods are gone and storage is known to be safe. If that takes past the
// deadline, the upgrade is postponed, never forced. Each case makes one decision at step from, and expects the step to.
func TestUpgradeIsInstalledOnlyAfterASafeAndCompleteDrain(t *testing.T) {
	transitions{
		"Longhorn unreadable":         {from: "Prepare", given: longhornUnreadable, to: idle, postponed: true, message: "forbidden"},
		"container cannot reboot":     {from: "Prepare", given: func(o *steps.Operation) { o.Node.Platform = "container" }, to: idle, failed: true, message: "replace the Machine"},
		"draining":                    {from: "Drain", given: podXRemains, to: "Drain", calls: steps.Drain{}, message: "pod x"},
		"drain times out":             {from: "Drain", given: all(podXRemains, pastDeadline), to: "Restore", postponed: true, message: "drain.timeoutSeconds"},
		"storage pods stay if unsafe": {from: "StopStorage", given: all(podXRemains, longhornUnreadable), to: "StopStorage", message: "not safe"},
		"timeout is no permission":    {from: "StopStorage", given: all(longhornUnreadable, pastDeadline), to: "Restore", postponed: true, message: "drain was canceled"},
		"drained":                     {from: "StopStorage", to: "Install", calls: steps.Install{}},
		"already installed":           {from: "StopStorage", given: installed, to: "Reboot", calls: steps.Reboot{}},
	}.check(t, upgradeAt)
}

// An install or reboot that may still be running must not be repeated. A call counts as lost only after 20 s without an
// effect, and the upgrade then returns to Recheck. It is stuck after the step's deadline of 20 minutes. Each case makes
// one decision at step "from" after the given events, and expects the step "to".
func TestUpgradeWaitsWhileItsInstallOrRebootMayStillRun(t *testing.T) {
	transitions{
		"install may be in flight": {from: "Install", to: "Install"},
		"installer still runs":     {from: "Install", given: all(twoMinutesLater, installing), to: "Install"},
		"installer hangs":          {from: "Install", given: all(pastDeadline, installing), to: "Install", stuck: true, message: "has not ended after 20m"},
		"install call lost":        {from: "Install", given: twoMinutesLater, to: "Recheck"},
		"reboot call lost":         {from: "Reboot", given: twoMinutesLater, to: "Recheck"},
		"never returns":            {from: "Reboot", given: all(unreachable, pastDeadline), to: "Reboot", stuck: true, message: "power-cycle it"},
		"reboot hangs":             {from: "Reboot", given: all(pastDeadline, func(o *steps.Operation) { o.Node.GoingDown = true }), to: "Reboot", stuck: true, message: "power-cycle"},
	}.check(t, upgradeAt)
}

// Step Recheck repeats the safety checks right before the reboot, and stays there while they fail. ownAndPeerEtcd lists
// the health of the etcd members, with the node's own first.
func TestNodeRebootsOnlyIfTheLastCheckFindsThatSafe(t *testing.T) {
	unassessed := func(o *steps.Operation) {
		o.Unassessed = "forbidden"
		o.Assessment = nodeops.Assessment{}
	}

	transitions{
		"etcd healthy":             {from: "Recheck", given: ownAndPeerEtcd(up, up, up), to: "Reboot", calls: steps.Reboot{}},
		"own member down":          {from: "Recheck", given: ownAndPeerEtcd(down, up, up), to: "Reboot", calls: steps.Reboot{}},
		"other member down":        {from: "Recheck", given: all(installed, ownAndPeerEtcd(up, up, up, up, down)), to: "Recheck", message: "the next boot starts Talos v1.14.1"},
		"two members":              {from: "Recheck", given: all(ownAndPeerEtcd(up, up), downtimeAllowed), to: "Recheck", message: "scale the control plane to 3"},
		"one member":               {from: "Recheck", given: ownAndPeerEtcd(up), to: "Recheck", message: "allowDowntime"},
		"one member with downtime": {from: "Recheck", given: all(ownAndPeerEtcd(up), downtimeAllowed), to: "Reboot", calls: steps.Reboot{}},
		"manager's only node":      {from: "Recheck", given: func(o *steps.Operation) { o.Disruption.Manager.Pinned = true }, to: "Recheck", message: "allowDowntime"},
		"yields to a deletion":     {from: "Recheck", given: all(ownAndPeerEtcd(up, up, down), twoMinutesLater, deletionWaits), to: "Restore", postponed: true},
		"uncordoned meanwhile":     {from: "Recheck", given: func(o *steps.Operation) { o.Uncordoned = true }, to: "Drain"},
		"desired state unreadable": {from: "Recheck", given: unassessed, to: "Recheck", message: "forbidden"},
	}.check(t, upgradeAt)
}

// Step Verify ends with Restore, which uncordons the Node, once the node is healthy on the new image. It goes to
// Recover if the node booted the old image, and is stuck once the ready timeout passes.
func TestUpgradePassesOnlyIfTheNodeIsHealthyOnTheNewImageInTime(t *testing.T) {
	readyTimeout := upgradeAt(idle).Settings.ReadyTimeout

	transitions{
		"verified":               {from: "Verify", given: upgraded, to: "Restore"},
		"not ready yet":          {from: "Verify", given: all(upgraded, nodeNotReady, twoMinutesLater), to: "Verify", message: "waiting"},
		"healthy just in time":   {from: "Verify", given: all(upgraded, onControlPlane, healthyAfter(readyTimeout-time.Second)), to: "Verify", message: "stays healthy"},
		"healthy too late":       {from: "Verify", given: all(upgraded, onControlPlane, healthyAfter(readyTimeout+time.Second)), to: "Verify", stuck: true, message: "stays healthy"},
		"booted the old image":   {from: "Verify", given: rebooted, to: "Recover", failed: true, message: "rolled back"},
		"install call lost":      {from: "Verify", given: all(rebooted, installUnconfirmed), to: "Recover"},
		"down after the upgrade": {from: "Verify", given: all(unreachable, pastDeadline), to: "Verify", stuck: true, message: "power-cycle it"},
	}.check(t, upgradeAt)
}

// Ichor rolls an upgrade back if the node runs the target image and is still unhealthy at the deadline, or when the
// user changes the target. If its health is unknown or it runs another image, the operation is stuck instead. The call
// is never repeated, because a second rollback would boot the new image again.
func TestUpgradeIsRolledBackOnceAndOnlyIfItsImageIsKnownToStayUnhealthy(t *testing.T) {
	healthUnreadable := func(o *steps.Operation) { o.Health = health.Checks{{Problem: "x", Severity: health.Unreadable}} }
	otherSchematic := func(o *steps.Operation) { o.State.Record.Work.Target.Schematic = "own" }
	sameEtcd := func(o *steps.Operation) { o.State.Record.Before.System = target }

	transitions{
		"never ready":              {from: "Verify", given: newImageNeverReady, to: "Rollback", calls: steps.Rollback{}, failed: true, message: "Node is not ready"},
		"canceled while unready":   {from: "Verify", given: all(upgraded, nodeNotReady, targetChanged, twoMinutesLater), to: "Rollback", calls: steps.Rollback{}, failed: true},
		"same etcd, own is down":   {from: "Verify", given: all(newImageNeverReady, ownAndPeerEtcd(down, up, up), sameEtcd), to: "Rollback", calls: steps.Rollback{}, failed: true},
		"health unreadable":        {from: "Verify", given: all(upgraded, pastDeadline, healthUnreadable), to: "Verify", stuck: true},
		"not the target image":     {from: "Verify", given: all(newImageNeverReady, otherSchematic), to: "Verify", stuck: true},
		"rollback is not repeated": {from: "Rollback", given: pastDeadline, to: "Rollback", stuck: true, message: "run 'talosctl reboot --nodes 192.0.2.1', and 'talosctl rollback --nodes 192.0.2.1' only if"},
	}.check(t, upgradeAt)
}

// After the uncordon, an operation waits in step Heal until Longhorn is healthy. Past its deadline it is stuck, unless
// a Machine deletion waits for it: then it ends as failed, so that the deletion can proceed.
func TestUncordonedNodeWaitsForStorageToHealUnlessThatHoldsADeletionForLong(t *testing.T) {
	transitions{
		"uncordon before healing":     {from: "Restore", given: hadLonghorn, to: "Restore", calls: steps.Restore{}},
		"storage may still heal":      {from: "Heal", given: all(hadLonghorn, longhornUnreadable, twoMinutesLater), to: "Heal", message: "waiting for storage"},
		"storage never heals":         {from: "Heal", given: all(hadLonghorn, upgraded, longhornUnreadable, pastDeadline), to: "Heal", stuck: true, message: "abort the operation"},
		"it yields to a deletion":     {from: "Heal", given: all(hadLonghorn, upgraded, longhornUnreadable, pastDeadline, deletionWaits), to: idle, failed: true, message: "did not recover"},
		"but not before its deadline": {from: "Heal", given: all(hadLonghorn, upgraded, longhornUnreadable, twoMinutesLater, deletionWaits), to: "Heal", message: "waiting for storage"},
	}.check(t, upgradeAt)
}

func TestOperationRecordsNoStorageBaselineWithoutLonghorn(t *testing.T) {
	o := upgradeAt(nodeops.StepPrepare)
	nodeopstest.SetLonghorn(&o.Disruption.Facts, longhorn.NotInstalled())

	record := steps.Next(*o).State.Record
	check.Equal(t, nodeops.StepDrain, record.Step)
	check.EqualIn(t, "the baseline", nil, record.StorageBaseline)
}

// While a drain runs, its message names the remaining pod. At the deadline, the upgrade is postponed and the Node
// uncordoned (step Restore), and the message must say why the eviction was rejected.
func TestOverdueDrainReportsTheLastRejectedEviction(t *testing.T) {
	rejected := func(o *steps.Operation) { o.State.Record.Message = "PodDisruptionBudget web forbids it" }

	transitions{
		"in time": {from: "Drain", given: all(podXRemains, rejected), to: "Drain", calls: steps.Drain{}, message: "pod x"},
		"overdue": {from: "Drain", given: all(podXRemains, rejected, pastDeadline), to: "Restore", postponed: true, message: "PodDisruptionBudget web"},
	}.check(t, upgradeAt)
}

// Reads returns the set of inputs that the controller must fetch before the next decision. A retest repeats the check
// that failed a change, so it needs the canary pod only if that has run.
func TestStepsSkipTheReadsThatTheyDoNotNeed(t *testing.T) {
	withCanary := func(o *steps.Operation) { o.State.Record.Canary.Started = now }

	check.EqualIn(t, "a change that is about to be undone reads nothing", 0, changeAt(nodeops.StepTry, takeBackOrdered, rolloutFailed).Reads())
	check.EqualIn(t, "the retest of a probe reads the canary", false, changeAt(nodeops.StepRetest).Reads().Has(steps.ReadsCanary))
	check.EqualIn(t, "the retest of the canary reads it", true, changeAt(nodeops.StepRetest, withCanary).Reads().Has(steps.ReadsCanary))
}

func TestTalosReadinessSufficesAsHealthCheckOnlyForAWorkerThatRestartsNothing(t *testing.T) {
	check.EqualIn(t, "a sysctl", true, changeAt(idle).NeedsOnlyPoll(sysctlChange))
	check.EqualIn(t, "a restart", false, changeAt(idle).NeedsOnlyPoll(kubeletChange))
	check.EqualIn(t, "the control plane", false, changeAt(idle, onControlPlane).NeedsOnlyPoll(sysctlChange))
}

// ConfigChangedAt lets the scheduler tell whether a change may have closed one of the user's gates. It is set when the
// operation ends, provided that the config reached the node and was not a revert without a reboot. Each case is at the
// last step, which ends unless a workload is down.
func TestEndTimeIsRecordedForAChangeThatReachedTheNodeUnlessItIsALiveRevert(t *testing.T) {
	reachedNode := func(o *steps.Operation) { o.State.History.AppliedConfig = kubeletChange.ConfigHash }
	revert := purpose(nodeops.PurposeRevert)

	for name, test := range map[string]struct {
		events   []event
		recorded time.Time // zero if it is not recorded
	}{
		"a change":               {events: []event{reachedNode}, recorded: now},
		"it was never sent":      {},
		"it has not ended":       {events: []event{reachedNode, suffers(startingOnNode(webApp))}},
		"a live revert":          {events: []event{reachedNode, revert}},
		"a revert with a reboot": {events: []event{reachedNode, revert, impact(nodeops.ImpactReboot)}, recorded: now},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.recorded, steps.Next(*changeAt(nodeops.StepWorkloads, test.events...)).State.History.ConfigChangedAt)
		})
	}
}

// While the manager itself has no network, an unreachable node says nothing about the work. The operation must stay at
// its step even past the deadline, and forget the problem that it had blamed on the work.
func TestNoDeadlineRunsWhileTheManagerIsOffline(t *testing.T) {
	harmRecorded := func(o *steps.Operation) { o.State.Record.Harm.Problem = "unreachable" } // a problem that is blamed on the work

	for _, step := range []nodeops.Step{nodeops.StepReboot, nodeops.StepVerify, nodeops.StepTry} {
		for _, offline := range []event{func(o *steps.Operation) { o.NoRoute = true }, func(o *steps.Operation) { o.Verdict.Offline = true }} {
			overdue := all(harmRecorded, unreachable, pastDeadline, offline)

			transitions{"it keeps waiting": {from: step, given: overdue, to: step}}.check(t, upgradeAt)
			check.EqualIn(t, "the harm is forgotten", nodeops.Harm{}, steps.Next(*upgradeAt(step, overdue)).State.Record.Harm)
		}
	}
}

// A config change has failed on this Machine, which now has a grant for more work. It stays idle unless the user has
// insisted on or corrected the change, or the work is a revert that is urgent or repairs failing nodes.
func TestFailedConfigStopsGrantedWorkUnlessItIsCorrectedInsistedOnOrRepaired(t *testing.T) {
	failed := failedCheck(health.CheckTalos)

	transitions{
		"the same change":             {from: idle, given: failed, to: idle, failed: true},
		"the user insists":            {from: idle, given: all(failed, insisted), to: "Apply"},
		"the user corrects it":        {from: idle, given: all(failed, configCorrected), to: "Apply"},
		"an ordinary revert":          {from: idle, given: all(failed, grantedFor(nodeops.PurposeRevert)), to: idle, failed: true},
		"a revert that repairs nodes": {from: idle, given: all(failed, grantedFor(nodeops.PurposeRevert), repairing), to: "Apply"},
		"an urgent revert":            {from: idle, given: all(failed, grantedFor(nodeops.PurposeUrgentRevert)), to: "Revert"},
	}.check(t, changeAt)
}

// For an idle Machine without a grant, Next must return no action and the unchanged state, including the ID of its last
// operation.
func TestIdleMachineRemembersItsLastOperation(t *testing.T) {
	o := upgradeAt(idle, withoutLease)
	o.State.History.LastOperation = "earlier"

	check.Equal(t, steps.Decision{State: o.State}, steps.Next(*o))
}

// An upgrade starts by recording the node's Talos version, boot ID and readiness, which later steps compare with. It
// also clears LastUpgrade, the goal of the last completed upgrade. Each key is why the node is not ready, or empty if
// it is.
func TestStartOfAnUpgradeRecordsTheNodeAndForgetsTheLastUpgrade(t *testing.T) {
	for notReady, ready := range map[string]bool{"": true, "etcd is not healthy": false} {
		t.Run(notReady, func(t *testing.T) {
			o := upgradeAt(idle)
			o.Node.NotReady = notReady
			o.State.History.LastUpgrade = "earlier"

			s := steps.Next(*o).State
			check.Equal(t, nodeops.Before{System: before, BootID: o.Node.BootID, Ready: ready}, s.Record.Before)
			check.EqualIn(t, "the last upgrade", "", s.History.LastUpgrade)
		})
	}
}

func TestInsistedOrUrgentWorkSkipsProbesAndARepairIsNeverTakenBack(t *testing.T) {
	for name, test := range map[string]struct {
		events        []event
		probed, final bool // a final change is never taken back
	}{
		"an ordinary change":          {probed: true},
		"the user insists":            {events: []event{insisted}},
		"a revert that repairs nodes": {events: []event{grantedFor(nodeops.PurposeRevert), repairing}, probed: true, final: true},
		"an urgent revert":            {events: []event{grantedFor(nodeops.PurposeUrgentRevert)}, final: true},
	} {
		t.Run(name, func(t *testing.T) {
			o := changeAt(idle, test.events...)
			o.Assessment.Work.Probes = []string{health.ProbeResolver}

			record := steps.Next(*o).State.Record
			check.EqualIn(t, name+": probed", test.probed, len(record.Work.Probes) > 0)
			check.EqualIn(t, name+": final", test.final, record.NeverUndone())
		})
	}
}
