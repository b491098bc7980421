// SPDX-License-Identifier: Apache-2.0

package steps

import (
	"cmp"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// A repair needs nothing that the failure may have broken. A stuck operation reboots its drained node on request, and
// gives way to a corrected config or an abort. Whatever it cannot clean up without the Kubernetes API is deferred.

// repairHint returns what the user can do about a node that is stuck.
func (o *Operation) repairHint() string {
	if o.Unreachable != "" {
		return consoleHint(o)
	}

	if !o.State.Record.AwaitsReadiness() {
		return "Repair the node, correct the change, or abort the operation"
	}

	return prose.JoinNonEmpty(". ", nodeops.RepairHint(o.Disruption.Machine), etcdConvertedHint(o))
}

// bootTimeout shortens the timeout for a rebooted node in the cases in which waiting cannot help.
func bootTimeout(o *Operation, timeout time.Duration) time.Duration {
	givenUp := func(check health.Check) bool {
		verifiesNewState := o.State.Record.Step == nodeops.StepVerify && !o.State.Record.Work.GoesBack()

		return check.GivenUp || (check.PodRejected && verifiesNewState)
	}
	etcdCrashes := func(check health.Check) bool {
		return check.Name == health.CheckEtcd && check.Severity == health.Crashing
	}
	outage := o.Disruption.ControlPlane && o.Verdict.EndpointFails

	switch checks := o.requiredChecks(); {
	case !o.State.Record.Work.Reboots():
		return timeout
	case slices.ContainsFunc(checks, givenUp):
		return -1 // a service has failed for good, so the step is overdue at once
	case slices.ContainsFunc(checks, etcdCrashes):
		return min(timeout, o.Timing.TryTimeout)
	// The Kubernetes API is down, and the node's clock is not in sync, or the user's repair waits for this operation.
	case outage && (slices.Contains(checks.Failing(), health.CheckTime) || o.nextWorkMayRepair() || o.rebootRequested()):
		return min(timeout, o.Timing.RestartTimeout)
	default:
		return timeout
	}
}

// nextWorkMayRepair reports whether different work, which may repair the node, waits for this operation to end: the
// user has edited the change, or requested another kind of work.
func (o *Operation) nextWorkMayRepair() bool {
	next := &o.Assessment.Work
	record := &o.State.Record
	needsNoOperation := next.Kind == nodeops.KindReboot && record.AwaitsReadiness() // rebootIfRequested does it in this operation
	changesNode := next.Pending() && next.Purpose != nodeops.PurposeInstallerImage

	return changesNode && !needsNoOperation && (o.superseded() || next.Kind != record.Work.Kind)
}

func (o *Operation) rebootRequested() bool {
	request := o.Assessment.Goals[nodeops.KindReboot]

	return request != "" && request != o.State.History.HandledRebootRequest
}

// rebootIfRequested replaces the decision to stay stuck after a boot with the reboot that the user has requested.
func rebootIfRequested(o *Operation, d Decision) Decision {
	s := d.State
	if !s.Record.Stuck || !s.Record.AwaitsReadiness() || !o.rebootRequested() || o.worstProblem().Problem == "" {
		return d
	}

	if blocker := cmp.Or(o.Settings.Prohibition, o.Disruption.CheckRepair()); blocker.Blocks() {
		return storeOnly(s.WithMessage("the requested reboot is blocked: %s", blocker.Message))
	}

	s.Record.Before.BootID = o.Node.BootID

	return Decision{s.At(nodeops.StepRebootAgain, o.Now), RebootAgain{}}
}

// rebootAgainStep waits for the reboot that the user requested for a stuck node, and then checks the node again. If the
// node does not reboot, the step moves on without recording the request as handled, so that it is retried later.
func rebootAgainStep(o *Operation) Decision {
	s := o.State
	callLost := o.stillUp() && o.elapsed() > o.Timing.CallGrace

	switch {
	case o.whyUnknown() != "":
		return storeOnly(s)
	case o.rebooted():
		s.History.HandledRebootRequest = o.Assessment.Goals[nodeops.KindReboot]
	case !callLost: // the reboot may still come
		return storeOnly(s)
	}

	if rolledBack := s.Record.Work.Kind == nodeops.KindUpgrade && o.Node.System == s.Record.Before.System; rolledBack {
		return storeOnly(s.At(nodeops.StepRecover, o.Now))
	}

	return storeOnly(s.At(nodeops.StepVerify, o.Now))
}

// mustDeferCleanup reports whether the uncordon or the after-reboot hook must be left for later. Both need the
// Kubernetes API. While the API is down, waiting for them would hold up an abort, or the change that repairs the API.
func mustDeferCleanup(o *Operation) bool {
	record := &o.State.Record
	cleansUp := record.Step == nodeops.StepRestore || record.Step == nodeops.StepAfterHook
	needsRepair := o.Disruption.ControlPlane && o.Node.NotReady != ""
	repairWaits := needsRepair && o.nextWorkMayRepair() && !o.Assessment.Work.GoesBack() // a revert runs within this operation
	mustNotWait := record.Aborted || record.CleanupOnly || repairWaits                   // CleanupOnly: it was deferred before

	return cleansUp && o.Verdict.EndpointDown != "" && mustNotWait && !o.Deleting // a deleted Machine has no later chance
}

// deferCleanup ends the operation, and stores a reduced record from which the uncordon and the hook can run later.
func deferCleanup(o *Operation) nodeops.State {
	s := o.State
	s.Record.Verified = false
	s.History.DeferredCleanup = &nodeops.Record{
		ID: s.Record.ID, CleanupOnly: true, Cordoned: true,
		Work:     nodeops.Work{Kind: s.Record.Work.Kind, Impact: nodeops.ImpactReboot, Summary: "return the node to service"},
		Evicting: s.Record.Evicting, StorageNamespace: s.Record.StorageNamespace, Hooks: s.Record.Hooks,
	}

	return s.End()
}

// resumeCleanup restarts a deferred cleanup once the Kubernetes API is back. It disrupts nothing, and needs no lease.
func resumeCleanup(o *Operation, s nodeops.State) nodeops.State {
	possible := !o.Verdict.EndpointFails || o.Deleting
	if s.History.DeferredCleanup == nil || !possible {
		return s
	}

	s.Record = *s.History.DeferredCleanup
	s.History.DeferredCleanup = nil

	return s.At(nodeops.StepRestore, o.Now)
}
