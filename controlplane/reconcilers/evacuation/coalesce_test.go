// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"testing"
	"testing/synctest"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

func TestNewMachinesShareALaterReconcileButADeletionGetsOneAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewWithT(t)
		added := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{clusterv1.ClusterNameLabel: "growing"}}}
		deleted := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{clusterv1.ClusterNameLabel: "shrinking"}}}
		deleted.DeletionTimestamp = new(metav1.Now())

		clusters := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
		defer clusters.ShutDown()

		machineEvents.Create(t.Context(), event.CreateEvent{Object: added}, clusters)
		g.Expect(clusters.Len()).To(BeZero(), "the new Machine's Cluster is not queued yet")

		machineEvents.Update(t.Context(), event.UpdateEvent{ObjectOld: deleted, ObjectNew: deleted}, clusters)
		g.Expect(clusters.Len()).To(Equal(1), "the deleted Machine's Cluster is queued at once")

		<-time.After(2 * coalesce)
		g.Expect(clusters.Len()).To(Equal(2), "both are queued after the coalescing delay")
	})
}
