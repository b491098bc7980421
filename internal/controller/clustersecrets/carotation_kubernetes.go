// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/secret"

	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// followRotation copies the bundle's values into each of its CA and key Secrets that a rotation has outdated.
func (k *Keeper) followRotation(ctx context.Context, cluster *clusterv1.Cluster, bundle *secrets.Bundle, rotation secrets.Rotation) error {
	if len(rotation.Replaced) == 0 {
		return nil
	}

	current, err := secrets.AuthoritySecrets(cluster, bundle)
	if err != nil {
		return invalid(err)
	}

	for _, wanted := range current {
		stored, err := k.cached(ctx, keyOf(cluster, wanted.Name))
		if err != nil {
			return err
		}

		if stored == nil || !rotation.Outdates(cluster.Name, stored) || ptr.Deref(stored.Immutable, false) {
			continue
		}

		next := stored.DeepCopy()
		maps.Copy(next.Data, wanted.Data)

		if err := k.replace(ctx, stored, next, "store the rotated value"); err != nil {
			return err
		}
	}

	return nil
}

// replace writes next in place of stored, or returns a conflict error if that has changed.
func (k *Keeper) replace(ctx context.Context, stored, next *corev1.Secret, action string) error {
	err := k.client.Patch(ctx, next, objects.IfUnchanged(stored))
	if err == nil || apierrors.IsConflict(err) {
		return err
	}

	return redactedWriteError(stored, action, err)
}

// kubernetesSecrets returns <cluster>-ca and <cluster>-kubeconfig. The latter is nil if either does not exist.
func kubernetesSecrets(ctx context.Context, read reader, cluster *clusterv1.Cluster) (ca, kubeconfig *corev1.Secret, err error) {
	ca, err = read(ctx, keyOf(cluster, secret.Name(cluster.Name, secret.ClusterCA)))
	if ca == nil || err != nil {
		return nil, nil, err
	}

	kubeconfig, err = read(ctx, keyOf(cluster, secret.Name(cluster.Name, secret.Kubeconfig)))

	return ca, kubeconfig, err
}

// KubeconfigIsDue reports whether <cluster>-ca or the kubeconfig is missing or lags behind the rotation's phase.
func (k *Keeper) KubeconfigIsDue(ctx context.Context, cluster *clusterv1.Cluster, rotation secrets.Rotation) (bool, error) {
	ca, kubeconfig, err := kubernetesSecrets(ctx, k.cached, cluster)
	if kubeconfig == nil || err != nil {
		return true, err
	}

	reason := KubeconfigRenewalReason(kubeconfig.Data[secret.KubeconfigDataName], cluster, ca, rotation, k.clock.Now())

	return reason != "" || rotation.Outdates(cluster.Name, ca), nil
}

// KubeconfigObstacle is like BundleObstacle, for the Secrets through which Ichor and Cluster API reach the Kubernetes API.
// The CA Secret counts only if the rotation changes it.
func (k *Keeper) KubeconfigObstacle(ctx context.Context, cluster *clusterv1.Cluster, changesCA bool) (string, error) {
	ca, kubeconfig, err := kubernetesSecrets(ctx, k.read, cluster)
	if kubeconfig == nil || err != nil {
		return "", err
	}

	if kubeconfig.Type != clusterv1.ClusterSecretType || ptr.Deref(kubeconfig.Immutable, false) {
		return fmt.Sprintf("Secret %s is user-managed or immutable, and would stop working; delete it, so that Ichor generates its own", kubeconfig.Name), nil
	}

	if !changesCA {
		return "", nil
	}

	return overwriteObstacle(ca, corev1.TLSCertKey, "remove the Secret from that tool's manifests"), nil
}
