// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"strings"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// After all Machines are gone, the plan waits until an annotation from the user declares etcd lost by naming cp01, the Machine on which it
// was bootstrapped.
//
// contract: etcd is bootstrapped once, unless a user names the machine whose etcd is lost.
func TestUserCanDeclareEtcdLost(t *testing.T) {
	t.Parallel()

	doneOn := func(machine string) controlplane.BootstrapMark {
		return controlplane.BootstrapMark{Set: true, Record: controlplane.BootstrapRecord{Machine: machine, Done: true}}
	}

	cases := map[string]struct {
		own, bundle          controlplane.BootstrapMark
		machines             int32
		declaredLost, action string
	}{
		"no annotation":                           {own: doneOn("cp01"), bundle: doneOn("cp01"), action: "Wait"},
		"annotation names the recorded machine":   {own: doneOn("cp01"), bundle: doneOn("cp01"), declaredLost: "cp01", action: "CreateMachine"},
		"another machine":                         {own: doneOn("cp01"), bundle: doneOn("cp01"), declaredLost: "cp02", action: "Wait"},
		"recreated control plane":                 {bundle: doneOn("cp01"), declaredLost: "cp01", action: "CreateMachine"},
		"without a record, the control plane":     {declaredLost: "demo", action: "CreateMachine"},
		"without a record, a machine":             {declaredLost: "cp01", action: "Wait"},
		"the next record is only on the Secret":   {own: doneOn("cp01"), bundle: markFor("cp02"), declaredLost: "cp01", action: "CreateMachine"},
		"the next machine exists and is lost too": {own: doneOn("cp02"), bundle: doneOn("cp02"), declaredLost: "cp01", action: "Wait"},
		"unreadable record":                       {own: controlplane.BootstrapMark{Set: true, Problem: "no JSON"}, bundle: doneOn("cp01"), declaredLost: "cp01", action: "Wait"},
		"the machine exists and is healthy":       {own: doneOn("cp01"), bundle: doneOn("cp01"), machines: 1, declaredLost: "cp01", action: "None"},
		"other machines exist and are healthy":    {own: doneOn("cp00"), bundle: doneOn("cp00"), machines: 3, declaredLost: "cp00", action: "RecordBootstrap"},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(tc.machines)
			s.ControlPlane.Initialized, s.ControlPlane.Bootstrap, s.ControlPlane.BundleBootstrap = true, tc.own, tc.bundle

			if tc.machines == 0 {
				s.ControlPlane.Spec.Replicas = new(int32(1))
			}

			s.LoseEtcd(tc.declaredLost)

			d := controlplane.Plan(s)
			if controlplane.Name(d.Action) != tc.action {
				t.Errorf("%s %s, want %s: %s", controlplane.Name(d.Action), d.Reason, tc.action, d.Message)
			}

			// The annotation that the message suggests must unblock the plan.
			if _, suggested, ok := strings.Cut(d.Message, controlplanev1.EtcdLostAnnotation+" of TalosControlPlane demo to "); ok {
				s.LoseEtcd(strings.Split(suggested, ":")[0])

				if d := controlplane.Plan(s); controlplane.Name(d.Action) != "CreateMachine" {
					t.Errorf("after following the advice: %s %s: %s", controlplane.Name(d.Action), d.Reason, d.Message)
				}
			}
		})
	}
}

func TestPlanSuggestsDeletingTheMachineIfTheFirstAPIServerIsOverdue(t *testing.T) {
	t.Parallel()

	const advice = "delete Machine cp01"

	for age, overdue := range map[time.Duration]bool{5 * time.Minute: false, 20 * time.Minute: true} {
		s := edited(settled(1), uninitialized, bootstrapRecorded)
		s.Machines[cp01].Created = s.Now.Add(-age)
		s.Machines[cp01].Conditions = conditionsOf("False", "kube-apiserver ends with 1")

		d := controlplane.Plan(s)
		if d.Reason != controlplanev1.PlanWaitingForAPIServerReason || strings.Contains(d.Message, advice) != overdue || strings.Contains(d.Message, "ends with 1") != overdue {
			t.Errorf("after %s: %s: %s", age, d.Reason, d.Message)
		}
	}
}

func TestRolloutReplacesMachinesUnlessTheStrategyTypeIsInPlace(t *testing.T) {
	t.Parallel()

	strategy := func(value controlplanev1.RolloutStrategy) edit {
		return func(s *controlplane.Snapshot) { s.ControlPlane.Spec.Rollout.Strategy = value }
	}

	checkDecisions(t, map[string]planCase{
		"nothing is declared": {settled(3), with(outdated(cp01), strategy(controlplanev1.RolloutStrategy{})), decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason}},
		"InPlace":             {settled(3), with(outdated(cp01), strategy(controlplanev1.RolloutStrategy{Type: inPlace})), wait(controlplanev1.PlanInPlaceReason)},
		"only an InPlace setting": {
			settled(3), with(outdated(cp01), strategy(controlplanev1.RolloutStrategy{InPlace: controlplanev1.InPlaceUpdate{Fallback: controlplanev1.NoFallback}})), wait(controlplanev1.PlanInPlaceReason),
		},
	})
}
