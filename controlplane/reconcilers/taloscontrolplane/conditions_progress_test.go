// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// RollingOut is True while node operations are blocked, failed or running, even if no Machine needs replacing. It is
// not True if the nodes are unknown, or if a gate holds a deletion. Each key is the reason of the operations' plan; an
// empty message means that the condition is not True.
func TestRollingOutCoversNodesThatLackTheirSettings(t *testing.T) {
	for reason, test := range map[string]struct {
		deleting bool
		message  string
	}{
		controlplanev1.OutsideWindowReason:        {message: "the details"},
		controlplanev1.OperationFailedReason:      {message: "the details", deleting: true},
		controlplanev1.PlanOperationRunningReason: {message: "The rollout is in progress"},
		controlplanev1.NodesUnknownReason:         {},
		controlplanev1.GateClosedReason:           {deleting: true},
	} {
		t.Run(reason, func(t *testing.T) {
			g := NewWithT(t)
			seen := &observation{operations: schedule.Summary{Reason: reason, Message: "the details", UpToDate: 2, Total: 3}}
			if test.deleting {
				seen.all = []clusterv1.Machine{{ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: new(metav1.Now())}}}
			}

			condition := withNodeOperations(rollingOutCondition(nil), seen)
			g.Expect(condition.Status == metav1.ConditionTrue).To(Equal(test.message != ""), reason)
			g.Expect(condition.Message).To(ContainSubstring(test.message), reason)
		})
	}
}
