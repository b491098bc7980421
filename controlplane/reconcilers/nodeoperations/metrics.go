// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"github.com/prometheus/client_golang/prometheus"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

var (
	nodesGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_nodes",
		Help: "Nodes of a Cluster, by Talos version and by their reason in the plan.",
	}, []string{"namespace", "cluster", "talos_version", "reason"})

	endpointGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_control_plane_endpoint_up",
		Help: "0 while a Cluster's control-plane endpoint is down and no running operation explains that, otherwise 1.",
	}, []string{"namespace", "cluster"})

	operationsCounter = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "ichor_node_operations_total",
		Help: "Node operations that ended, by kind and result.",
	}, []string{"kind", "result"})

	snapshotGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_etcd_snapshot_last_success_timestamp_seconds",
		Help: "Time of a Cluster's last successful etcd snapshot.",
	}, []string{"namespace", "cluster"})

	snapshotDueGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_etcd_snapshot_due_timestamp_seconds",
		Help: "Time at which a Cluster's next scheduled etcd snapshot is or was due.",
	}, []string{"namespace", "cluster"})

	stepDuration = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "ichor_node_operation_step_duration_seconds",
		Help:    "Duration of the steps of node operations.",
		Buckets: prometheus.ExponentialBuckets(1, 4, 8),
	}, []string{"step"})
)

func init() {
	ctrlmetrics.Registry.MustRegister(nodesGauge, endpointGauge, operationsCounter, snapshotGauge, snapshotDueGauge, stepDuration)
}

func recordPlan(cluster client.ObjectKey, plan schedule.Plan) {
	counts := map[[2]string]float64{}
	for _, row := range plan.Nodes {
		counts[[2]string{row.Current.Version, row.Reason}]++
	}

	deleteSeries(cluster, nodesGauge)

	for labels, count := range counts {
		nodesGauge.WithLabelValues(cluster.Namespace, cluster.Name, labels[0], labels[1]).Set(count)
	}
}

func recordEndpoint(cluster client.ObjectKey, up bool) {
	var value float64
	if up {
		value = 1
	}

	endpointGauge.WithLabelValues(cluster.Namespace, cluster.Name).Set(value)
}

// deleteSeries deletes a Cluster's series of some gauges.
func deleteSeries(cluster client.ObjectKey, gauges ...*prometheus.GaugeVec) {
	for _, gauge := range gauges {
		gauge.DeletePartialMatch(prometheus.Labels{"namespace": cluster.Namespace, "cluster": cluster.Name})
	}
}
