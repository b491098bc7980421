// SPDX-License-Identifier: Apache-2.0

package history

import (
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// About returns the entry with the names of a Machine, its Node and its host.
func About(machine *clusterv1.Machine, entry controlplanev1.HistoryEntry) controlplanev1.HistoryEntry {
	entry.Machine = machine.Name
	entry.NodeName = machine.Status.NodeRef.Name
	entry.HostName = machine.Labels[infrastructurev1.HostLabel]

	return entry
}

// HeldBy returns the entries of the last operations that a Machine holds in its state.
func HeldBy(machine *clusterv1.Machine, state *nodeops.State) (entries []controlplanev1.HistoryEntry) {
	for i := range state.History.Entries {
		entry := About(machine, state.History.Entries[i])
		entry.ID = machine.Name + "/" + entry.ID

		if entry.Kind != "" && !entry.StartTime.IsZero() { // the API server would reject the page of a damaged one
			entries = append(entries, clipped(entry))
		}
	}

	return entries
}

// Timeline returns the entries of the pages, oldest first. It adds those that only the Machines hold, as they do if the
// manager has stopped right after an operation.
func Timeline(pages []controlplanev1.TalosHistory, machines ...*clusterv1.Machine) []controlplanev1.HistoryEntry {
	var entries, held []controlplanev1.HistoryEntry

	pages = oldestFirst(pages)
	for i := range pages {
		entries = append(entries, pages[i].Spec.Entries...)
	}

	for _, machine := range machines {
		state, _ := nodeops.StateOf(machine) // The plan reports a damaged state.
		held = append(held, HeldBy(machine, &state)...)
	}

	entries = append(entries, unrecorded(pages, held)...)
	slices.SortStableFunc(entries, func(a, b controlplanev1.HistoryEntry) int { return a.StartTime.Compare(b.StartTime.Time) })

	return entries
}

// clipped shortens the entry's strings to the limits of the CRD, which count characters and so allow as many bytes.
func clipped(entry controlplanev1.HistoryEntry) controlplanev1.HistoryEntry {
	for limit, fields := range map[int][]*string{
		32:   {&entry.Kind, &entry.Result},
		253:  {&entry.Machine, &entry.NodeName, &entry.HostName},
		512:  {&entry.ID, &entry.RequestedBy},
		1024: {&entry.Description, &entry.Cause, &entry.BlockedBy, &entry.Message},
	} {
		for _, field := range fields {
			*field = prose.ShortenTo(*field, limit)
		}
	}

	entry.StartTime = entry.StartTime.Rfc3339Copy() // as stored, so that entries of the same second keep their order
	entry.DownSeconds = max(entry.DownSeconds, 0)

	return entry
}
