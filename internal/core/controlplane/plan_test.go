// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestRequeueIsSoonestAfterAnActionAndLatestInSteadyState(t *testing.T) {
	t.Parallel()

	const afterAction, whileWaiting, inSteadyState = 2 * time.Second, 20 * time.Second, 5 * time.Minute

	rolloutDueIn := func(in time.Duration) edit {
		return func(s *controlplane.Snapshot) { s.ControlPlane.Spec.Rollout.After = metav1.NewTime(s.Now.Add(in)) }
	}

	cases := map[string]struct {
		change edit
		want   time.Duration
	}{
		"steady state":                         {unchanged, inSteadyState},
		"steady, and a rollout is due soon":    {rolloutDueIn(time.Minute), time.Minute},
		"steady, and a rollout is due later":   {rolloutDueIn(time.Hour), inSteadyState},
		"after a member is told to leave etcd": {deletingAtEtcdHook(cp02), afterAction},
		"waiting for a deletion":               {deletedUpTo(cp02, deletionStarted), whileWaiting},
		"paused":                               {func(s *controlplane.Snapshot) { s.Cluster.Paused = true }, whileWaiting},
		"no infrastructure yet":                {with(uninitializedWithoutRecord, noMachines, noInfrastructure), whileWaiting},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, tc.want, controlplane.Plan(edited(healthyReplicas(3), tc.change)).RetryAfter)
		})
	}
}

// A decision's message stays within the size limit of status.plan, however long the Machine conditions and errors that
// it quotes are.
func TestMessageFitsIntoThePlanStatus(t *testing.T) {
	t.Parallel()

	const planMessageLimit, conditionMessageLimit, minimumIfQuoted = 8192, 32768, 1000

	s := healthyReplicas(7)
	long := strings.Repeat("wörtlich ", 5_000) // over both limits, with a multibyte character that a cut could split

	for i := range s.Machines {
		s.Machines[i].Conditions = conditionsOf(metav1.ConditionFalse, fmt.Sprint(i, long))
		s.Machines[i].Differences = []controlplane.Difference{{Field: "version", Message: long, InPlace: true}}
	}

	s.Machines[cp07].Etcd = etcd.View{Problem: long}
	s.ControlPlane.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
	killAndMarkForRemediation(&s.Machines[cp06])

	d := controlplane.Plan(s)
	if n := utf8.RuneCountInString(d.Message); n > planMessageLimit || n < minimumIfQuoted || !utf8.ValidString(d.Message) {
		t.Errorf("%d characters, valid: %t", n, utf8.ValidString(d.Message))
	}

	if d.Remediation == nil || len(d.Remediation.Message) > conditionMessageLimit {
		t.Errorf("the remediation message is missing or too long: %+v", d.Remediation)
	}
}

// Without a Cluster, Cluster API does not reconcile the Machines. The plan explains why they remain.
func TestPlanSuggestsRecreatingAMissingClusterToFinishMachineDeletion(t *testing.T) {
	t.Parallel()

	const advice = "recreate the Cluster"

	s := edited(healthyReplicas(3), controlPlaneDeleting, withoutEtcdHook(cp01, cp02, cp03),
		deletedUpTo(cp01, deletionStarted), deletedUpTo(cp02, deletionStarted), deletedUpTo(cp03, deletionStarted))

	if d := controlplane.Plan(s); d.Reason != controlplanev1.PlanMachineDeletingReason || strings.Contains(d.Message, advice) {
		t.Errorf("with a Cluster: %s: %s", d.Reason, d.Message)
	}

	s.Cluster = nil

	if d := controlplane.Plan(s); d.Reason != controlplanev1.PlanMachineDeletingReason || !strings.Contains(d.Message, advice) {
		t.Errorf("without a Cluster: %s: %s", d.Reason, d.Message)
	}

	// Once the Machines are gone, the finalizer is removed even without a Cluster.
	plansAction(t, edited(s, noMachines), controlplane.ReleaseControlPlane{})
}

// The plan reports a lost etcd quorum, and advises a snapshot, only if most members are unreachable and a reachable one
// has no leader. Unreachable nodes are not enough, because the manager's own network may be the cause.
func TestPlanSaysThatQuorumIsLostOnlyIfASurvivorShowsIt(t *testing.T) {
	t.Parallel()

	noLeader := func(s *controlplane.Snapshot) {
		for i := range s.Machines {
			s.Machines[i].Etcd.Leader = 0
		}
	}

	for name, tc := range map[string]struct {
		change edit
		lost   bool
	}{
		"two of three are dead":    {change: with(unreachable(cp02, cp03), noLeader), lost: true},
		"one of three is dead":     {change: with(unreachable(cp03), noLeader), lost: false},
		"the manager reaches one":  {change: unreachable(cp02, cp03), lost: false},
		"the manager reaches none": {change: unreachable(cp01, cp02, cp03), lost: false},
	} {
		t.Run(name, func(t *testing.T) {
			d := controlplane.Plan(edited(healthyReplicas(3), tc.change))
			check.EqualIn(t, name, tc.lost, d.Reason == controlplanev1.PlanEtcdQuorumLostReason)
			check.EqualIn(t, name, tc.lost, strings.Contains(d.Message, "'clusterctl ichor etcd snapshot "))
		})
	}
}

// cp03 has two false conditions: its bootstrap config waits for a host to be claimed, and its infrastructure finds no
// host. The plan must report the missing host, which is the cause of both.
func TestPlanNamesTheMissingHostInsteadOfTheConfigThatWaitsForIt(t *testing.T) {
	t.Parallel()

	s := edited(healthyReplicas(3), cp03Unprovisioned(clusterv1.MachineBootstrapConfigReadyCondition, "Waiting for a claim"))
	s.Machines[cp03].Conditions = append(s.Machines[cp03].Conditions, metav1.Condition{
		Type: clusterv1.MachineInfrastructureReadyCondition, Status: metav1.ConditionFalse, Reason: infrastructurev1.NoHostAvailableReason, Message: "No host",
	})

	check.Equal(t, "Machine cp03 has no Node yet: its infrastructure machine is not ready: No host", controlplane.Plan(s).Message)
}
