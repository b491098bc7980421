// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"github.com/prometheus/client_golang/prometheus"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

var evacuationsGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
	Name: "ichor_storage_evacuations",
	Help: "Deleted Machines of a Cluster that wait at a storage hook, by the reason of their StorageEvacuated condition.",
}, []string{"namespace", "cluster", "reason"})

func init() {
	ctrlmetrics.Registry.MustRegister(evacuationsGauge)
}

// recordEvacuations replaces a Cluster's series.
func recordEvacuations(cluster client.ObjectKey, deleted []*clusterv1.Machine) {
	evacuationsGauge.DeletePartialMatch(prometheus.Labels{"namespace": cluster.Namespace, "cluster": cluster.Name})

	for _, machine := range deleted {
		if reason := conditions.GetReason(machine, controlplanev1.MachineStorageEvacuatedCondition); reason != "" {
			evacuationsGauge.WithLabelValues(cluster.Namespace, cluster.Name, reason).Inc()
		}
	}
}
