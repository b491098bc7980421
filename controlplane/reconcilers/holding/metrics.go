// SPDX-License-Identifier: Apache-2.0

package holding

import (
	"github.com/prometheus/client_golang/prometheus"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/maesh-dev/ichor/internal/core/holder"
)

var heldElsewhereGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
	Name: "ichor_cluster_held_elsewhere",
	Help: "1 while a Cluster is paused because another manager holds it, otherwise 0.",
}, []string{"namespace", "cluster"})

func init() { ctrlmetrics.Registry.MustRegister(heldElsewhereGauge) }

// recordPause sets the metric that shows whether Ichor has paused the Cluster, or deletes it if cluster is nil.
func recordPause(key client.ObjectKey, cluster *clusterv1.Cluster) {
	switch {
	case cluster == nil:
		heldElsewhereGauge.DeleteLabelValues(key.Namespace, key.Name)
	case holder.PausedByIchor(cluster):
		heldElsewhereGauge.WithLabelValues(key.Namespace, key.Name).Set(1)
	default:
		heldElsewhereGauge.WithLabelValues(key.Namespace, key.Name).Set(0)
	}
}
