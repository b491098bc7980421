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

	mark := func(machine string, done bool) controlplane.BootstrapMark {
		return controlplane.BootstrapMark{Set: true, Record: controlplane.BootstrapRecord{Machine: machine, Done: done}}
	}

	cases := map[string]struct {
		own, bundle controlplane.BootstrapMark
		machines    int32
		lost        string
		name        string
	}{
		"no annotation":                           {mark("cp01", true), mark("cp01", true), 0, "", "Wait"},
		"annotation names the recorded machine":   {mark("cp01", true), mark("cp01", true), 0, "cp01", "CreateMachine"},
		"another machine":                         {mark("cp01", true), mark("cp01", true), 0, "cp02", "Wait"},
		"recreated control plane":                 {controlplane.BootstrapMark{}, mark("cp01", true), 0, "cp01", "CreateMachine"},
		"without a record, the control plane":     {controlplane.BootstrapMark{}, controlplane.BootstrapMark{}, 0, "demo", "CreateMachine"},
		"without a record, a machine":             {controlplane.BootstrapMark{}, controlplane.BootstrapMark{}, 0, "cp01", "Wait"},
		"the next record is only on the Secret":   {mark("cp01", true), mark("cp02", false), 0, "cp01", "CreateMachine"},
		"the next machine exists and is lost too": {mark("cp02", true), mark("cp02", true), 0, "cp01", "Wait"},
		"unreadable record":                       {controlplane.BootstrapMark{Set: true, Problem: "no JSON"}, mark("cp01", true), 0, "cp01", "Wait"},
		"the machine exists and is healthy":       {mark("cp01", true), mark("cp01", true), 1, "cp01", "None"},
		"other machines exist and are healthy":    {mark("cp00", true), mark("cp00", true), 3, "cp00", "RecordBootstrap"},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(tc.machines)
			s.ControlPlane.Initialized, s.ControlPlane.Bootstrap, s.ControlPlane.BundleBootstrap = true, tc.own, tc.bundle

			if tc.machines == 0 {
				s.ControlPlane.Spec.Replicas = new(int32(1))
			}

			s.LoseEtcd(tc.lost)

			d := controlplane.Plan(s)
			if controlplane.Name(d.Action) != tc.name {
				t.Errorf("%s %s, want %s: %s", controlplane.Name(d.Action), d.Reason, tc.name, d.Message)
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

	for age, want := range map[time.Duration]bool{5 * time.Minute: false, 20 * time.Minute: true} {
		s := settled(1)
		uninitialized(&s)

		bootstrapRecorded(&s)
		s.Machines[0].Created = s.Now.Add(-age)
		s.Machines[0].Conditions = conditionsOf("False", "kube-apiserver ends with 1")

		d := controlplane.Plan(s)
		if d.Reason != controlplanev1.PlanWaitingForAPIServerReason || strings.Contains(d.Message, advice) != want || strings.Contains(d.Message, "ends with 1") != want {
			t.Errorf("after %s: %s: %s", age, d.Reason, d.Message)
		}
	}
}

func TestRolloutReplacesMachinesUnlessTheStrategyTypeIsInPlace(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		strategy controlplanev1.RolloutStrategy
		reason   string
	}{
		"nothing is declared":     {controlplanev1.RolloutStrategy{}, controlplanev1.PlanRollingOutReason},
		"InPlace":                 {controlplanev1.RolloutStrategy{Type: inPlace}, controlplanev1.PlanInPlaceReason},
		"only an InPlace setting": {controlplanev1.RolloutStrategy{InPlace: controlplanev1.InPlaceUpdate{Fallback: controlplanev1.NoFallback}}, controlplanev1.PlanInPlaceReason},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := settled(3)
			s.ControlPlane.Spec.Rollout.Strategy = tc.strategy
			s.Machines[0].Differences = []controlplane.Difference{{Field: "version", Message: "another version", InPlace: true}}

			plansReason(t, s, tc.reason)
		})
	}
}
