// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"
	"slices"
	"strconv"
	"time"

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

	addStages(table, fleet.Clusters, time.Now())

	return prose.JoinNonEmpty("\n", fitted(table, width, "KUBERNETES", "TALOS"), wrapped(messages.lines(), width, forTarget)) + "\n"
}

// addStages adds the columns with each Cluster's stage and the rest of its wait, if any Cluster has an earlier stage.
func addStages(table [][]string, rows []analysis.FleetRow, now time.Time) {
	if !slices.ContainsFunc(rows, func(row analysis.FleetRow) bool { return row.Stage.Number > 0 }) {
		return
	}

	table[0] = append(table[0], "STAGE", "LEFT")

	for i := range rows {
		stage := rows[i].Stage
		table[i+1] = append(table[i+1], strconv.Itoa(int(max(stage.Number, 1))), stage.Left(now))
	}
}
