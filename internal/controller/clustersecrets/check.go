// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// CheckedNames returns the names of the Secrets that Check reads: the bundle, the CAs and the service account key. The
// talosconfig is excluded because it never blocks a machine.
func CheckedNames(cluster string) []string {
	return append([]string{secrets.BundleName(cluster)}, secrets.AuthorityNames(cluster)...)
}

// Check is a read-only version of Create, Open and Keep: it returns the problems with a cluster's secrets that block
// rendering. If bundleExists is false and there are no faults, the first machine creates the bundle. read returns a
// Secret in the cluster's namespace, or nil if it does not exist.
func (k *Keeper) Check(ctx context.Context, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig,
	read func(ctx context.Context, name string) (*corev1.Secret, error),
) (bundleExists bool, faults []*FaultError, err error) {
	reader := func(ctx context.Context, key client.ObjectKey) (*corev1.Secret, error) { return read(ctx, key.Name) }

	bundle, err := read(ctx, secrets.BundleName(cluster.Name))
	if err != nil {
		return false, nil, err
	}

	var found []error
	if bundle == nil {
		found = k.checkBeforeCreation(ctx, reader, cluster, config)
	} else {
		found = k.checkExisting(ctx, reader, cluster, config, bundle)
	}

	for _, each := range found {
		if fault, ok := errors.AsType[*FaultError](each); ok {
			faults = append(faults, fault)
		} else if each != nil {
			return bundle != nil, nil, each
		}
	}

	return bundle != nil, faults, nil
}

// checkExisting checks a bundle and its derived Secrets. It returns one error for each check, nil if that passed.
func (k *Keeper) checkExisting(ctx context.Context, read reader, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig,
	secret *corev1.Secret,
) []error {
	bundle, err := k.Read(secret)
	if err != nil {
		return []error{err}
	}

	var found []error

	if text, pinned := secret.Annotations[secrets.ConfigContractAnnotation]; pinned {
		if _, err := version.ParseContract(text); err != nil {
			found = append(found, invalid(fmt.Errorf("secret %s: annotation %s: %w", secret.Name, secrets.ConfigContractAnnotation, err)))
		}
	}

	found = append(found, k.compareUserBundle(ctx, read, cluster, config, bundle, secret))
	all := []*corev1.Secret{secret}

	for _, name := range secrets.AuthorityNames(cluster.Name) {
		derived, err := read(ctx, keyOf(cluster, name))
		if derived == nil || err != nil {
			found = append(found, err)

			continue
		}

		all = append(all, derived)
		found = append(found, k.checkMatchesBundle(cluster, bundle, secret, derived))
	}

	return append(found, k.rejectLeftovers(ctx, cluster, all))
}

func (k *Keeper) checkBeforeCreation(ctx context.Context, read reader, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig) []error {
	if err := k.ignoreLostIfCopyable(ctx, read, k.find, cluster, config, k.checkNotLost(ctx, cluster)); err != nil {
		return []error{err}
	}

	supplied, err := k.supplied(ctx, read, cluster)
	if err != nil {
		return []error{err}
	}

	if userBundleName(config) == "" {
		return []error{k.checkSupplied(cluster, supplied)}
	}

	_, _, err = k.copyUserBundle(ctx, read, k.find, cluster, config, cmp.Or(clusterPin(config), version.Newest()), supplied)

	return []error{err}
}

// checkSupplied verifies that a bundle can be built from the supplied CAs and keys.
func (k *Keeper) checkSupplied(cluster *clusterv1.Cluster, supplied []*corev1.Secret) error {
	if len(supplied) == 0 {
		return nil
	}

	if _, err := secrets.Adopt(secrets.Empty(k.clock), cluster.Name, supplied...); err != nil {
		return invalid(err)
	}

	return nil
}
