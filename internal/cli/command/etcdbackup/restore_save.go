// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// saveCurrent stores the data that the restore is about to discard, beside the snapshot that replaces it.
func (r *restoration) saveCurrent(ctx context.Context) error {
	if r.SkipSnapshot {
		return nil
	}

	name, err := r.storeCurrent(ctx)
	_, localFileError := errors.AsType[*fs.PathError](err)

	switch {
	case err == nil:
		r.etcd.report("Saved the members' current data as %s, beside the snapshot to restore", name)
	case errors.Is(err, talos.ErrNoHealthyMember) && !localFileError && ctx.Err() == nil:
		r.etcd.report("No member's data can be read, so none is saved")
	default:
		return fmt.Errorf("no Machine was deleted, because the members' current data could not be saved; to discard it, add --skip-snapshot: %w", err)
	}

	return nil
}

// storeCurrent takes a snapshot of the running etcd, stores it beside the one to restore, and returns its name.
func (r *restoration) storeCurrent(ctx context.Context) (string, error) {
	info, err := r.etcd.newSnapshotInfo(ctx)
	if err != nil {
		return "", err
	}

	info.Discarded = true

	scratch, err := os.MkdirTemp("", "ichor-snapshot-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(scratch) //nolint:errcheck // The result does not depend on it.

	quiet := *r.etcd
	path := filepath.Join(scratch, "current")
	quiet.Out = io.Discard

	if err := quiet.Snapshot(ctx, path); err != nil {
		return "", err
	}

	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close() //nolint:errcheck // It is only read.

	return info.Name(), r.source.store.Put(ctx, info.Name(), file)
}

// claimSecrets makes the Cluster the owner of the Secrets that a deleted Cluster of the same name left behind.
func (r *restoration) claimSecrets(ctx context.Context) error {
	for _, name := range secrets.LastingNames(r.etcd.Cluster.Name) {
		secret := &corev1.Secret{}
		if err := r.etcd.Client.Get(ctx, client.ObjectKey{Namespace: r.etcd.Cluster.Namespace, Name: name}, secret); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("read Secret %s: %w", name, err)
		}

		if !secrets.Outlives(secret) || secrets.OwnedBy(secret, r.etcd.Cluster) {
			continue
		}

		claimed := secret.DeepCopy()

		if secrets.IsKept(secret) {
			secrets.Keep(claimed, r.etcd.Cluster)
		} else {
			claimed.OwnerReferences = append(claimed.OwnerReferences,
				metav1.OwnerReference{APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: r.etcd.Cluster.Name, UID: r.etcd.Cluster.UID})
		}

		if err := r.etcd.Client.Patch(ctx, claimed, client.MergeFrom(secret)); err != nil {
			return fmt.Errorf("give Secret %s to Cluster %s: %w", name, r.etcd.Cluster.Name, secrets.RedactAPIError(err))
		}
	}

	return nil
}
