// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"

	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// fleetText returns a table with a row for each Cluster, and then each distinct message with the Clusters that have it.
func fleetText(fleet *analysis.Fleet, width int, forTarget func(string) string) string {
	if len(fleet.Clusters) == 0 {
		return "No Cluster has a TalosControlPlane\n"
	}

	messages := groupedMessages{names: map[string][]string{}}
	table := [][]string{{"NAMESPACE", "CLUSTER", "STATE", "REASON", "UP-TO-DATE", "TALOS", "KUBERNETES"}}

	for _, row := range fleet.Clusters {
		table = append(table, []string{
			row.Namespace, row.Cluster, string(row.State), row.Reason, fmt.Sprintf("%d/%d", row.UpToDate, row.Total), row.TalosVersion, row.KubernetesVersion,
		})

		name := row.Namespace + "/" + row.Cluster
		messages.add(row.Message, name)

		for _, warning := range row.Warnings {
			messages.add("Warning: "+warning, name)
		}
	}

	return prose.JoinNonEmpty("\n", fitted(table, width, "KUBERNETES", "TALOS"), wrapped(messages.lines(), width, forTarget)) + "\n"
}
