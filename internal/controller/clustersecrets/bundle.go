// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Find returns the cluster's bundle Secret, or nil if it does not exist. It tries the cache first.
func (k *Keeper) Find(ctx context.Context, cluster *clusterv1.Cluster) (*corev1.Secret, error) {
	return k.find(ctx, keyOf(cluster, secrets.BundleName(cluster.Name)))
}

// Open decodes a Secret returned by Find or Create, ensures the derived Secrets, and makes the Cluster the owner of all
// of them. config may be nil. A *FaultError requires user action.
func (k *Keeper) Open(ctx context.Context, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig,
	secret *corev1.Secret, contract version.Contract,
) (*secrets.Bundle, error) {
	bundle, err := k.decode(secret, contract)
	if err != nil {
		return nil, err
	}

	if err := k.compareUserBundle(ctx, k.read, cluster, config, bundle, secret); err != nil {
		return nil, err
	}

	return bundle, k.ensure(ctx, cluster, secret, bundle, clusterPin(config).String())
}

// VerifyUnchanged fails if the Secret passed to Open no longer holds the cluster's bundle. Call it right before writing
// a config, so that no machine boots with secrets that changed meanwhile. It reads live only if the caches disagree.
func (k *Keeper) VerifyUnchanged(ctx context.Context, opened *corev1.Secret) error {
	key := client.ObjectKeyFromObject(opened)

	if current, err := k.version(ctx, key); current == inputs.ContentVersion(opened) || err != nil {
		return err
	}

	// Either cache may be stale or lack a new Secret, and a new version may differ only in metadata.
	current, err := k.read(ctx, key)
	if err != nil {
		return err
	}

	same := func(key string) bool { return bytes.Equal(current.Data[key], opened.Data[key]) }

	if current == nil || current.UID != opened.UID || !same(secrets.BundleKey) || !same(secrets.RotationKey) || !same(secrets.EtcdCAKey) {
		return fmt.Errorf("secret %s: was deleted or replaced during the render; retrying", opened.Name)
	}

	return nil
}

// decode returns the Secret's bundle after verifying that it is complete.
func (k *Keeper) decode(secret *corev1.Secret, contract version.Contract) (*secrets.Bundle, error) {
	if err := rejectBootstrapData(secret); err != nil {
		return nil, err
	}

	found, err := k.decodeCached(secret)
	if err == nil {
		err = k.verifyOnce(proof{bundle: inputs.ContentVersion(secret), contract: contract}, func() error { return secrets.Check(found.bundle, contract) })
	}

	if err != nil {
		return nil, invalid(fmt.Errorf("secret %s: %w; fix the bundle or restore it from a backup", secret.Name, err))
	}

	if _, err := secrets.RotationOf(secret); err != nil {
		return nil, invalid(err)
	}

	return found.bundle, nil
}

// Create creates the cluster's bundle Secret, or returns one that was created concurrently. Workers in this process
// share one attempt; between processes, the first write wins. If machines already use secrets, Create only copies a
// user-provided bundle and otherwise returns a *FaultError.
func (k *Keeper) Create(ctx context.Context, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig, contract version.Contract,
) (*corev1.Secret, error) {
	created, err, _ := k.making.Do(string(cluster.UID), func() (any, error) { return k.createBundle(ctx, cluster, config, contract) })
	if err != nil {
		return nil, err
	}

	return created.(*corev1.Secret), nil
}

