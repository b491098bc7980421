// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

func rebootWanted(o *steps.Operation) { o.Assessment.Goals[nodeops.KindReboot] = "request" }

func nextIs(kind nodeops.Kind, p nodeops.Purpose) event {
	return func(o *steps.Operation) { o.Assessment.Work = nodeops.Work{Kind: kind, Key: "next", Purpose: p} }
}

// Once an upgraded node is still unready at the deadline, the user can repair it: a requested reboot runs within the
// operation (step RebootAgain), and a config change ends the operation so that it can start. nextIs sets the kind of
// the pending work.
func TestNodeThatIsStuckAfterItsBootRebootsOnRequestOrGivesWayToAChange(t *testing.T) {
	// A node that was not ready before its upgrade is not rolled back.
	unready := all(upgraded, nodeNotReady, func(o *steps.Operation) { o.State.Record.Before.Ready = false })
	podEnded := all(upgraded, reports(health.Check{Name: "pod", Problem: "it has ended", PodRejected: true}), after(time.Second))

	transitions{
		"it may still become ready":   {from: "Verify", given: all(unready, rebootWanted), to: "Verify"},
		"it is stuck":                 {from: "Verify", given: all(unready, pastDeadline, rebootWanted, nextIs(nodeops.KindReboot, 0)), to: "RebootAgain", calls: steps.RebootAgain{}},
		"a config may repair it":      {from: "Verify", given: all(unready, pastDeadline, nextIs(nodeops.KindConfig, 0)), to: "Restore", failed: true},
		"a static pod has ended":      {from: "Verify", given: podEnded, to: "Rollback", calls: steps.Rollback{}, failed: true},
		"the call may still arrive":   {from: "RebootAgain", to: "RebootAgain"},
		"the call is lost":            {from: "RebootAgain", given: all(twoMinutesLater, func(o *steps.Operation) { o.Node.System = target }), to: "Verify"},
		"the node is down":            {from: "RebootAgain", given: all(unreachable, twoMinutesLater), to: "RebootAgain"},
		"it boots the new image":      {from: "RebootAgain", given: upgraded, to: "Verify"},
		"it boots its previous image": {from: "RebootAgain", given: rebooted, to: "Recover"},
	}.check(t, upgradeAt)
}

// The cleanup of an operation, such as the uncordon, needs the Kubernetes API. While that is down, the cleanup is
// deferred only if it blocks an abort, or a patch for an unready control-plane node. It resumes once the API is back.
func TestCleanupIsDeferredOnlyWhileTheAPIIsDownAndHoldsUpAnAbortOrARepair(t *testing.T) {
	apiDown := func(o *steps.Operation) {
		o.Verdict.EndpointFails = true
		o.Verdict.EndpointDown = "it is down"
	}
	wasAborted := func(o *steps.Operation) { o.State.Record.Aborted = true }
	notReady := func(o *steps.Operation) { o.Node.NotReady = "not ready" }
	patched := nextIs(nodeops.KindConfig, nodeops.PurposeUpdate)

	for name, test := range map[string]struct {
		step     nodeops.Step
		given    event
		deferred bool
	}{
		"an abort":                   {step: nodeops.StepRestore, given: all(apiDown, wasAborted), deferred: true},
		"an abort at the hook":       {step: nodeops.StepAfterHook, given: all(apiDown, wasAborted), deferred: true},
		"an abort at another step":   {step: nodeops.StepVerify, given: all(apiDown, wasAborted)},
		"the API serves":             {step: nodeops.StepRestore, given: wasAborted},
		"nothing waits":              {step: nodeops.StepRestore, given: apiDown},
		"a repair":                   {step: nodeops.StepRestore, given: all(apiDown, onControlPlane, notReady, patched), deferred: true},
		"a change of a ready node":   {step: nodeops.StepRestore, given: all(apiDown, onControlPlane, patched)},
		"a change of a worker":       {step: nodeops.StepRestore, given: all(apiDown, notReady, patched)},
		"no change for a broken one": {step: nodeops.StepRestore, given: all(apiDown, onControlPlane, notReady)},
	} {
		t.Run(name, func(t *testing.T) {
			next := steps.Next(*upgradeAt(test.step, test.given)).State
			NewWithT(t).Expect(next.History.DeferredCleanup != nil).To(Equal(test.deferred), name)
		})
	}

	// A deferred cleanup resumes without a grant.
	owed := func(o *steps.Operation) {
		o.GrantedID = ""
		o.State.History.DeferredCleanup = &nodeops.Record{ID: "id", CleanupOnly: true}
	}

	transitions{
		"it waits for the API":        {from: idle, given: all(owed, apiDown), to: idle},
		"it resumes once that serves": {from: idle, given: owed, to: "Restore"},
	}.check(t, upgradeAt)
}

// An upgrading node stays unreachable past the deadline. After the reboot into the new image, the message suggests
// choosing the previous image in the boot menu. Once the node is going back to that image (Rollback, Recover), it
// suggests only a power cycle.
func TestBootMenuIsRecommendedOnlyWhileTheNewImageMayBeWhatHangs(t *testing.T) {
	advice := func(step nodeops.Step, given event) string {
		return steps.Next(*upgradeAt(step, unreachable, pastDeadline, given)).State.Record.Message
	}

	g := NewWithT(t)
	bootMenu := ContainSubstring("boot menu")
	g.Expect(advice(nodeops.StepReboot, nil)).To(bootMenu)
	g.Expect(advice(nodeops.StepRollback, nil)).To(And(ContainSubstring("power-cycle"), Not(bootMenu)))
	g.Expect(advice(nodeops.StepRecover, nil)).To(And(ContainSubstring("power-cycle"), Not(bootMenu)))
}

// An operation installed the new image, but ended before the reboot. The idle Machine must remember that until the node
// reports a new boot, so that the next attempt only reboots.
func TestInstalledUpgradeIsRememberedUntilTheNodeIsSeenToHaveRebooted(t *testing.T) {
	remembered := func(given event) bool {
		return steps.Next(*upgradeAt(idle, withoutLease, installed, given)).State.History.InstalledUpgrade != nil
	}

	g := NewWithT(t)
	g.Expect(remembered(nil)).To(BeTrue())
	g.Expect(remembered(unreachable)).To(BeTrue())
	g.Expect(remembered(rebooted)).To(BeFalse())

	transitions{"no second install": {from: "StopStorage", given: installed, to: "Reboot", calls: steps.Reboot{}}}.check(t, upgradeAt)
}

// Talos never pulls a tag that it already has, so a corrected image would not reach the node. Any failure of an
// upgrade, here an abort during the drain, therefore makes the next attempt pull its images afresh.
func TestFailedUpgradeHasItsImagesPulledAgain(t *testing.T) {
	NewWithT(t).Expect(steps.Next(*upgradeAt(nodeops.StepDrain, aborted)).State.History.MustPullAfresh).To(BeTrue())
}
