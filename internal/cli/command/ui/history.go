// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"cmp"
	"slices"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

const entriesPerPage = 15

type historyView struct {
	Entries []historyRow
	Pager   pager
	Notices []fleet.Notice
}

type historyRow struct {
	Start            time.Time
	Machine          link
	Kind, Took, Down string
	Status           status
	Details          []string
}

var resultTones = map[string]tone{
	nodeops.OutcomeSucceeded: toneOK, nodeops.OutcomeFailed: toneBad, nodeops.OutcomeAborted: toneBad,
	nodeops.OutcomeReverted: toneWarn, nodeops.OutcomePostponed: toneWarn, nodeops.OutcomeUnverified: toneWarn,
}

// newHistoryView returns a page of the Cluster's entries that match, newest first. It is nil for files.
func newHistoryView(r *request, match func(*controlplanev1.HistoryEntry) bool) *historyView {
	if !r.Set.Live {
		return nil
	}

	var matching []*controlplanev1.HistoryEntry

	entries := r.History(r.cluster)
	for i := range entries {
		if match(&entries[i]) {
			matching = append(matching, &entries[i])
		}
	}

	slices.Reverse(matching)

	view := &historyView{Notices: r.Notices(fleet.KindHistory)}
	matching, view.Pager = paginate(r, "history", matching, entriesPerPage)

	for _, entry := range matching {
		row := historyRow{
			Start: entry.StartTime.Time, Machine: link{Text: entry.Machine}, Kind: entry.Kind, Details: history.Details(entry),
			Status: status{cmp.Or(resultTones[entry.Result], toneIdle), cmp.Or(entry.Result, "Recorded")},
		}
		row.Took, row.Down = history.Durations(entry)

		if manifest.Find(r.Machines, r.cluster.Namespace, entry.Machine) != nil {
			row.Machine.URL = machineURL(r.cluster, entry.Machine)
		}

		view.Entries = append(view.Entries, row)
	}

	return view
}
