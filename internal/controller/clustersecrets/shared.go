// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// rejectSharedBundle rejects a bundle that another Cluster in the namespace uses. Clusters with the same secrets share
// administrators, and their nodes discover each other. It compares Talos cluster IDs, which are unique per generated
// bundle. The error asks for a retry, because no watch reports the other Cluster's deletion.
//
// readUncached is used only for bundles that the cache lacks. Cached ones can number hundreds, and keep their IDs.
// Two processes copying the same bundle at once would miss each other; leader election prevents that.
func (k *Keeper) rejectSharedBundle(ctx context.Context, readUncached reader, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig,
	bundle *secrets.Bundle,
) error {
	clusters := &clusterv1.ClusterList{}
	if err := k.client.List(ctx, clusters, client.InNamespace(cluster.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("list Clusters: %w", err)
	}

	var sharing []string

	for i := range clusters.Items {
		other := &clusters.Items[i]
		if other.Name == cluster.Name {
			continue
		}

		key := keyOf(other, secrets.BundleName(other.Name))

		secret, err := k.cached(ctx, key)
		if secret == nil && err == nil {
			secret, err = readUncached(ctx, key)
		}

		if err != nil {
			return err
		}

		if secret != nil && holdsBundle(secret, bundle, k.clock) {
			sharing = append(sharing, other.Name)
		}
	}

	if len(sharing) == 0 {
		return nil
	}

	return &FaultError{Reason: bootstrapv1.SecretsBundleMismatchReason, Again: true, Err: fmt.Errorf(
		"TalosClusterConfig %s: spec.secretsRef: secret %s: holds the bundle of Cluster %s, whose administrators would gain access to this "+
			"Cluster: give each Cluster its own bundle", config.Name, userBundleName(config), slices.Min(sharing))}
}

// holdsBundle reports whether the Secret holds a bundle with the same cluster ID. It bypasses the bundle cache to avoid
// evicting bundles in use, and ignores an unreadable bundle, which its own Cluster reports.
func holdsBundle(secret *corev1.Secret, bundle *secrets.Bundle, clock secrets.Clock) bool {
	theirs, err := secrets.Decode(secret.Data[secrets.BundleKey], clock)

	return err == nil && theirs.Cluster != nil && theirs.Cluster.ID == bundle.Cluster.ID
}
