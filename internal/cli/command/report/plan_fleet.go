// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"

	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// fleetText has a row for each Cluster. Below, it states each message once, with its Clusters.
func fleetText(fleet *analysis.Fleet, width int, forTarget func(string) string) string {
	if len(fleet.Clusters) == 0 {
		return "No Cluster has a TalosControlPlane\n"
	}

	var lines []string

	clusters := map[string][]string{}
	add := func(row analysis.FleetRow, message string) {
		if clusters[message] == nil {
			lines = append(lines, message)
		}

		clusters[message] = append(clusters[message], row.Namespace+"/"+row.Cluster)
	}

	table := [][]string{{"NAMESPACE", "CLUSTER", "STATE", "REASON", "UP-TO-DATE", "TALOS", "KUBERNETES"}}

	for _, row := range fleet.Clusters {
		table = append(table, []string{
			row.Namespace, row.Cluster, string(row.State), row.Reason, fmt.Sprintf("%d/%d", row.UpToDate, row.Total), row.TalosVersion, row.KubernetesVersion,
		})

		add(row, row.Message)

		for _, warning := range row.Warnings {
			add(row, "Warning: "+warning)
		}
	}

	for i, message := range lines {
		lines[i] = prose.Names(clusters[message]) + ": " + message
	}

	return prose.JoinNonEmpty("\n", fitted(table, width, "KUBERNETES", "TALOS"), wrapped(lines, width, forTarget)) + "\n"
}
