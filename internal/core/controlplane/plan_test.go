// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestRequeueIsSoonestAfterAnActionAndLatestInSteadyState(t *testing.T) {
	t.Parallel()

	due := func(in time.Duration) edit {
		return func(s *controlplane.Snapshot) { s.ControlPlane.Spec.Rollout.After = metav1.NewTime(s.Now.Add(in)) }
	}

	cases := map[string]struct {
		change edit
		want   time.Duration
	}{
		"steady state":                       {unchanged, 5 * time.Minute},
		"steady, and a rollout is due soon":  {due(time.Minute), time.Minute},
		"steady, and a rollout is due later": {due(time.Hour), 5 * time.Minute},
		"after an action":                    {atItsHook(cp02), 2 * time.Second},
		"waiting":                            {deletedUpTo(cp02, deletionStarted), 20 * time.Second},
		"paused":                             {func(s *controlplane.Snapshot) { s.Cluster.Paused = true }, 20 * time.Second},
		"no infrastructure yet":              {with(uninitialized, noMachines, noInfrastructure), 20 * time.Second},
	}

	for name, tc := range cases {
		check.EqualIn(t, name, tc.want, controlplane.Plan(edited(settled(3), tc.change)).RetryAfter)
	}
}

// A decision's message stays within the size limit of status.plan, however long the Machine conditions and errors that it quotes are.
func TestMessageFitsIntoThePlanStatus(t *testing.T) {
	t.Parallel()

	s := settled(7)
	long := strings.Repeat("wörtlich ", 5_000)

	for i := range s.Machines {
		s.Machines[i].Conditions = conditionsOf(metav1.ConditionFalse, fmt.Sprint(i, long))
		s.Machines[i].Differences = []controlplane.Difference{{Field: "version", Message: long, InPlace: true}}
	}

	s.Machines[6].Etcd = etcd.View{Problem: long}
	s.ControlPlane.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
	markForRemediation(&s.Machines[5])

	d := controlplane.Plan(s)
	if n := utf8.RuneCountInString(d.Message); n > 8192 || n < 1000 || !utf8.ValidString(d.Message) {
		t.Errorf("%d characters, valid: %t", n, utf8.ValidString(d.Message))
	}

	if d.Remediation == nil || len(d.Remediation.Message) > 32768 {
		t.Errorf("the remediation message is missing or too long: %+v", d.Remediation)
	}
}

// Without a Cluster, Cluster API does not reconcile the Machines. The plan explains why they remain.
func TestPlanSuggestsRecreatingAMissingClusterToFinishMachineDeletion(t *testing.T) {
	t.Parallel()

	const advice = "recreate the Cluster"

	s := settled(3)
	s.ControlPlane.Deleting = true

	for i := range s.Machines {
		markDeleting(&s, i, deletionStarted)
		s.Machines[i].Hook = false
	}

	if d := controlplane.Plan(s); d.Reason != controlplanev1.PlanMachineDeletingReason || strings.Contains(d.Message, advice) {
		t.Errorf("with a Cluster: %s: %s", d.Reason, d.Message)
	}

	s.Cluster = nil

	if d := controlplane.Plan(s); d.Reason != controlplanev1.PlanMachineDeletingReason || !strings.Contains(d.Message, advice) {
		t.Errorf("without a Cluster: %s: %s", d.Reason, d.Message)
	}

	s.Machines = nil

	plansAction(t, s, controlplane.ReleaseControlPlane{})
}
