// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// If the Node object is deleted during an operation, Ichor restarts the kubelet up to three times, so that it registers
// again. After that, the operation continues without a Node, provided that no pods remain. missing(n) is a missing Node
// after n restarts.
func TestDeletedNodeIsRegisteredAgainOrLeftOnceItHasNoPods(t *testing.T) {
	missing := func(restarts int) event {
		return func(o *steps.Operation) {
			o.NodeMissing = true
			o.State.Record.RestartsToRegister = restarts
		}
	}
	unregistered := all(upgraded, reports(health.Check{Name: "Node", Problem: "no Node", Unregistered: true}), twoMinutesLater)
	neverHadOne := func(o *steps.Operation) { o.State.Record.Before.FailingChecks = []string{"Node"} }

	transitions{
		"at once":                  {from: "Drain", given: missing(0), to: "Drain", calls: steps.RestartKubelet{}, message: "restarting the kubelet"},
		"it gets time to register": {from: "Drain", given: all(missing(1), after(time.Second)), to: "Drain"},
		"the third attempt":        {from: "Drain", given: all(missing(2), twoMinutesLater), to: "Drain", calls: steps.RestartKubelet{}},
		"its pods are gone":        {from: "Drain", given: all(missing(3), twoMinutesLater), to: "StopStorage"},
		"a pod remains":            {from: "Drain", given: all(missing(3), twoMinutesLater, podXRemains), to: "Drain", message: "pod x"},
		"a pod remains for long":   {from: "Drain", given: all(missing(3), pastDeadline, podXRemains), to: "Restore", postponed: true, message: "talosctl logs kubelet"},
		"after the drain":          {from: "StopStorage", given: missing(0), to: "Install", calls: steps.Install{}},
		"after it, with pods":      {from: "StopStorage", given: all(missing(0), podXRemains), to: "Drain"},
		"after the reboot":         {from: "Verify", given: unregistered, to: "Verify", calls: steps.RestartKubelet{}},
		"it had none before":       {from: "Verify", given: all(unregistered, neverHadOne), to: "Verify"},
	}.check(t, upgradeAt)
}

// A disruptive call is not sent if the facts that it was decided on have become too old. The operation then stays at
// its step to decide again. A reboot whose calls keep expiring is postponed at the deadline.
func TestExpiredCallIsDecidedAgainUntilTheDeadlineOfItsStep(t *testing.T) {
	expired := steps.Result{Error: "too old", Expired: true}

	transitions{
		"a reboot":     {from: "Recheck", called: steps.Reboot{}, result: expired, to: "Recheck", message: "too old"},
		"for too long": {from: "Recheck", given: pastDeadline, called: steps.Reboot{}, result: expired, to: "Restore", postponed: true, message: "too old"},
		"a rollback":   {from: "Verify", given: newImageNeverReady, called: steps.Rollback{}, result: expired, to: "Verify", message: "too old"},
	}.check(t, upgradeAt)
}

// Disrupts marks the calls that may only be sent while the safety checks are recent: those that install, reboot or
// reconfigure a node, move the virtual IP, or evict storage pods. An ordinary drain and an uncordon are not among them.
// The boolean argument is whether pods remain to be evicted.
func TestOnlyCallsThatRestOnTheSafetyRulesNeedRecentFacts(t *testing.T) {
	g := NewWithT(t)
	disrupts := func(step nodeops.Step, action steps.Action, evictsPods bool) bool {
		return upgradeAt(step).Disrupts(steps.Decision{Action: action}, evictsPods)
	}

	for _, action := range []steps.Action{steps.Install{}, steps.Reboot{}, steps.RebootAgain{}, steps.Rollback{}, steps.Try{}, steps.MoveVIP{}, steps.Revert{}} {
		g.Expect(disrupts(nodeops.StepRecheck, action, false)).To(BeTrue(), "%T", action)
	}

	g.Expect(disrupts(nodeops.StepStopStorage, steps.Drain{}, true)).To(BeTrue())
	g.Expect(disrupts(nodeops.StepStopStorage, steps.Drain{}, false)).To(BeFalse())
	g.Expect(disrupts(nodeops.StepDrain, steps.Drain{}, true)).To(BeFalse())
	g.Expect(disrupts(nodeops.StepRestore, steps.Restore{}, false)).To(BeFalse())
}

// The last check before a reboot must request every fact that the safety rules need, on a worker (nil) and on the
// control plane. If any one is missing, the operation stays at Recheck and names it.
func TestRebootWaitsWhileAnyOfItsFactsIsUnread(t *testing.T) {
	for _, role := range []event{nil, onControlPlane} {
		o := upgradeAt(nodeops.StepRecheck, role)
		facts := o.Needs(o.Reads())
		NewWithT(t).Expect(facts).To(ConsistOf(safety.Needs(o.Disruption.ControlPlane, &upgrade)))

		for _, fact := range facts {
			unread := func(o *steps.Operation) { delete(o.Disruption.Readings, fact) }
			transitions{string(fact): {from: "Recheck", given: all(role, unread), to: "Recheck", message: string(fact)}}.check(t, upgradeAt)
		}
	}

	NewWithT(t).Expect(upgradeAt(nodeops.StepVerify).Needs(steps.ReadsControlPlane)).To(BeEmpty(), "a worker's checks do not read etcd")
	NewWithT(t).Expect(upgradeAt(nodeops.StepVerify, onControlPlane).Needs(steps.ReadsControlPlane)).To(ConsistOf(safety.FactControlPlane))
}
