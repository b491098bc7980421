// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"strings"
	"testing"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
)

var needsAPIServerProbe = controlplane.NeedsEndpointProbe

// If the cluster's API server responds, or once did, before this management cluster has started anything, no first
// machine is created and etcd is not bootstrapped. Each case first checks that the planner would otherwise act, and
// that it therefore requests a probe of the API server.
//
// contract: etcd is never bootstrapped while another control plane of the cluster is running.
func TestControlPlaneRunningElsewhereBlocksBootstrap(t *testing.T) {
	t.Parallel()

	const accept = "ichor accept served-elsewhere-"

	cases := map[string]struct {
		machines  int32
		change    edit
		otherwise string // the action if no API server responds
		override  string // the command or the annotation that the message names
	}{
		"no machine":              {machines: 0, change: unchanged, otherwise: "CreateMachine", override: accept},
		"an empty machine":        {machines: 1, change: unchanged, otherwise: "RecordBootstrap", override: accept},
		"a record, and no call":   {machines: 1, change: bootstrapPendingOnCP01, otherwise: "Bootstrap", override: accept},
		"a call without effect":   {machines: 2, change: with(bootstrapPendingOnCP01, bootstrapCalledOnCP01(time.Hour)), otherwise: "Bootstrap", override: accept},
		"deleted and unreachable": {machines: 1, change: with(unreachable(cp01), deletingAtEtcdHook(cp01)), otherwise: "ReleaseHook", override: controlplanev1.PreTerminateHookAnnotation},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := edited(healthyReplicas(tc.machines), withoutEtcdDataOrRecord, tc.change)

			if d := controlplane.Plan(s); controlplane.Name(d.Action) != tc.otherwise || !needsAPIServerProbe(s) {
				t.Fatalf("without a response: %s, want %s: %s; probe: %t", controlplane.Name(d.Action), tc.otherwise, d.Message, needsAPIServerProbe(s))
			}

			s.ControlPlane.Serving = true

			if d := controlplane.Plan(s); d.Action != (controlplane.RecordServing{}) || d.Reason != controlplanev1.PlanServedElsewhereReason {
				t.Errorf("the API server responds: %s %s: %s", controlplane.Name(d.Action), d.Reason, d.Message)
			}

			s.ControlPlane.Serving = false
			s.ControlPlane.ServedElsewhere = true

			d := controlplane.Plan(s)
			if d.Action != (controlplane.Wait{}) || d.Reason != controlplanev1.PlanServedElsewhereReason || !strings.Contains(d.Message, tc.override) {
				t.Errorf("the API server responded only earlier: %s %s: %s", controlplane.Name(d.Action), d.Reason, d.Message)
			}

			if needsAPIServerProbe(s) {
				t.Error("the API server is probed again although nothing depends on it")
			}
		})
	}
}

// An API server of the cluster responded that this management cluster did not start. The plan still accepts Machines
// with etcd data as restored, and still deletes a Machine without etcd data. It keeps etcd members that match no
// Machine.
func TestBootstrapRecordOfAnotherControlPlaneAllowsRestoreAndDeletion(t *testing.T) {
	t.Parallel()

	releasesHook := decision{controlplane.ReleaseHook{Machine: "cp01"}, controlplanev1.PlanReleasingReason}

	checkDecisions(t, map[string]planCase{
		"its Machines are restored": {start: healthyReplicas(3), change: with(servedElsewhere, uninitializedWithoutRecord), want: recordsBootstrapDone("cp01")},
		"the empty one is deleted":  {start: healthyReplicas(1), change: with(servedElsewhere, withoutEtcdDataOrRecord, deletingAtEtcdHook(cp01)), want: releasesHook},
		"one that never had an address is deleted": {start: edited(healthyReplicas(1), servedElsewhere, uninitializedWithoutRecord), change: func(s *controlplane.Snapshot) {
			s.Machines[cp01] = controlplane.Machine{Name: "cp01", Ours: true, Hook: true, Created: s.Now}
			markDeleting(s, cp01, atHook)
		}, want: releasesHook},
		"the machine chosen for bootstrap is deleted and unreachable": {start: healthyReplicas(1), change: with(servedElsewhere, withoutEtcdDataOrRecord, unreachable(cp01), bootstrapPendingOnCP01, deletingAtEtcdHook(cp01)), want: releasesHook},
		"the only restored machine has data, but its etcd is down": {
			start: edited(healthyReplicas(1), servedElsewhere, uninitializedWithoutRecord, onlyAddressRecorded(cp01), deletingAtEtcdHook(cp01)),
			change: func(s *controlplane.Snapshot) {
				s.Machines[cp01].Etcd = etcd.View{Answered: true, Data: etcd.DataPresent}
			}, want: recordsBootstrapDone("cp01"),
		},
		"the only restored machine is unreachable": {start: healthyReplicas(1), change: with(servedElsewhere, uninitializedWithoutRecord, unreachable(cp01)), want: recordsBootstrapDone("cp01")},
		"the only restored machine is deleted":     {start: healthyReplicas(1), change: with(servedElsewhere, uninitializedWithoutRecord, deletingAtEtcdHook(cp01)), want: recordsBootstrapDone("cp01")},
		"the whole control plane is deleted": {
			start: healthyReplicas(1), change: with(servedElsewhere, uninitializedWithoutRecord, controlPlaneDeleting), want: decision{controlplane.ReleaseHooks{Machines: []string{"cp01"}}, controlplanev1.PlanDeletingReason},
		},
		"a member matches no Machine": {start: edited(healthyReplicas(4), servedElsewhere, wantReplicas(3)), change: func(s *controlplane.Snapshot) {
			s.Machines = s.Machines[:cp04]
			s.Orphans = map[etcd.MemberID]time.Time{cp04Member: s.Now.Add(-time.Hour)}
		}, want: wait(controlplanev1.PlanServedElsewhereReason)},
		"an unreachable machine is deleted, and a member may be its own": {
			start: healthyReplicas(3), change: with(servedElsewhere, cp03UnreachableAndMatchedOnlyByAddress, deletingAtEtcdHook(cp03)), want: wait(controlplanev1.PlanServedElsewhereReason),
		},
		"all are healthy": {start: healthyReplicas(3), change: servedElsewhere, want: decision{controlplane.Rest{}, controlplanev1.PlanUpToDateReason}},
	})
}
