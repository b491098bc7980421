// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestFailureStopsGrantedWorkUntilItIsResolved(t *testing.T) {
	failed := failedCheck(health.CheckTalos)

	transitions{
		"the same change":             {"", []event{failed}, "failed", ""},
		"the user insists":            {"", []event{failed, insisted}, "Apply", ""},
		"the user corrects it":        {"", []event{failed, corrected}, "Apply", ""},
		"an ordinary revert":          {"", []event{failed, grantedFor(nodeops.PurposeRevert)}, "failed", ""},
		"a revert that repairs nodes": {"", []event{failed, grantedFor(nodeops.PurposeRevert), repairing}, "Apply", ""},
		"an urgent revert":            {"", []event{failed, grantedFor(nodeops.PurposeUrgentRevert)}, "Revert", ""},
	}.check(t, changeAt)
}

func TestIdleMachineRemembersItsLastOperation(t *testing.T) {
	o := upgradeAt("", withoutLease)
	o.State.History.Last = "earlier"

	check.Equal(t, steps.Decision{State: o.State}, steps.Next(*o))
}

func TestStartOfAnUpgradeRecordsTheNodeAndForgetsTheLastUpgrade(t *testing.T) {
	for notReady, ready := range map[string]bool{"": true, "etcd is not healthy": false} {
		o := upgradeAt("")
		o.Node.NotReady, o.State.History.Upgraded = notReady, "earlier"

		s := steps.Next(*o).State
		check.Equal(t, nodeops.Before{System: before, BootID: "first", Ready: ready}, s.Record.Before)
		check.Equal(t, "", s.History.Upgraded)
	}
}

func TestWhichChangesAreProbedAndWhichAreFinal(t *testing.T) {
	for name, test := range map[string]struct {
		events        []event
		probed, final bool
	}{
		"a change":                    {probed: true},
		"the user insists":            {events: []event{insisted}},
		"a revert that repairs nodes": {events: []event{grantedFor(nodeops.PurposeRevert), repairing}, probed: true, final: true},
		"an urgent revert":            {events: []event{grantedFor(nodeops.PurposeUrgentRevert)}, final: true},
	} {
		o := changeAt("", test.events...)
		o.Assessment.Work.Probes = []string{health.ProbeResolver}

		record := steps.Next(*o).State.Record
		check.EqualIn(t, name, []bool{test.probed, test.final}, []bool{len(record.Work.Probes) > 0, record.Final()})
	}
}
