// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const helmReleaseAnnotation = "meta.helm.sh/release-name"

// AdvanceRotation stores the next step of a CA rotation, or starts one. It returns a conflict error if
// the bundle Secret has changed, so that a phase ends only for the state that the nodes were checked against.
func (k *Keeper) AdvanceRotation(ctx context.Context, secret *corev1.Secret, step secrets.Step) (secrets.Rotation, error) {
	next, err := secrets.AdvanceRotation(secret, step, k.clock)
	if err != nil {
		return secrets.Rotation{}, err
	}

	switch err := k.client.Patch(ctx, next, objects.IfUnchanged(secret)); {
	case apierrors.IsConflict(err):
		return secrets.Rotation{}, err
	case err != nil:
		return secrets.Rotation{}, redactedWriteError(secret, "store the phase of the CA rotation", err)
	default:
		return secrets.RotationOf(next)
	}
}

// TalosconfigIsDue reports whether the talosconfig Secret needs renewal. It is false for a user-managed one.
func (k *Keeper) TalosconfigIsDue(ctx context.Context, cluster *clusterv1.Cluster, bundle *secrets.Bundle, rotation secrets.Rotation,
) (bool, error) {
	secret, err := k.cached(ctx, keyOf(cluster, secrets.TalosconfigName(cluster.Name)))
	if secret == nil || err != nil {
		return false, err
	}

	return rotation.ReviewTalosconfig(secret, cluster.Name, bundle, k.clock.Now()).Renew, nil
}

// BundleObstacle returns why Ichor must not write a new CA into the bundle Secret, with the remedy, or "". A tool that
// puts the old bundle back would destroy the only copy of the new CA's key outside the nodes. It reads live, because
// caches drop managed fields.
func (k *Keeper) BundleObstacle(ctx context.Context, cluster *clusterv1.Cluster) (string, error) {
	secret, err := k.read(ctx, keyOf(cluster, secrets.BundleName(cluster.Name)))
	if secret == nil || err != nil {
		return "", err
	}

	const remedy = "have that tool write the bundle to a Secret of another name, and refer to it in spec.secretsRef of the TalosClusterConfig"

	return overwriteObstacle(secret, secrets.BundleKey, remedy), nil
}

// overwriteObstacle returns why Ichor must not write a new CA to a key of a Secret, or "".
func overwriteObstacle(secret *corev1.Secret, key, remedy string) string {
	owner := metav1.GetControllerOf(secret)
	applier := applierOf(secret, key)

	switch {
	case ptr.Deref(secret.Immutable, false):
		return fmt.Sprintf("Secret %s is immutable; pause the Cluster, and recreate the Secret without that field", secret.Name)
	case owner != nil && owner.Kind != clusterv1.ClusterKind:
		return fmt.Sprintf("Secret %s is controlled by %s %s, which would restore the old CA; remove that owner reference, %s",
			secret.Name, owner.Kind, owner.Name, remedy)
	case applier != "":
		return fmt.Sprintf("Secret %s is applied by %s, which would restore the old CA; %s. Then remove its managed fields and the annotations %s and %s",
			secret.Name, applier, remedy, corev1.LastAppliedConfigAnnotation, helmReleaseAnnotation)
	default:
		return ""
	}
}

// applierOf names the tool that has written a key from a manifest, or returns "".
func applierOf(secret *corev1.Secret, key string) string {
	for _, entry := range secret.ManagedFields {
		ownsKey := entry.FieldsV1 != nil && strings.Contains(entry.FieldsV1.GetRawString(), `"f:`+key+`"`)
		if ownsKey && entry.Operation == metav1.ManagedFieldsOperationApply {
			return entry.Manager
		}
	}

	switch {
	case metav1.HasAnnotation(secret.ObjectMeta, corev1.LastAppliedConfigAnnotation):
		return "kubectl apply"
	case metav1.HasAnnotation(secret.ObjectMeta, helmReleaseAnnotation):
		return "Helm"
	default:
		return ""
	}
}