// createBundle generates or copies the bundle and creates its Secret. It returns an existing Secret unchanged.
func (k *Keeper) createBundle(ctx context.Context, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig, contract version.Contract,
) (*corev1.Secret, error) {
	// Another worker or process may have created a bundle that is not cached yet.
	if existing, err := k.read(ctx, keyOf(cluster, secrets.BundleName(cluster.Name))); existing != nil || err != nil {
		return existing, err
	}

	// Check for a lost bundle only after that read: machines may already use a bundle that another worker just created.
	existing, err := k.confirmLost(ctx, cluster, k.checkNotLostLive(ctx, cluster))
	if existing != nil {
		return existing, nil
	}

	if err := k.ignoreLostIfCopyable(ctx, k.read, k.read, cluster, config, err); err != nil {
		return nil, err
	}

	// Serialize copies, so that the second of two Clusters naming the same bundle detects the conflict.
	if userBundleName(config) != "" {
		k.copying.Lock()
		defer k.copying.Unlock()
	}

	bundle, origin, copied, err := k.newBundle(ctx, cluster, config, contract)
	if err != nil {
		return nil, err
	}

	secret, err := secrets.BundleSecret(cluster, bundle, clusterPin(config))
	if err != nil {
		return nil, fmt.Errorf("secret %s: %w", secrets.BundleName(cluster.Name), err)
	}

	metav1.SetMetaDataAnnotation(&secret.ObjectMeta, bootstrapv1.KnownRulesAnnotation, rules.ForNewMachines())

	if existing, err := k.create(ctx, secret); existing != nil || err != nil {
		return existing, err
	}

	// Record that the copy matches this version of its source, so that compareUserBundle need not reread it.
	if copied != (inputs.Version{}) {
		k.proofs.Add(proof{bundle: inputs.ContentVersion(secret), object: copied}, true)
	}

	k.recordBundleCreated(cluster, secret, origin)
	ctrl.LoggerFrom(ctx).Info("Created the cluster's secrets bundle", "Secret", klog.KObj(secret), "origin", origin)

	return secret, nil
}

// newBundle returns the user's bundle and its Secret's version, or generates a bundle that reuses any user-supplied
// CAs. The result is complete and consistent with the existing Secrets.
func (k *Keeper) newBundle(ctx context.Context, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig, contract version.Contract,
) (bundle *secrets.Bundle, origin string, copied inputs.Version, err error) {
	supplied, err := k.supplied(ctx, k.read, cluster)
	if err != nil {
		return nil, "", copied, err
	}

	if ref := userBundleName(config); ref != "" {
		bundle, copied, err := k.copyUserBundle(ctx, k.read, k.read, cluster, config, contract, supplied)

		return bundle, "copied from Secret " + ref, copied, err
	}

	bundle, err = secrets.New(k.clock, contract, k.options...)
	if err != nil {
		return nil, "", copied, fmt.Errorf("generate the secrets bundle: %w", err)
	}

	if len(supplied) == 0 {
		return bundle, "generated", copied, nil
	}

	if bundle, err = secrets.Adopt(bundle, cluster.Name, supplied...); err != nil {
		return nil, "", copied, invalid(err)
	}

	return bundle, "generated, reusing the existing certificate authorities and keys", copied, nil
}

// copyUserBundle returns the bundle named by spec.secretsRef. It verifies that the bundle is complete, matches the
// supplied Secrets and belongs to no other Cluster. others reads the other Clusters' bundles.
func (k *Keeper) copyUserBundle(ctx context.Context, read, others reader, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig,
	contract version.Contract, supplied []*corev1.Secret,
) (*secrets.Bundle, inputs.Version, error) {
	ref := userBundleName(config)

	bundle, copied, err := k.readUserBundle(ctx, read, cluster, config)
	if err != nil {
		return nil, copied, err
	}

	if bundle == nil {
		return nil, copied, invalid(secretsRefError(config, fmt.Errorf("secret %q does not exist in the namespace: create it", ref)))
	}

	if err := secrets.Check(bundle, contract); err != nil {
		return nil, copied, invalid(secretsRefError(config, fmt.Errorf("secret %s: key %q: %w", ref, secrets.BundleKey, err)))
	}

	if err := k.rejectSharedBundle(ctx, others, cluster, config, bundle); err != nil {
		return nil, copied, err
	}

	for _, secret := range supplied {
		if secret.Name == secrets.EtcdCAName(cluster.Name) {
			bundle = secrets.WithLatestEtcdCA(bundle, secrets.EtcdCAIn(secret))
		}
	}

	if err := secrets.CheckSupplied(bundle, cluster.Name, supplied...); err != nil {
		return nil, copied, mismatch(secretsRefError(config, fmt.Errorf("secret %s conflicts with the cluster's existing Secrets: %w", ref, err)))
	}

	return bundle, copied, nil
}

