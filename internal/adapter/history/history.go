// SPDX-License-Identifier: Apache-2.0

// Package history stores what has happened to a Cluster's nodes, in pages of the kind TalosHistory. It is not pure.
package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// A Cluster keeps maxPages pages of pageSize entries. A new page beyond that replaces the oldest.
const (
	pageSize = 200
	maxPages = 25
)

// List returns the Timeline of a Cluster's pages and of the given Machines.
func List(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster, machines ...clusterv1.Machine) ([]controlplanev1.HistoryEntry, error) {
	pages, err := readPages(ctx, reader, cluster)
	if err != nil {
		return nil, err
	}

	holders := make([]*clusterv1.Machine, len(machines))
	for i := range machines {
		holders[i] = &machines[i]
	}

	return Timeline(pages, holders...), nil
}

// Append records the entries whose IDs are new, and shortens their strings to fit. If the client's cache is stale, it
// returns a conflict or an already-exists error, and the caller must repeat the call.
func Append(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, entries ...controlplanev1.HistoryEntry) error {
	pages, err := readPages(ctx, c, cluster)
	if err != nil {
		return err
	}

	if len(pages) > 0 {
		pages[len(pages)-1] = *pages[len(pages)-1].DeepCopy() // the only one that is changed
	}

	for entries = unrecorded(pages, xslices.Map(entries, clipped)); len(entries) > 0; {
		if len(pages) == 0 || len(pages[len(pages)-1].Spec.Entries) >= pageSize {
			pages = append(pages, pageAfter(cluster, pages))
		}

		page := &pages[len(pages)-1]
		fitting := min(len(entries), pageSize-len(page.Spec.Entries))
		page.Spec.Entries = append(page.Spec.Entries, entries[:fitting]...)
		entries = entries[fitting:]

		if err := save(ctx, c, page); err != nil {
			return fmt.Errorf("write TalosHistory %s: %w", page.Name, err)
		}
	}

	for i := range len(pages) - maxPages {
		if err := c.Delete(ctx, &pages[i]); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete TalosHistory %s: %w", pages[i].Name, err)
		}
	}

	return nil
}

// readPages returns a Cluster's pages, oldest first. They share their content with the cache.
func readPages(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) ([]controlplanev1.TalosHistory, error) {
	list := &controlplanev1.TalosHistoryList{}
	ofCluster := client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}

	if err := reader.List(ctx, list, client.InNamespace(cluster.Namespace), ofCluster, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list the TalosHistories of Cluster %s: %w", cluster.Name, err)
	}

	return oldestFirst(list.Items), nil
}

func oldestFirst(pages []controlplanev1.TalosHistory) []controlplanev1.TalosHistory {
	return slices.SortedFunc(slices.Values(pages), func(a, b controlplanev1.TalosHistory) int { return cmp.Compare(a.Name, b.Name) })
}

// unrecorded returns the entries that the pages neither have nor have dropped.
func unrecorded(pages []controlplanev1.TalosHistory, entries []controlplanev1.HistoryEntry) (fresh []controlplanev1.HistoryEntry) {
	known := map[string]bool{}
	dropped := horizon(pages)

	for i := range pages {
		for j := range pages[i].Spec.Entries {
			known[pages[i].Spec.Entries[j].ID] = true
		}
	}

	for i := range entries {
		if id := entries[i].ID; !known[id] && !EndOf(&entries[i]).Before(dropped) {
			known[id] = true
			fresh = append(fresh, entries[i])
		}
	}

	return fresh
}

// horizon returns the time before which entries may have been dropped, or the zero time. That is the median of the
// oldest page, which an entry that was recorded late or by a wrong clock does not move.
func horizon(pages []controlplanev1.TalosHistory) time.Time {
	if len(pages) < maxPages || len(pages[0].Spec.Entries) == 0 {
		return time.Time{}
	}

	ends := xslices.Map(pages[0].Spec.Entries, func(entry controlplanev1.HistoryEntry) time.Time { return EndOf(&entry) })
	slices.SortFunc(ends, time.Time.Compare)

	return ends[len(ends)/2]
}

// EndOf returns when an entry has ended. One without a duration ends when it starts.
func EndOf(entry *controlplanev1.HistoryEntry) time.Time {
	return cmp.Or(entry.EndTime, entry.StartTime).Time
}

// pageAfter returns an empty page whose name sorts after those of pages.
func pageAfter(cluster *clusterv1.Cluster, pages []controlplanev1.TalosHistory) controlplanev1.TalosHistory {
	var last int

	if len(pages) > 0 {
		_, _ = fmt.Sscanf(pages[len(pages)-1].Name, cluster.Name+"-%d", &last) // Only this function names pages.
	}

	return controlplanev1.TalosHistory{ObjectMeta: metav1.ObjectMeta{
		Namespace: cluster.Namespace, Name: fmt.Sprintf("%s-%06d", cluster.Name, last+1),
		Labels: map[string]string{clusterv1.ClusterNameLabel: cluster.Name},
		OwnerReferences: []metav1.OwnerReference{{
			APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: cluster.Name, UID: cluster.UID,
		}},
	}}
}

func save(ctx context.Context, writer client.Writer, page *controlplanev1.TalosHistory) error {
	if page.ResourceVersion == "" {
		return writer.Create(ctx, page)
	}

	return writer.Update(ctx, page)
}
