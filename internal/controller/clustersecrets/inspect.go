// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// CheckCached checks a cluster's cached secrets, without live reads or writes, and returns a *FaultError for any
// problem. bundleUser names a machine that already uses the secrets, such as "Machine w-1", so a missing bundle is an
// error. checked is false if the bundle lacks the label that the cache selects by; the next Cluster reconcile adds it.
// Only Open detects a mismatch with spec.secretsRef.
func (k *Keeper) CheckCached(ctx context.Context, cluster *clusterv1.Cluster, bundleUser string) (checked bool, err error) {
	key := keyOf(cluster, secrets.BundleName(cluster.Name))

	secret, err := k.shared(ctx, key)
	if err != nil {
		return false, err
	}

	if secret == nil {
		unlabelled, err := k.version(ctx, key)
		if unlabelled != (inputs.Version{}) || err != nil {
			return false, err
		}

		return true, lostBundleError(cluster, hasBootstrapData(cluster, bundleUser))
	}

	bundle, err := k.Read(secret)
	if err != nil {
		return true, err
	}

	_, err = k.derived(ctx, k.shared, cluster, bundle, secret)

	return true, err
}

// Read decodes a Secret returned by Find. Unlike CheckCached, it does not verify the derived Secrets. A Talos client
// also needs secrets.RotationOf, whose error Read reports as a *FaultError.
func (k *Keeper) Read(secret *corev1.Secret) (*secrets.Bundle, error) {
	// Bundle requirements are the same for every contract.
	return k.decode(secret, version.Newest())
}

// Notice returns a warning if the cached bundle has CAs that are not valid yet, which does not block rendering. It
// returns "" otherwise, or if the bundle is missing or unreadable.
func (k *Keeper) Notice(ctx context.Context, cluster *clusterv1.Cluster) (string, error) {
	secret, err := k.shared(ctx, keyOf(cluster, secrets.BundleName(cluster.Name)))
	if secret == nil || err != nil {
		return "", err
	}

	found, err := k.decodeCached(secret)
	if now := k.clock.Now(); err != nil || !now.Before(found.valid) {
		return "", nil //nolint:nilerr // CheckCached reports an unreadable bundle
	}

	names, valid := secrets.Pending(found.bundle, k.clock.Now())

	return fmt.Sprintf("secret %s: not valid before %s: %s: until then, nodes and clients with correct clocks reject the certificates they "+
		"sign; either the bundle was generated with a clock that was ahead, or the controller's clock is behind", secret.Name, valid.UTC().Format(time.RFC3339), prose.Names(names)), nil
}