// supplied returns the CA and key Secrets that the user created before the bundle. Read them live before generating it:
// users apply them together with the Cluster, and a bundle that missed one would conflict with it permanently.
func (k *Keeper) supplied(ctx context.Context, read reader, cluster *clusterv1.Cluster) ([]*corev1.Secret, error) {
	var found []*corev1.Secret

	for _, name := range secrets.AuthorityNames(cluster.Name) {
		secret, err := read(ctx, keyOf(cluster, name))
		if err != nil {
			return nil, err
		}

		if secret == nil {
			continue
		}

		if err := rejectBootstrapData(secret); err != nil {
			return nil, err
		}

		// Reusing a deleted cluster's CA would give its kubeconfigs access to this cluster.
		if isLeftover(secret, cluster) {
			return nil, leftover(secret, cluster)
		}

		found = append(found, secret)
	}

	return found, nil
}

func userBundleName(config *bootstrapv1.TalosClusterConfig) string {
	if config == nil || config.Spec.SecretsRef == nil {
		return ""
	}

	return config.Spec.SecretsRef.Name
}

func secretsRefError(config *bootstrapv1.TalosClusterConfig, err error) error {
	return fmt.Errorf("TalosClusterConfig %s: spec.secretsRef: %w", config.Name, err)
}

// readUserBundle reads the bundle that the TalosClusterConfig refers to; nil means that the Secret does not exist.
func (k *Keeper) readUserBundle(ctx context.Context, read reader, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig,
) (*secrets.Bundle, inputs.Version, error) {
	secret, err := read(ctx, keyOf(cluster, userBundleName(config)))
	if secret == nil || err != nil {
		return nil, inputs.Version{}, err
	}

	bundle, _, err := secrets.FromSecret(secret, k.clock)
	if err != nil {
		return nil, inputs.Version{}, invalid(secretsRefError(config, err))
	}

	return bundle, inputs.ContentVersion(secret), nil
}

// compareUserBundle returns an error if the user's bundle changed after it was copied. Deleting the source is allowed.
// A matching version is read only once.
func (k *Keeper) compareUserBundle(ctx context.Context, read reader, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig,
	bundle *secrets.Bundle, stored *corev1.Secret,
) error {
	ref := userBundleName(config)
	if ref == "" || ref == stored.Name {
		return nil
	}

	current, err := k.version(ctx, keyOf(cluster, ref))
	if current == (inputs.Version{}) || err != nil {
		return err
	}

	return k.verifyOnce(proof{bundle: inputs.ContentVersion(stored), object: current}, func() error {
		source, _, err := k.readUserBundle(ctx, read, cluster, config)
		if source == nil || err != nil {
			return err
		}

		rotation, err := secrets.RotationOf(stored)
		if err != nil {
			return invalid(err)
		}

		if err := rotation.CheckSameBundle(bundle, ref, source); err != nil {
			return mismatch(fmt.Errorf("TalosClusterConfig %s: spec.secretsRef: %w; Secret %s was copied from it once", config.Name, err, stored.Name))
		}

		return nil
	})
}

// clusterPin returns the contract to pin the cluster to: the explicit one, or the minor of the current Talos version.
// Later upgrades do not change the pin. It is zero if each machine must specify its own.
func clusterPin(config *bootstrapv1.TalosClusterConfig) version.Contract {
	contract, err := machineconfig.SelectContract(&bootstrapv1.TalosConfig{}, config, machineconfig.Pins{})
	if err != nil {
		return version.Contract{}
	}

	return contract
}

// ReasonOf returns the SecretsBundleAvailable reason of a *FaultError, or "" for any other error.
func ReasonOf(err error) string {
	if fault, ok := errors.AsType[*FaultError](err); ok {
		return fault.Reason
	}

	return ""
}
