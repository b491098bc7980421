// SPDX-License-Identifier: Apache-2.0

package taloshost

import (
	"github.com/prometheus/client_golang/prometheus"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

var (
	readyGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_host_ready",
		Help: "1 if a TalosHost can be claimed or runs as the node of its Machine, otherwise 0.",
	}, []string{"namespace", "host"})

	callsCounter = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "ichor_host_calls_total",
		Help: "Calls that change a host, by result.",
	}, []string{"call", "result"})
)

func init() { ctrlmetrics.Registry.MustRegister(readyGauge, callsCounter) }

func recordReadiness(host *infrastructurev1.TalosHost, ready bool) {
	value := 0.0
	if ready {
		value = 1
	}

	readyGauge.WithLabelValues(host.Namespace, host.Name).Set(value)
}
