// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"fmt"
	"io"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Store holds the snapshots of all clusters that have had one namespace and name.
type Store interface {
	// Put stores nothing under the name unless content ends with io.EOF.
	Put(ctx context.Context, name string, content io.Reader) error
	Get(ctx context.Context, name string, to io.Writer) error
	List(ctx context.Context) ([]Object, error)
	Delete(ctx context.Context, name string) error
}

// Object is a file in a Store, with its size in bytes.
type Object struct {
	Name string
	Size int64
}

// OpenStore returns the Store of a Cluster's target. A directory must be inside root.
func OpenStore(ctx context.Context, c client.Reader, spec controlplanev1.EtcdSnapshotSpec, root string, cluster client.ObjectKey) (Store, error) {
	ref := spec.S3.CredentialsSecretRef
	if ref == nil {
		return NewDirectory(root, spec.Directory, cluster)
	}

	secret := &corev1.Secret{}
	if err := c.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: ref.Name}, secret); err != nil {
		return nil, &secrets.ReadError{Object: "Secret " + ref.Name, Err: err}
	}

	return NewBucket(spec.S3, secret, cluster)
}

// Save verifies and stores a snapshot. Only then does it delete the oldest of the same Origin, until keep are left.
// Pinned and other files are neither deleted nor counted. If only a deletion fails, it returns true and the error.
func Save(ctx context.Context, store Store, info Info, content io.Reader, keep int, pinned ...string) (saved bool, err error) {
	name := info.Name()
	if err := store.Put(ctx, name, Verified(content)); err != nil {
		return false, err
	}

	older, err := List(ctx, store)
	if err != nil {
		return true, fmt.Errorf("list old snapshots: %w", err)
	}

	older = slices.DeleteFunc(older, func(other Stored) bool {
		return other.Info.Origin != info.Origin || other.Name == name || slices.Contains(pinned, other.Name)
	})

	for _, old := range older[:max(len(older)+1-keep, 0)] { // The new snapshot counts toward keep.
		if err := store.Delete(ctx, old.Name); err != nil {
			return true, fmt.Errorf("delete old snapshot %s: %w", old.Name, err)
		}
	}

	return true, nil
}
