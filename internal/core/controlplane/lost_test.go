// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
)

// After all Machines are gone, the plan waits until a consent from the user declares etcd lost by naming cp01, the
// Machine on which it was bootstrapped.
//
// contract: etcd is bootstrapped once, unless a user names the machine whose etcd is lost.
func TestUserCanDeclareEtcdLost(t *testing.T) {
	t.Parallel()

	const controlPlaneName = "demo"

	cases := map[string]struct {
		onControlPlane, onSecret controlplane.BootstrapMark
		machines                 int32  // healthy Machines that remain
		declaredLost, action     string // the subject of the consent, and the expected action
	}{
		"no consent":                         {onControlPlane: bootstrapDoneOn("cp01"), onSecret: bootstrapDoneOn("cp01"), action: "Wait"},
		"consent names the recorded machine": {onControlPlane: bootstrapDoneOn("cp01"), onSecret: bootstrapDoneOn("cp01"), declaredLost: "cp01", action: "CreateMachine"},
		"consent names another machine":      {onControlPlane: bootstrapDoneOn("cp01"), onSecret: bootstrapDoneOn("cp01"), declaredLost: "cp02", action: "Wait"},
		"a recreated control plane has the record only on the Secret": {onControlPlane: noRecord, onSecret: bootstrapDoneOn("cp01"), declaredLost: "cp01", action: "CreateMachine"},
		"no record: consent names the control plane":                  {declaredLost: controlPlaneName, action: "CreateMachine"},
		"no record: consent names a machine":                          {declaredLost: "cp01", action: "Wait"},
		"the next record is only on the Secret":                       {onControlPlane: bootstrapDoneOn("cp01"), onSecret: bootstrapPendingOn("cp02"), declaredLost: "cp01", action: "CreateMachine"},
		"an old consent does not cover the next bootstrap":            {onControlPlane: bootstrapDoneOn("cp02"), onSecret: bootstrapDoneOn("cp02"), declaredLost: "cp01", action: "Wait"},
		"unreadable record":                                           {onControlPlane: controlplane.BootstrapMark{Set: true, Problem: "no JSON"}, onSecret: bootstrapDoneOn("cp01"), declaredLost: "cp01", action: "Wait"},
		"the named machine exists, so the consent is ignored":         {onControlPlane: bootstrapDoneOn("cp01"), onSecret: bootstrapDoneOn("cp01"), machines: 1, declaredLost: "cp01", action: "None"},
		"other machines run etcd, so it is recorded again":            {onControlPlane: bootstrapDoneOn("cp00"), onSecret: bootstrapDoneOn("cp00"), machines: 3, declaredLost: "cp00", action: "RecordBootstrap"},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			s := healthyReplicas(tc.machines)
			s.ControlPlane.Initialized = true
			s.ControlPlane.Bootstrap = tc.onControlPlane
			s.ControlPlane.BundleBootstrap = tc.onSecret

			if tc.machines == 0 {
				s.ControlPlane.Spec.Replicas = new(int32(1))
			}

			s.LoseEtcd(tc.declaredLost)

			d := controlplane.Plan(s)
			if controlplane.Name(d.Action) != tc.action {
				t.Errorf("%s %s, want %s: %s", controlplane.Name(d.Action), d.Reason, tc.action, d.Message)
			}

			// The consent that the message suggests must unblock the plan.
			if strings.Contains(d.Message, "empty") {
				s.LoseEtcd(consents.Read(consenttest.Accepting(d.Message, "")).Subjects(consents.EtcdLost)[0])

				if d := controlplane.Plan(s); controlplane.Name(d.Action) != "CreateMachine" {
					t.Errorf("after following the advice: %s %s: %s", controlplane.Name(d.Action), d.Reason, d.Message)
				}
			}
		})
	}
}

// The API server is overdue when its Machine is 15 minutes old. Only then does the message give the advice and the
// condition's cause.
func TestPlanSuggestsDeletingTheMachineIfTheFirstAPIServerIsOverdue(t *testing.T) {
	t.Parallel()

	const advice, cause = "delete Machine cp01", "kube-apiserver exited"

	for age, overdue := range map[time.Duration]bool{5 * time.Minute: false, 20 * time.Minute: true} {
		t.Run(fmt.Sprint(age), func(t *testing.T) {
			s := edited(healthyReplicas(1), uninitializedWithoutRecord, bootstrapPendingOnCP01)
			s.Machines[cp01].Created = s.Now.Add(-age)
			s.Machines[cp01].Conditions = conditionsOf("False", cause)

			d := controlplane.Plan(s)
			if d.Reason != controlplanev1.PlanWaitingForAPIServerReason || strings.Contains(d.Message, advice) != overdue || strings.Contains(d.Message, cause) != overdue {
				t.Errorf("after %s: %s: %s", age, d.Reason, d.Message)
			}
		})
	}
}

// By default, the plan replaces an outdated Machine, and begins by creating a new one. With the InPlace strategy it
// waits instead, because node operations update the Machine.
func TestRolloutReplacesMachinesUnlessTheStrategyTypeIsInPlace(t *testing.T) {
	t.Parallel()

	strategy := func(value controlplanev1.RolloutStrategy) edit {
		return func(s *controlplane.Snapshot) { s.ControlPlane.Spec.Rollout.Strategy = value }
	}

	checkDecisions(t, map[string]planCase{
		"no strategy": {start: healthyReplicas(3), change: with(outdated(cp01), strategy(controlplanev1.RolloutStrategy{})), want: decision{controlplane.CreateMachine{}, controlplanev1.PlanRollingOutReason}},
		"InPlace":     {start: healthyReplicas(3), change: with(outdated(cp01), strategy(controlplanev1.RolloutStrategy{Type: inPlace})), want: wait(controlplanev1.PlanInPlaceReason)},
		"an inPlace setting implies the type": {
			start: healthyReplicas(3), change: with(outdated(cp01), strategy(controlplanev1.RolloutStrategy{InPlace: controlplanev1.InPlaceUpdate{Fallback: controlplanev1.NoFallback}})), want: wait(controlplanev1.PlanInPlaceReason),
		},
	})
}
