// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

const (
	hostKind = "TalosHost"

	// moveLabel makes clusterctl move a Secret that has no owner.
	moveLabel = "clusterctl.cluster.x-k8s.io/move"
)

// LastingNames returns the Secrets that can outlive a Cluster: the bundle for restores, the talosconfig for resets.
func LastingNames(cluster string) []string {
	return []string{BundleName(cluster), TalosconfigName(cluster)}
}

// IsKept reports whether a Secret is marked to outlive its Cluster, until the user deletes it. See Keep.
func IsKept(secret *corev1.Secret) bool {
	return metav1.HasAnnotation(secret.ObjectMeta, bootstrapv1.KeptForAnnotation)
}

// OwnedBy reports whether a Secret belongs to this Cluster by its UID, and not to an earlier one with the same name.
func OwnedBy(secret *corev1.Secret, cluster *clusterv1.Cluster) bool {
	if IsKept(secret) {
		return secret.Annotations[bootstrapv1.KeptForAnnotation] == string(cluster.UID)
	}

	return slices.ContainsFunc(secret.OwnerReferences, func(ref metav1.OwnerReference) bool { return ref.UID == cluster.UID })
}

// Outlives reports whether a Secret stays after the deletion of its Cluster, for snapshots or for hosts.
func Outlives(secret *corev1.Secret) bool {
	return IsKept(secret) || slices.ContainsFunc(secret.OwnerReferences, IsHost)
}

// IsHost reports whether an owner is a TalosHost.
func IsHost(ref metav1.OwnerReference) bool { return ref.Kind == hostKind }

// HostReference returns the owner reference with which a Secret lasts as long as a host needs it.
func HostReference(host *infrastructurev1.TalosHost) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: infrastructurev1.GroupVersion.String(), Kind: hostKind, Name: host.Name, UID: host.UID}
}

// Keep replaces a Secret's Cluster and TalosHost owners with an annotation, so that it is not garbage collected.
func Keep(secret *corev1.Secret, cluster *clusterv1.Cluster) {
	metav1.SetMetaDataAnnotation(&secret.ObjectMeta, bootstrapv1.KeptForAnnotation, string(cluster.UID))
	metav1.SetMetaDataLabel(&secret.ObjectMeta, moveLabel, "")

	secret.OwnerReferences = slices.DeleteFunc(secret.OwnerReferences, func(ref metav1.OwnerReference) bool {
		return ref.Kind == clusterv1.ClusterKind || IsHost(ref)
	})
}
