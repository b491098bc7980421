// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"fmt"
	"strings"

	"github.com/siderolabs/gen/xslices"
)

// Type is a Prometheus metric type.
type Type string

// The types that are used.
const (
	Counter   Type = "counter"
	Gauge     Type = "gauge"
	Histogram Type = "histogram"
)

// Metric describes one metric.
type Metric struct {
	Name   string
	Type   Type
	Labels []Label
	Help   string
}

// Label describes a label and what its values are.
type Label struct{ Name, Meaning string }

// Labels that identify a cluster.
var (
	namespaceLabel = Label{"namespace", "of the Cluster"}
	clusterLabel   = Label{"cluster", "name of the Cluster"}
)

var (
	renders = Metric{
		Name: "ichor_bootstrap_renders_total", Type: Counter,
		Labels: []Label{
			{"result", "`Success` or `Failure`"},
			{"reason", "`Rendered`, the condition reason of the failure, or `Error` for a failure that is retried"},
		},
		Help: "Attempts to render a machine config.",
	}
	renderDuration = Metric{
		Name: "ichor_bootstrap_render_duration_seconds", Type: Histogram,
		Help: "Time to render and validate one machine config, excluding reading its inputs.",
	}
	dataSecrets = Metric{
		Name: "ichor_bootstrap_data_secrets_written_total", Type: Counter,
		Labels: []Label{{"action", "`Created`, `Recreated` after a deletion, `Regenerated` for a MachinePool, `Claimed` after a move or restore"}},
		Help:   "Writes of bootstrap data Secrets.",
	}
	bundlesCreated = Metric{
		Name: "ichor_bootstrap_secrets_bundles_created_total", Type: Counter,
		Help: "Secrets bundles created. Each cluster gets exactly one.",
	}
	conditions = Metric{
		Name: "ichor_bootstrap_object_conditions", Type: Gauge,
		Labels: []Label{
			{"kind", "`TalosConfig`, `TalosClusterConfig` or `TalosConfigPatch`"},
			{"condition", "type of the condition"},
			{"status", "`True`, `False` or `Unknown`"},
			{"reason", "reason of the condition; `NotYetReported` for objects without a Ready condition"},
		},
		Help: "Number of objects by condition.",
	}
	bundleState = Metric{
		Name: "ichor_bootstrap_secrets_bundle_state", Type: Gauge,
		Labels: []Label{
			namespaceLabel, clusterLabel,
			{"state", "`Available`, `Awaited` (before the first render), `Missing` (machines already use the secrets), `Invalid` or `Mismatch`"},
		},
		Help: "1 for the current state of the secrets bundle and derived Secrets of each cluster that has TalosConfigs.",
	}
	certificateExpiry = Metric{
		Name: "ichor_bootstrap_certificate_expiry_timestamp_seconds", Type: Gauge,
		Labels: []Label{
			namespaceLabel, clusterLabel,
			{"certificate", "`talosconfig`, `talos-ca`, `kubernetes-ca`, `etcd-ca` or `aggregator-ca`"},
		},
		Help: "Certificate expiry as a Unix timestamp.",
	}
)

// Table returns every metric of the bootstrap provider, in the order of the documentation.
func Table() []Metric {
	return []Metric{renders, renderDuration, dataSecrets, bundlesCreated, conditions, bundleState, certificateExpiry}
}

// Markdown returns the table for the documentation.
func Markdown() string {
	var text strings.Builder

	text.WriteString("| metric | type | labels | meaning |\n|---|---|---|---|\n")

	for _, metric := range Table() {
		labels := xslices.Map(metric.Labels, func(label Label) string { return fmt.Sprintf("`%s`: %s", label.Name, label.Meaning) })

		fmt.Fprintf(&text, "| `%s` | %s | %s | %s |\n", metric.Name, metric.Type, strings.Join(labels, "<br>"), metric.Help)
	}

	return text.String()
}

func (m Metric) labelNames() []string {
	return xslices.Map(m.Labels, func(label Label) string { return label.Name })
}
