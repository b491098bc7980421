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
// It notes whether a former key is needed.
func (r *restoration) checkDecryptable(ctx context.Context, bundle *secrets.Bundle, rotation secrets.Rotation) error {
	config, err := talos.ClusterConfig(ctx, r.etcd.Client, r.etcd.Cluster)
	if err != nil || (config != nil && config.Spec.KeyDocumentsSecretRef != nil) { // those have further keys
		return err
	}

	keys := []secrets.Value{secrets.EncryptionKey.In(bundle)}

	older, err := snapshot.UndecryptableSecret(r.file.Name(), keys)
	if older == "" {
		return err
	}

	unreadable, err := snapshot.UndecryptableSecret(r.file.Name(), slices.Concat(keys, rotation.DecryptionKeys(), rotation.FormerEncryptionKeys))
	if unreadable != "" {
		return fmt.Errorf("the secrets bundle of Cluster %s lacks the key of Secret %s in %s: restore the whole Secret %s from a backup "+
			"that is at least as new as the snapshot", r.etcd.Cluster.Name, unreadable, r.source.name, secrets.BundleName(r.etcd.Cluster.Name))
	}

	r.needsFormerKeys = true
	r.etcd.report("The snapshot predates a rotation of the encryption key. New control-plane Machines must boot Talos 1.14 or later, which can read it")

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
