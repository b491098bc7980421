// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/cli/console"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// HistoryOptions configure the history command.
type HistoryOptions struct {
	genericiooptions.IOStreams

	Connection input.Connection
	Output     console.Format

	// Cluster selects one of several in the namespace.
	Cluster string

	// Node is the name of a Machine, a Node or a host, and Since a duration, a date or a time. Both are optional.
	Node, Since string
}

// clusterHistory is the output of the history command.
type clusterHistory struct {
	Namespace string                        `json:"namespace"`
	Cluster   string                        `json:"cluster"`
	Entries   []controlplanev1.HistoryEntry `json:"entries"`
}

// Run prints the history of a Cluster, or of one of its nodes.
func (o *HistoryOptions) Run(ctx context.Context) error {
	since, err := parseSince(o.Since, time.Now())
	if err != nil {
		return err
	}

	c, namespace, err := o.Connection.Connect()
	if err != nil {
		return err
	}

	return o.print(ctx, c, namespace, since)
}

// parseSince returns the time that a value of --since stands for, or the zero time if it is empty.
func parseSince(value string, now time.Time) (time.Time, error) {
	if value == "" {
		return time.Time{}, nil
	}

	if duration, err := time.ParseDuration(value); err == nil && duration > 0 {
		return now.Add(-duration), nil
	}

	for _, layout := range []string{time.RFC3339, time.DateTime, time.DateOnly} {
		if since, err := time.Parse(layout, value); err == nil {
			return since, nil
		}
	}

	return time.Time{}, fmt.Errorf("--since is %q: must be a duration such as 90m or 168h, a date such as 2027-01-31, or a time such as 2027-01-31T18:00:00Z", value)
}

func (o *HistoryOptions) print(ctx context.Context, c client.Reader, namespace string, since time.Time) error {
	cluster, _, err := input.FindControlPlane(ctx, c, namespace, o.Cluster)
	if err != nil {
		return err
	}

	machines, err := analysis.ListMachines(ctx, c, cluster)
	if err != nil {
		return err
	}

	entries, err := history.List(ctx, c, cluster, machines...)
	if err != nil {
		return err
	}

	selected, err := o.selectMachines(cluster, machines, entries)
	if err != nil {
		return err
	}

	result := clusterHistory{Namespace: cluster.Namespace, Cluster: cluster.Name, Entries: []controlplanev1.HistoryEntry{}}

	for i := range entries {
		if entry := &entries[i]; (o.Node == "" || selected.Has(entry.Machine)) && !history.EndOf(entry).Before(since) {
			result.Entries = append(result.Entries, *entry)
		}
	}

	return o.Output.Write(o.Out, result, historyText(&result, console.Width(o.Out)))
}

// selectMachines returns the present and former Machines that o.Node names. A host or a Node can have had several.
func (o *HistoryOptions) selectMachines(cluster *clusterv1.Cluster, machines []clusterv1.Machine, entries []controlplanev1.HistoryEntry) (sets.Set[string], error) {
	names := slices.Clone(entries)
	for i := range machines {
		names = append(names, history.About(&machines[i], controlplanev1.HistoryEntry{}))
	}

	selected := sets.New[string]()
	known := sets.New[string]()

	for i := range names {
		entry := &names[i]
		known.Insert(cmp.Or(entry.HostName, entry.Machine))

		if slices.Contains([]string{entry.Machine, entry.NodeName, entry.HostName}, o.Node) {
			selected.Insert(entry.Machine)
		}
	}

	if o.Node != "" && len(selected) == 0 {
		advice := prose.WithCause("omit it, or choose another", prose.Names(known.Delete("").UnsortedList()))

		return nil, fmt.Errorf("no Machine, Node or host of Cluster %s has or had the name %q; %s", cluster.Name, o.Node, advice)
	}

	return selected, nil
}

// historyText formats a row for each entry, with the details on the lines below it.
func historyText(h *clusterHistory, width int) string {
	if len(h.Entries) == 0 {
		return fmt.Sprintf("The history of Cluster %s/%s has no matching entry\n", h.Namespace, h.Cluster)
	}

	table := [][]string{{"START (UTC)", "MACHINE", "NODE", "KIND", "RESULT", "TOOK", "DOWN"}}

	for i := range h.Entries {
		entry := &h.Entries[i]
		took, down := history.Durations(entry)
		table = append(table, []string{entry.StartTime.UTC().Format(time.DateTime), entry.Machine, entry.NodeName, entry.Kind, entry.Result, took, down})
	}

	rows := strings.SplitAfter(fitted(table, width, "NODE", "TOOK"), "\n")

	var text strings.Builder

	text.WriteString(rows[0])

	for i := range h.Entries {
		const indent = "  "

		details := wrapped(history.Details(&h.Entries[i]), width-len(indent), func(line string) string { return line })

		text.WriteString(rows[i+1])

		for line := range strings.Lines(details) {
			text.WriteString(indent + line)
		}
	}

	return text.String()
}
