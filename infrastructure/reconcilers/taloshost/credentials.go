// SPDX-License-Identifier: Apache-2.0

package taloshost

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// +kubebuilder:rbac:groups="",resources=secrets,verbs=patch

// keepCredentials makes hosts owners of a cluster's bundle and talosconfig, so that these Secrets are not garbage
// collected until the last host is wiped. It acts if next changes the host's phase, and always for a provisioned host.
func (e executor) keepCredentials(ctx context.Context, s *scope, next hosts.Record) error {
	cluster := s.Record.Claim.ClusterName
	if cluster == "" || (next.Phase == s.Record.Phase && next.Phase != infrastructurev1.HostProvisioned) {
		return nil
	}

	for _, name := range secrets.LastingNames(cluster) {
		secret, err := objects.FindSecret(ctx, e.client, s.key(name))
		if secret != nil && !secrets.IsKept(secret) {
			err = e.updateOwners(ctx, s, secret, next)
		}

		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("update the owners of Secret %s: %w", name, err)
		}
	}

	return nil
}

// updateOwners adds or removes the host as an owner of the Secret, and deletes a Secret that is left without owners.
// Every retained host is an owner. So is one provisioned host, or a foreground deletion of the Cluster would remove the
// Secret before any host is retained.
func (e executor) updateOwners(ctx context.Context, s *scope, secret *corev1.Secret, next hosts.Record) error {
	self := secrets.HostReference(s.host)
	changed := secret.DeepCopy()
	owns := slices.Contains(secret.OwnerReferences, self)
	inUse := s.cluster != nil && secrets.OwnedBy(secret, s.cluster)

	switch {
	case owns && next.Claim.ClusterName == "":
		owners, err := e.ownersAfterWipe(ctx, s, secret)
		if err != nil {
			return err
		}

		if changed.OwnerReferences = owners; len(owners) == 0 {
			return e.client.Delete(ctx, secret, client.Preconditions{ResourceVersion: &secret.ResourceVersion})
		}
	case !owns && next.Phase == infrastructurev1.HostRetained && (inUse || secrets.Outlives(secret)),
		next.Phase == infrastructurev1.HostProvisioned && inUse && !secrets.Outlives(secret):
		changed.OwnerReferences = append(changed.OwnerReferences, self)
	default:
		return nil
	}

	return e.client.Patch(ctx, changed, objects.IfUnchanged(secret))
}

// ownersAfterWipe returns a Secret's owners without this host. If no host is left, it adds another one of the cluster.
func (e executor) ownersAfterWipe(ctx context.Context, s *scope, secret *corev1.Secret) ([]metav1.OwnerReference, error) {
	owners := slices.DeleteFunc(slices.Clone(secret.OwnerReferences), func(ref metav1.OwnerReference) bool { return ref.UID == s.host.UID })
	if slices.ContainsFunc(owners, secrets.IsHost) {
		return owners, nil
	}

	list := &infrastructurev1.TalosHostList{}
	if err := e.live.List(ctx, list, client.InNamespace(s.host.Namespace)); err != nil {
		return nil, err
	}

	for i := range list.Items {
		other := &list.Items[i]

		if record, _ := hosts.RecordOf(other); other.UID != s.host.UID && record.Claim.ClusterName == s.Record.Claim.ClusterName {
			return append(owners, secrets.HostReference(other)), nil
		}
	}

	return owners, nil
}
