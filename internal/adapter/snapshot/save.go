// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"
)

// nameLayout sorts by time.
const nameLayout = "etcd-20060102T150405Z.snapshot"

// Store holds the snapshots of one cluster.
type Store interface {
	// Put stores nothing under the name unless content ends with io.EOF.
	Put(ctx context.Context, name string, content io.Reader) error
	List(ctx context.Context) ([]string, error)
	Delete(ctx context.Context, name string) error
}

// Name returns the name of a snapshot that is taken at a time.
func Name(taken time.Time) string { return taken.UTC().Format(nameLayout) }

// Save verifies and stores a snapshot. Only then does it delete the oldest ones, until keep are left. The pinned ones and other
// files are neither deleted nor counted. If only the deletion fails, it returns true and the error.
func Save(ctx context.Context, store Store, name string, content io.Reader, keep int, pinned ...string) (saved bool, err error) {
	if err := store.Put(ctx, name, Verified(content)); err != nil {
		return false, err
	}

	names, err := store.List(ctx)
	if err != nil {
		return true, fmt.Errorf("list old snapshots: %w", err)
	}

	names = slices.DeleteFunc(names, func(other string) bool {
		_, err := time.Parse(nameLayout, other)

		return err != nil || other == name || slices.Contains(pinned, other)
	})
	slices.Sort(names)

	for _, old := range names[:max(len(names)+1-keep, 0)] {
		if err := store.Delete(ctx, old); err != nil {
			return true, fmt.Errorf("delete old snapshot %s: %w", old, err)
		}
	}

	return true, nil
}
