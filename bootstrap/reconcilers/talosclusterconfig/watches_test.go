// SPDX-License-Identifier: Apache-2.0

package talosclusterconfig

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/bootstrap/internal/reporting"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// A status update requeues a TalosClusterConfig when its status first reports that no Cluster matches, because a
// Cluster may have been created since the reconcile read them. Other status updates cause no requeue.
func TestStatusUpdateRequeuesOnlyWhenItFirstReportsNoMatchingCluster(t *testing.T) {
	with := func(version string, conditions ...metav1.Condition) *bootstrapv1.TalosClusterConfig {
		config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Name: "c", Generation: 1, ResourceVersion: version}}
		config.Status.Conditions = conditions

		return config
	}
	of := func(reason, message string) metav1.Condition {
		return metav1.Condition{Type: bootstrapv1.SecretsBundleAvailableCondition, Status: metav1.ConditionFalse, Reason: reason, Message: message}
	}

	tests := map[string]struct {
		before, now *bootstrapv1.TalosClusterConfig
		want        bool
	}{
		"the first report":                    {with("1"), with("2", of(bootstrapv1.SecretsBundleNoClusterReason, "which has no Clusters")), true},
		"its Cluster is deleted":              {with("1", of("Another", "")), with("2", of(bootstrapv1.SecretsBundleNoClusterReason, "there is b")), true},
		"another Cluster exists":              {with("1", of(bootstrapv1.SecretsBundleNoClusterReason, "")), with("2", of(bootstrapv1.SecretsBundleNoClusterReason, "there is b")), false},
		"its Cluster is created":              {with("1", of(bootstrapv1.SecretsBundleNoClusterReason, "")), with("2", of("Another", "")), false},
		"the first report, with its Clusters": {with("1"), with("2", of("Another", "")), false},
		"periodic resync":                     {with("1", of("Another", "")), with("1", of("Another", "")), true},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			wakes := predicate.Or(reporting.EditedOrResynced(), changedToNoCluster())
			check.Equal(t, test.want, wakes.Update(event.UpdateEvent{ObjectOld: test.before, ObjectNew: test.now}))
		})
	}
}
