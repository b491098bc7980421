// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// belongs reports whether the Cluster owns the Secret, as moves and deletion need, and it has the cluster-name label.
func belongs(secret *corev1.Secret, cluster *clusterv1.Cluster) bool {
	return secret.Labels[clusterv1.ClusterNameLabel] == cluster.Name && secrets.OwnedBy(secret, cluster)
}

// own adds any missing label and owner to a Secret from another provider, a user or a backup. A non-empty pin becomes
// the contract annotation unless one is set. If a different pin was set concurrently, own returns a conflict and the
// caller must reselect the contract.
func (k *Keeper) own(ctx context.Context, cluster *clusterv1.Cluster, secret *corev1.Secret, pin string) error {
	setsPin := pin != "" && secret.Annotations[secrets.ConfigContractAnnotation] == ""

	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		wanted := withOwnership(secret, cluster, pin)
		if wanted == nil {
			return nil
		}

		// The optimistic lock ensures that a pin is set only once.
		err := k.client.Patch(ctx, wanted, objects.IfUnchanged(secret))
		if !apierrors.IsConflict(err) {
			return err
		}

		// Another worker or process may have done part of the work. A deleted Secret needs none.
		changed, readErr := k.read(ctx, client.ObjectKeyFromObject(secret))
		if changed == nil {
			return readErr
		}

		secret = changed

		return err
	})

	if storedPin := secret.Annotations[secrets.ConfigContractAnnotation]; err == nil && setsPin && storedPin != "" && storedPin != pin {
		return apierrors.NewConflict(corev1.Resource("secrets"), secret.Name, fmt.Errorf("has been pinned to config contract %.6q in the meantime", storedPin))
	}

	return redactedWriteError(secret, "set its owner and label", err)
}

// withOwnership returns a copy of the Secret with the Cluster's owner reference, label and pin, or nil if it has them.
func withOwnership(secret *corev1.Secret, cluster *clusterv1.Cluster, pin string) *corev1.Secret {
	if secret.Annotations[secrets.ConfigContractAnnotation] != "" {
		pin = ""
	}

	if pin == "" && belongs(secret, cluster) {
		return nil
	}

	wanted := secret.DeepCopy()

	// Replace a reference with an old Cluster UID, as left by a restore. Otherwise the Secret would be garbage collected.
	if secrets.IsKept(secret) {
		secrets.Keep(wanted, cluster)
	} else if !secrets.OwnedBy(secret, cluster) {
		wanted.OwnerReferences = util.EnsureOwnerRef(wanted.OwnerReferences, referenceTo(cluster))
	}

	metav1.SetMetaDataLabel(&wanted.ObjectMeta, clusterv1.ClusterNameLabel, cluster.Name)

	if pin != "" {
		metav1.SetMetaDataAnnotation(&wanted.ObjectMeta, secrets.ConfigContractAnnotation, pin)
	}

	// Record the validation rules known at the first render, which sets the pin. An imported bundle has none yet.
	if pin != "" && !metav1.HasAnnotation(secret.ObjectMeta, bootstrapv1.KnownRulesAnnotation) {
		metav1.SetMetaDataAnnotation(&wanted.ObjectMeta, bootstrapv1.KnownRulesAnnotation, rules.ForNewMachines())
	}

	return wanted
}

func referenceTo(cluster *clusterv1.Cluster) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: cluster.Name, UID: cluster.UID}
}

// isLeftover reports whether the Secret belongs to a Cluster of the same name and another UID, and not to this one.
func isLeftover(secret *corev1.Secret, cluster *clusterv1.Cluster) bool {
	if secrets.OwnedBy(secret, cluster) {
		return false
	}

	return secrets.Outlives(secret) || slices.ContainsFunc(secret.OwnerReferences, func(ref metav1.OwnerReference) bool {
		group, _, _ := strings.Cut(ref.APIVersion, "/")

		return group == clusterv1.GroupVersion.Group && ref.Kind == clusterv1.ClusterKind && ref.Name == cluster.Name
	})
}

// rejectLeftovers rejects the Secrets of a deleted Cluster that were kept or await garbage collection, so that a new
// Cluster of the same name does not inherit them. It accepts a restored Cluster's, whose machines already use them.
func (k *Keeper) rejectLeftovers(ctx context.Context, cluster *clusterv1.Cluster, all []*corev1.Secret) error {
	at := slices.IndexFunc(all, func(secret *corev1.Secret) bool { return isLeftover(secret, cluster) })
	if at < 0 {
		return nil
	}

	bundleUser, err := k.bundleUser(ctx, cluster)
	if bundleUser != "" || err != nil {
		return err
	}

	return leftover(all[at], cluster)
}

// RejectLeftover returns a *FaultError if the Secret is of an earlier Cluster of this name, and no machine uses it.
func (k *Keeper) RejectLeftover(ctx context.Context, cluster *clusterv1.Cluster, secret *corev1.Secret) error {
	return k.rejectLeftovers(ctx, cluster, []*corev1.Secret{secret})
}

// rejectBootstrapData rejects a bootstrap data Secret that occupies the name of a cluster Secret. This happens if a
// config of that name predates the Cluster.
func rejectBootstrapData(secret *corev1.Secret) error {
	config := secrets.MachineOf(secret)
	if config == "" {
		return nil
	}

	return &FaultError{Reason: bootstrapv1.SecretsBundleMismatchReason, Err: fmt.Errorf(
		"secret %s: holds the bootstrap data of %s, but its name is reserved by the cluster: replace that machine using a config with another "+
			"name, or rename the Cluster", secret.Name, config)}
}

func leftover(secret *corev1.Secret, cluster *clusterv1.Cluster) error {
	if secrets.Outlives(secret) {
		return &FaultError{Reason: bootstrapv1.SecretsBundleMismatchReason, Leftover: true, Err: keptError(secret, cluster)}
	}

	return &FaultError{Reason: bootstrapv1.SecretsBundleMismatchReason, Leftover: true, Err: fmt.Errorf(
		"secret %s: belongs to an earlier Cluster %s and no current machine uses it, so it is not reused: wait for garbage collection or delete "+
			"it; to keep it, remove the owner reference", secret.Name, cluster.Name)}
}
