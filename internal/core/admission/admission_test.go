// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/admission"
)

type request = admission.Request

var closed = admission.Blocked("Closed", "it is closed")

func TestWindowsGatesSnapshotsAndRemovedAPIsHoldOnlyPlannedWork(t *testing.T) {
	for name, test := range map[string]struct {
		request  request
		holdsAll bool
	}{
		"window":       {request: request{Window: closed}},
		"gates":        {request: request{Gates: closed}},
		"snapshot":     {request: request{Snapshot: closed}},
		"removed APIs": {request: request{RemovedAPIs: closed}},
		"permission":   {request: request{Permission: closed}, holdsAll: true},
		"order":        {request: request{Order: closed}, holdsAll: true},
		"capacity":     {request: request{Capacity: closed}, holdsAll: true},
		"safety":       {request: request{Safety: func() admission.Blocker { return closed }}, holdsAll: true},
	} {
		t.Run(name, func(t *testing.T) {
			if test.request.Safety == nil {
				test.request.Safety = admission.CheckedNext
			}

			for _, purpose := range []admission.Purpose{admission.Planned, admission.Repair, admission.WayBack} {
				test.request.Purpose = purpose
				blocks := new(admission.Cluster).Admit(&test.request).Blocks()

				NewWithT(t).Expect(blocks).To(Equal(test.holdsAll || purpose == admission.Planned), "purpose %d", purpose)
			}
		})
	}
}

func TestRequestWithoutASafetyCheckIsNotAdmitted(t *testing.T) {
	NewWithT(t).Expect(new(admission.Cluster).Admit(&request{Purpose: admission.Repair}).Message).To(ContainSubstring("has not checked"))
}

func TestRequestAwaitsTheDisruptionsThatCountAgainstIt(t *testing.T) {
	type running = []admission.Disruption

	controlPlane := func(state admission.State) running { return running{{Machine: "a", ControlPlane: true, State: state}} }
	withData := running{{Machine: "a", HasData: true}, {Machine: "b"}, {Machine: "c", HasData: true}}

	for name, test := range map[string]struct {
		running running
		request request
		awaits  string
	}{
		"one control-plane node at a time": {running: controlPlane(admission.Active), request: request{ControlPlane: true}, awaits: "a"},
		"also for an urgent repair":        {running: controlPlane(admission.Active), request: request{ControlPlane: true, Purpose: admission.Repair, Urgent: true}, awaits: "a"},
		"a worker does not wait for it":    {running: controlPlane(admission.Active)},
		"nor does a dead member":           {running: controlPlane(admission.Active), request: request{ControlPlane: true, TakesNothing: true}},
		"nor the Machine itself":           {running: controlPlane(admission.Active), request: request{Machine: "a", ControlPlane: true}},
		"a wait holds a repair":            {running: controlPlane(admission.Waiting), request: request{ControlPlane: true, Purpose: admission.Repair}, awaits: "a"},
		"but no urgent one":                {running: controlPlane(admission.Waiting), request: request{ControlPlane: true, Purpose: admission.Repair, Urgent: true}},
		"held data holds planned work":     {running: controlPlane(admission.HeldForData), request: request{ControlPlane: true}, awaits: "a"},
		"but no repair":                    {running: controlPlane(admission.HeldForData), request: request{ControlPlane: true, Purpose: admission.Repair}},
		"alone":                            {running: withData, request: request{Alone: true}, awaits: "a"},
		"at the storage limit":             {running: withData, request: request{StorageLimit: 2}, awaits: "c"},
		"below the storage limit":          {running: withData, request: request{StorageLimit: 3}},
	} {
		t.Run(name, func(t *testing.T) {
			var cluster admission.Cluster
			for _, disruption := range test.running {
				cluster.Add(disruption)
			}

			test.request.Safety = admission.CheckedNext
			decision := cluster.Admit(&test.request)

			g := NewWithT(t)
			g.Expect(decision.Awaits).To(Equal(test.awaits))
			g.Expect(decision.Blocks()).To(Equal(test.awaits != ""))
		})
	}
}

// The check was created at minute 0, and has allowed remediations since the minute allowedAt.
func TestNodesThatWentDownInAnOutageGetTimeToReturn(t *testing.T) {
	start := time.Date(2027, 1, 2, 3, 0, 0, 0, time.UTC)
	minute := func(n int) metav1.Time { return metav1.NewTime(start.Add(time.Duration(n) * time.Minute)) }

	for name, test := range map[string]struct {
		downAt, allowedAt, now int
		overLimit, otherPool   bool
		want                   string
	}{
		"the first node is back":         {downAt: 10, allowedAt: 40, now: 41, want: "nodes are returning from an outage, and this one has until 2027-01-02T03:50:00Z to do so"},
		"the grace period is over":       {downAt: 10, allowedAt: 40, now: 50},
		"it failed after the outage":     {downAt: 41, allowedAt: 40, now: 42},
		"the check is new, or was moved": {downAt: -5, allowedAt: 0, now: 1},
		"the outage is another pool's":   {downAt: 10, allowedAt: 40, now: 41, otherPool: true},
		"the check's status lags":        {downAt: 10, allowedAt: 11, now: 40, overLimit: true, want: "more Machines are unhealthy than MachineHealthCheck all allows"},
	} {
		t.Run(name, func(t *testing.T) {
			machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "w1"}}
			machine.Status.NodeRef.Name = "w1"
			machine.Status.Conditions = []metav1.Condition{{Type: clusterv1.MachineNodeReadyCondition, Status: metav1.ConditionUnknown, LastTransitionTime: minute(test.downAt)}}

			check := clusterv1.MachineHealthCheck{ObjectMeta: metav1.ObjectMeta{Name: "all", CreationTimestamp: minute(0)}}
			check.Status.Conditions = []metav1.Condition{{
				Type: clusterv1.MachineHealthCheckRemediationAllowedCondition, Status: metav1.ConditionTrue, LastTransitionTime: minute(test.allowedAt),
			}}

			if test.overLimit {
				check.Status.Conditions[0].Status = metav1.ConditionFalse
			}

			if !test.otherPool {
				check.Status.Targets = []string{"w1"}
			}

			NewWithT(t).Expect(admission.AfterOutage([]clusterv1.MachineHealthCheck{check}, machine, minute(test.now).Time).Message).To(Equal(test.want))
		})
	}
}

func TestNodeThatHasJustReturnedIsNotRemediated(t *testing.T) {
	returned := time.Date(2027, 1, 2, 3, 0, 0, 0, time.UTC)

	for name, test := range map[string]struct {
		failedAt, now time.Duration
		blocks        bool
	}{
		"the check is stale":                    {failedAt: -time.Hour, now: time.Second, blocks: true},
		"the check goes on failing":             {failedAt: -time.Hour, now: time.Minute},
		"the check has failed after its return": {failedAt: time.Second, now: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			machine := &clusterv1.Machine{}
			machine.Status.NodeRef.Name = "w1"
			machine.Status.Conditions = []metav1.Condition{
				{Type: clusterv1.MachineNodeReadyCondition, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(returned)},
				{Type: clusterv1.MachineHealthCheckSucceededCondition, Status: metav1.ConditionFalse, LastTransitionTime: metav1.NewTime(returned.Add(test.failedAt))},
			}

			NewWithT(t).Expect(admission.AfterOutage(nil, machine, returned.Add(test.now)).Blocks()).To(Equal(test.blocks))
		})
	}
}
