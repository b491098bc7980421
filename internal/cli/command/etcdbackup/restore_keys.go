// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// checkDecryptable fails if the snapshot has a Secret whose key the bundle lacks, as one from before a rotation does.
func (r *restoration) checkDecryptable(ctx context.Context, bundle *secrets.Bundle, rotation secrets.Rotation) error {
	config, err := talos.ClusterConfig(ctx, r.etcd.Client, r.etcd.Cluster)
	if err != nil || (config != nil && config.Spec.KeyDocumentsSecretRef != nil) { // those have further keys
		return err
	}

	keys := slices.Concat([]secrets.Value{secrets.EncryptionKey.In(bundle)}, rotation.DecryptionKeys(), rotation.FormerEncryptionKeys)

	unreadable, err := snapshot.UndecryptableSecret(r.file.Name(), keys)
	if unreadable != "" {
		return fmt.Errorf("the secrets bundle of Cluster %s lacks the key of Secret %s in %s: restore the whole Secret %s from a backup "+
			"that is at least as new as the snapshot", r.etcd.Cluster.Name, unreadable, r.source.name, secrets.BundleName(r.etcd.Cluster.Name))
	}

	return err
}

// revokeLeftovers removes what a snapshot from before a rotation has made valid again.
func (r *restoration) revokeLeftovers(ctx context.Context) error {
	_, rotation, err := analysis.ReadBundle(ctx, r.etcd.Client, r.etcd.Cluster)
	if err != nil || len(rotation.Replaced) == 0 {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, nodesTimeout)
	defer cancel()

	server, err := workload.NewAPIServer(ctx, r.etcd.Client, client.ObjectKeyFromObject(r.etcd.Cluster), "")
	if err != nil {
		return err
	}

	return server.RevokeLeftovers(ctx, rotation.FormerBootstrapTokens)
}
