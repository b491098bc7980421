// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"github.com/prometheus/client_golang/prometheus"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
)

// Values of the label result.
const (
	resultSuccess = "Success"
	resultFailure = "Failure"
)

// Values of the action label for the other phases of a reconcile. Only failures are counted.
const (
	// actionObserve is reading the current state.
	actionObserve = "Observe"

	// actionSettle is routine maintenance.
	actionSettle = "Settle"

	// actionReport is writing conditions and status.
	actionReport = "Report"
)

var actionsCounter = prometheus.NewCounterVec(prometheus.CounterOpts{
	Name: "ichor_controlplane_actions_total",
	Help: "Control-plane actions by type and result.",
}, []string{"action", "result"})

func init() { ctrlmetrics.Registry.MustRegister(actionsCounter) }

// countAction records the result of an action in the metrics.
func countAction(action string, fault error) {
	result := resultSuccess
	if fault != nil {
		result = resultFailure
	}

	actionsCounter.WithLabelValues(action, result).Inc()
}
