// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// spreadEtcdCA gives the etcd CA of the last restore to whichever of the bundle Secret and <cluster>-etcd was put back
// from an older copy. It returns the bundle Secret as it is stored afterward.
func (k *Keeper) spreadEtcdCA(ctx context.Context, cluster *clusterv1.Cluster, bundleSecret *corev1.Secret) (*corev1.Secret, error) {
	const action = "store the etcd CA of the last restore"

	bundle, err := k.Read(bundleSecret)
	if err != nil {
		return nil, err
	}

	derived, err := k.find(ctx, keyOf(cluster, secrets.EtcdCAName(cluster.Name)))
	if derived == nil || err != nil {
		return bundleSecret, err
	}

	switch ca := secrets.EtcdCAIn(derived); {
	case secrets.SupersedesEtcdCA(bundle, ca, bundle.Certs.Etcd):
		next, err := secrets.StoreEtcdCA(bundleSecret, bundle, ca)
		if err != nil {
			return nil, err
		}

		return next, k.replace(ctx, bundleSecret, next, action)
	case secrets.SupersedesEtcdCA(bundle, bundle.Certs.Etcd, ca) && !ptr.Deref(derived.Immutable, false):
		return bundleSecret, k.replace(ctx, derived, secrets.ReplaceCA(derived, bundle.Certs.Etcd), action)
	default:
		return bundleSecret, nil
	}
}
