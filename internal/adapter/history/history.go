// SPDX-License-Identifier: Apache-2.0

// Package history stores what has happened to a Cluster's nodes, in pages of the kind TalosHistory. It is not pure.
package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"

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

// List returns the entries of a Cluster, oldest first.
func List(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) ([]controlplanev1.HistoryEntry, error) {
	pages, err := readPages(ctx, reader, cluster)

	var entries []controlplanev1.HistoryEntry
	for i := range pages {
		entries = append(entries, pages[i].Spec.Entries...)
	}

	slices.SortStableFunc(entries, func(a, b controlplanev1.HistoryEntry) int { return a.StartTime.Compare(b.StartTime.Time) })

	return entries, err
}

// Append records the entries whose IDs are new. If the client's cache is stale, it returns a conflict or an
// already-exists error, and the caller must repeat the call.
func Append(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, entries ...controlplanev1.HistoryEntry) error {
	pages, err := readPages(ctx, c, cluster)
	if err != nil {
		return err
	}

	for entries = unrecorded(pages, entries); len(entries) > 0; {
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

// readPages returns a Cluster's pages, oldest first.
func readPages(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) ([]controlplanev1.TalosHistory, error) {
	list := &controlplanev1.TalosHistoryList{}
	if err := reader.List(ctx, list, client.InNamespace(cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}); err != nil {
		return nil, fmt.Errorf("list the TalosHistories of Cluster %s: %w", cluster.Name, err)
	}

	slices.SortFunc(list.Items, func(a, b controlplanev1.TalosHistory) int { return cmp.Compare(a.Name, b.Name) })

	return list.Items, nil
}

func unrecorded(pages []controlplanev1.TalosHistory, entries []controlplanev1.HistoryEntry) (fresh []controlplanev1.HistoryEntry) {
	known := map[string]bool{}

	for i := range pages {
		for j := range pages[i].Spec.Entries {
			known[pages[i].Spec.Entries[j].ID] = true
		}
	}

	for i := range entries {
		if id := entries[i].ID; !known[id] {
			known[id] = true
			fresh = append(fresh, entries[i])
		}
	}

	return fresh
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
