// SPDX-License-Identifier: Apache-2.0

package attention_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/onsi/gomega"
	"github.com/prometheus/client_golang/prometheus/testutil"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/attention"
)

// The user has asked for a lock, and a running operation needs nobody, so neither counts.
func TestEveryReasonThatNeedsTheUserIsExported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		named := func(name string) metav1.ObjectMeta {
			return metav1.ObjectMeta{Namespace: "team", Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: "c"}}
		}
		node := func(name, reason, step string, age time.Duration) client.Object {
			return &controlplanev1.TalosNode{ObjectMeta: named(name), Status: controlplanev1.TalosNodeStatus{
				Conditions: []metav1.Condition{{Reason: reason}}, Operation: controlplanev1.NodeOperation{Step: step}, Since: metav1.NewTime(time.Now().Add(-age)),
			}}
		}

		tcp := &controlplanev1.TalosControlPlane{ObjectMeta: named("c")}
		tcp.Status.Plan.Reason = controlplanev1.PlanControlPlaneLostReason
		tcp.Status.Conditions = []metav1.Condition{{Reason: controlplanev1.CARotationBlockedReason}, {Reason: controlplanev1.CARotationBlockedReason}}

		g := NewWithT(t)
		scheme := runtime.NewScheme()
		g.Expect(controlplanev1.AddToScheme(scheme)).To(Succeed())

		collector := &attention.Collector{
			Kinds: map[string]client.ObjectList{"TalosNode": &controlplanev1.TalosNodeList{}, "TalosControlPlane": &controlplanev1.TalosControlPlaneList{}},
			Reader: fake.NewClientBuilder().WithScheme(scheme).WithObjects(tcp,
				node("a", controlplanev1.VolumeLostReason, "", 0), node("b", controlplanev1.VolumeLostReason, "", 0), node("c", controlplanev1.MachineLockedReason, "", 0),
				node("d", controlplanev1.PlanOperationRunningReason, "Drain", time.Hour), node("e", controlplanev1.PlanOperationRunningReason, "Drain", time.Minute),
			).Build(),
		}

		g.Expect(testutil.CollectAndCompare(collector, strings.NewReader(`
# HELP ichor_needs_user Objects with a reason that only a person can clear, and that the user has not asked for.
# TYPE ichor_needs_user gauge
ichor_needs_user{cluster="c",kind="TalosControlPlane",namespace="team",reason="CARotationBlocked"} 1
ichor_needs_user{cluster="c",kind="TalosControlPlane",namespace="team",reason="ControlPlaneLost"} 1
ichor_needs_user{cluster="c",kind="TalosNode",namespace="team",reason="VolumeLost"} 2
# HELP ichor_node_operation_step_age_seconds The longest time for which a node of a Cluster has been in a step that is running.
# TYPE ichor_node_operation_step_age_seconds gauge
ichor_node_operation_step_age_seconds{cluster="c",namespace="team",step="Drain"} 3600
`))).To(Succeed())
	})
}

func TestOnlyNodesThatAreDownAsPlannedAreExportedAsDisrupted(t *testing.T) {
	for name, test := range map[string]struct {
		reason, effect string
		want           int
	}{
		"reboot":              {reason: controlplanev1.PlanOperationRunningReason, effect: "Reboot", want: 1},
		"drain for a repair":  {reason: controlplanev1.PlanOperationRunningReason, effect: "Maintenance", want: 1},
		"maintenance":         {reason: controlplanev1.InMaintenanceReason, effect: "Maintenance", want: 1},
		"shutdown":            {reason: controlplanev1.ShutDownReason, want: 1},
		"change of a setting": {reason: controlplanev1.PlanOperationRunningReason, effect: "Network"},
		"queued reboot":       {reason: controlplanev1.OperationQueuedReason, effect: "Reboot"},
		"stuck reboot":        {reason: controlplanev1.OperationStuckReason, effect: "Reboot"},
		"paused reboot":       {reason: controlplanev1.PlanPausedReason, effect: "Reboot"},
		"overdue maintenance": {reason: controlplanev1.MaintenanceOverdueReason, effect: "Maintenance"},
		"overdue start":       {reason: controlplanev1.StartOverdueReason},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			scheme := runtime.NewScheme()
			g.Expect(controlplanev1.AddToScheme(scheme)).To(Succeed())

			node := &controlplanev1.TalosNode{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "w1"}, Status: controlplanev1.TalosNodeStatus{
				NodeName: "node-1", Operation: controlplanev1.NodeOperation{Effect: test.effect},
				Conditions: []metav1.Condition{{Type: controlplanev1.TalosNodeUpToDateCondition, Reason: test.reason}},
			}}
			collector := &attention.Collector{
				Kinds:  map[string]client.ObjectList{"TalosNode": &controlplanev1.TalosNodeList{}},
				Reader: fake.NewClientBuilder().WithScheme(scheme).WithObjects(node).Build(),
			}

			g.Expect(testutil.CollectAndCount(collector, "ichor_node_disrupted")).To(Equal(test.want))
		})
	}
}
