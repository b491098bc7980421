// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/prometheus/client_golang/prometheus/testutil"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

func TestGaugeCountsStorageEvacuationsByReason(t *testing.T) {
	g := NewWithT(t)
	cluster := client.ObjectKey{Namespace: "team", Name: "c"}
	notEvacuating := &clusterv1.Machine{}
	stalled := &clusterv1.Machine{Status: clusterv1.MachineStatus{Conditions: []metav1.Condition{
		{Type: controlplanev1.MachineStorageEvacuatedCondition, Reason: controlplanev1.StorageEvacuationStalledReason},
	}}}

	for range 2 { // a repeated reconcile must not count twice
		recordEvacuations(cluster, []*clusterv1.Machine{stalled, stalled, notEvacuating})
	}

	g.Expect(testutil.CollectAndCount(evacuationsGauge)).To(Equal(1), "one series for the one reason")
	g.Expect(testutil.ToFloat64(evacuationsGauge.WithLabelValues("team", "c", "EvacuationStalled"))).To(Equal(2.0))

	recordEvacuations(cluster, nil)
	g.Expect(testutil.CollectAndCount(evacuationsGauge)).To(BeZero(), "without Machines, the series is removed")
}
