// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// talosconfigLifetime is how long an administrator's certificate is valid.
const talosconfigLifetime = 365 * 24 * time.Hour

// reader returns a Secret, or nil if it does not exist.
type reader func(context.Context, client.ObjectKey) (*corev1.Secret, error)

// ensure creates the derived Secrets and makes the Cluster own them and the bundle. A Secret that conflicts with the
// bundle is an error, because nodes would not trust the certificates it signs.
func (k *Keeper) ensure(ctx context.Context, cluster *clusterv1.Cluster, bundleSecret *corev1.Secret, bundle *secrets.Bundle, pin string) error {
	found, err := k.derived(ctx, k.shared, cluster, bundle, bundleSecret)
	if err != nil {
		return err
	}

	upToDate := len(found) == len(derivedNames(cluster)) && withOwnership(bundleSecret, cluster, pin) == nil
	for _, secret := range found {
		upToDate = upToDate && belongs(secret, cluster)
	}

	if upToDate {
		return nil
	}

	// The workers rendering the first machines arrive here concurrently. The key includes the pin, so that an unpinned
	// call cannot satisfy a pinned one.
	_, err, _ = k.making.Do(string(cluster.UID)+"/derived/"+pin, func() (any, error) {
		return nil, k.complete(ctx, cluster, bundleSecret, bundle, pin)
	})

	return err
}

func derivedNames(cluster *clusterv1.Cluster) []string {
	return append(secrets.AuthorityNames(cluster.Name), secrets.TalosconfigName(cluster.Name))
}

// derived returns the existing derived Secrets after verifying them against the bundle.
func (k *Keeper) derived(ctx context.Context, read reader, cluster *clusterv1.Cluster, bundle *secrets.Bundle, bundleSecret *corev1.Secret,
) (map[string]*corev1.Secret, error) {
	found := map[string]*corev1.Secret{}

	for _, name := range derivedNames(cluster) {
		secret, err := read(ctx, keyOf(cluster, name))
		if err != nil {
			return nil, err
		}

		if secret == nil {
			continue
		}

		if err := k.checkMatchesBundle(cluster, bundle, bundleSecret, secret); err != nil {
			return nil, err
		}

		found[name] = secret
	}

	return found, nil
}

// checkMatchesBundle returns a *FaultError if a derived Secret conflicts with the bundle. A user-managed talosconfig
// passes, because Keeper.renew reports its problems.
func (k *Keeper) checkMatchesBundle(cluster *clusterv1.Cluster, bundle *secrets.Bundle, bundleSecret, secret *corev1.Secret) error {
	if err := rejectBootstrapData(secret); err != nil {
		return err
	}

	err := k.verifyOnce(proof{bundle: inputs.ContentVersion(bundleSecret), object: inputs.ContentVersion(secret)}, func() error {
		rotation, err := secrets.RotationOf(bundleSecret)
		if err != nil {
			return err
		}

		return rotation.CheckSupplied(bundle, cluster.Name, secret)
	})
	if err != nil && secrets.SupersedesEtcdCA(bundle, secrets.EtcdCAIn(secret), bundle.Certs.Etcd) {
		return mismatch(fmt.Errorf("secret %s: is from before the last etcd restore. Keep Secret %s, from which Ichor copies the current etcd CA",
			bundleSecret.Name, secret.Name))
	}

	if _, differs := errors.AsType[*secrets.MismatchError](err); err != nil && !differs {
		err = fmt.Errorf("%w: delete the Secret to regenerate it from the bundle", err)
	}

	if err != nil {
		return mismatch(err)
	}

	return nil
}

// complete creates the missing derived Secrets, and makes the Cluster own the others. It verifies all before any write.
func (k *Keeper) complete(ctx context.Context, cluster *clusterv1.Cluster, bundleSecret *corev1.Secret, bundle *secrets.Bundle, pin string) error {
	found, err := k.derived(ctx, k.find, cluster, bundle, bundleSecret)
	if err != nil {
		return err
	}

	missing, err := k.buildMissing(cluster, bundle, found)
	if err != nil {
		return err
	}

	all := slices.AppendSeq([]*corev1.Secret{bundleSecret}, maps.Values(found))

	for _, secret := range missing {
		if _, err := k.setEndpoints(ctx, cluster, secret); err != nil {
			return err
		}
	}

	if err := k.rejectLeftovers(ctx, cluster, all); err != nil {
		return err
	}

	if err := k.own(ctx, cluster, bundleSecret, pin); err != nil {
		return err
	}

	for _, secret := range found {
		if err := k.own(ctx, cluster, secret, ""); err != nil {
			return err
		}
	}

	for _, secret := range missing {
		if err := k.createDerived(ctx, cluster, bundle, bundleSecret, secret); err != nil {
			return err
		}
	}

	return nil
}

// buildMissing builds the Secrets missing from found, in derivedNames order.
func (k *Keeper) buildMissing(cluster *clusterv1.Cluster, bundle *secrets.Bundle, found map[string]*corev1.Secret) ([]*corev1.Secret, error) {
	authorities, err := secrets.AuthoritySecrets(cluster, bundle)
	if err != nil {
		return nil, invalid(err)
	}

	missing := slices.DeleteFunc(authorities, func(secret *corev1.Secret) bool { return found[secret.Name] != nil })

	if found[secrets.TalosconfigName(cluster.Name)] != nil {
		return missing, nil
	}

	// No machine endpoints yet: a machine has no address before it has a config.
	data, err := secrets.Talosconfig(bundle, cluster.Name, nil, talosconfigLifetime, k.clock.Now())
	if err != nil {
		return nil, invalid(err)
	}

	secret, err := secrets.TalosconfigSecret(cluster, data)
	if err != nil {
		return nil, invalid(err)
	}

	return append(missing, secret), nil
}

// createDerived creates the Secret, or adopts a concurrently created one that matches the bundle.
func (k *Keeper) createDerived(ctx context.Context, cluster *clusterv1.Cluster, bundle *secrets.Bundle, bundleSecret, secret *corev1.Secret) error {
	existing, err := k.create(ctx, secret)
	if err != nil {
		return err
	}

	if existing == nil {
		ctrl.LoggerFrom(ctx).Info("Created a Secret derived from the secrets bundle", "Secret", klog.KObj(secret))

		return nil
	}

	if err := k.checkMatchesBundle(cluster, bundle, bundleSecret, existing); err != nil {
		return err
	}

	return k.own(ctx, cluster, existing, "")
}
