// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"cmp"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// RejectLost returns an error if the bundle is missing although machines use it: with a new one, later machines would
// form a separate cluster. Cluster status alone cannot show that, because it is set late and a move drops it.
func (k *Keeper) RejectLost(ctx context.Context, cluster *clusterv1.Cluster) error {
	_, err := k.confirmLost(ctx, cluster, k.checkNotLost(ctx, cluster))

	return err
}

// confirmLost confirms a lost-bundle error with a live read. It returns the Secret if it exists, and otherwise fault,
// which may be nil. A machine can appear before its bundle: their caches are independent, and another process may have
// created both since the lookup.
func (k *Keeper) confirmLost(ctx context.Context, cluster *clusterv1.Cluster, fault error) (*corev1.Secret, error) {
	if ReasonOf(fault) == "" {
		return nil, fault
	}

	existing, err := k.read(ctx, keyOf(cluster, secrets.BundleName(cluster.Name)))
	if existing != nil || err != nil {
		return existing, err
	}

	return nil, fault
}

// checkNotLost is RejectLost for a bundle that is known not to exist.
func (k *Keeper) checkNotLost(ctx context.Context, cluster *clusterv1.Cluster) error {
	if Initialized(cluster) {
		return lostBundleError(cluster, fmt.Sprintf("Cluster %s is initialized", cluster.Name))
	}

	return lostIfUsed(ctx, cluster, k.bundleUser)
}

// checkNotLostLive is checkNotLost right before a bundle is created. It also finds data Secrets that are not cached.
func (k *Keeper) checkNotLostLive(ctx context.Context, cluster *clusterv1.Cluster) error {
	if err := k.checkNotLost(ctx, cluster); err != nil {
		return err
	}

	return lostIfUsed(ctx, cluster, k.liveDataSecretUser)
}

// lostIfUsed returns a lost-bundle error if find names an object that uses the cluster's secrets.
func lostIfUsed(ctx context.Context, cluster *clusterv1.Cluster, find func(context.Context, *clusterv1.Cluster) (string, error)) error {
	bundleUser, err := find(ctx, cluster)
	if bundleUser == "" || err != nil {
		return err
	}

	return lostBundleError(cluster, hasBootstrapData(cluster, bundleUser))
}

// Initialized reports whether the control plane is initialized, after which the secrets must not be regenerated.
func Initialized(cluster *clusterv1.Cluster) bool {
	return ptr.Deref(cluster.Status.Initialization.ControlPlaneInitialized, false)
}

// ignoreLostIfCopyable returns nil in place of lostErr, the error for a lost bundle, if the TalosClusterConfig names a
// bundle to copy, because copying regenerates nothing. read reads that source Secret, and readOther the talosconfig.
func (k *Keeper) ignoreLostIfCopyable(ctx context.Context, read, readOther reader, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig, lostErr error) error {
	ref := userBundleName(config)
	if ReasonOf(lostErr) != bootstrapv1.SecretsBundleMissingReason || ref == "" || ref == secrets.BundleName(cluster.Name) {
		return lostErr
	}

	source, _, err := k.readUserBundle(ctx, read, cluster, config)
	if err != nil {
		return err
	}

	if source == nil {
		return &FaultError{Reason: bootstrapv1.SecretsBundleMissingReason, Err: fmt.Errorf(
			"%w, or create the missing Secret %s named in spec.secretsRef of TalosClusterConfig %s", lostErr, ref, config.Name)}
	}

	// Only the talosconfig records the Talos API CA, which differs in a bundle built from the Kubernetes PKI alone. Check
	// it now, before Keep overwrites it.
	talosconfig, err := readOther(ctx, keyOf(cluster, secrets.TalosconfigName(cluster.Name)))
	if talosconfig == nil || err != nil {
		return err
	}

	if err := secrets.CheckTalosAuthority(source, cluster.Name, talosconfig); err != nil {
		return &FaultError{Reason: bootstrapv1.SecretsBundleMismatchReason, Again: true, Err: fmt.Errorf(
			"TalosClusterConfig %s: spec.secretsRef: secret %s is not the bundle of the running Cluster %s: %w", config.Name, ref, cluster.Name, err)}
	}

	return nil
}

// copyForRunning copies the user's bundle for a running cluster that lacks one. A render normally makes that copy, but
// a running cluster may render nothing. It returns nil for a new cluster, whose first machine creates the bundle.
func (k *Keeper) copyForRunning(ctx context.Context, cluster *clusterv1.Cluster) (*corev1.Secret, error) {
	lostErr := k.RejectLost(ctx, cluster)
	if ReasonOf(lostErr) != bootstrapv1.SecretsBundleMissingReason {
		return nil, lostErr
	}

	config, err := k.clusterConfig(ctx, cluster)
	if err != nil {
		return nil, err
	}

	if userBundleName(config) == "" {
		return nil, lostErr
	}

	// Bundle requirements are the same for every contract.
	return k.Create(ctx, cluster, config, version.Newest())
}

// ExplainLost is RejectLost, but its error also names the Secret in spec.secretsRef as a way to provide the bundle.
func (k *Keeper) ExplainLost(ctx context.Context, cluster *clusterv1.Cluster) error {
	fault := k.RejectLost(ctx, cluster)
	if ReasonOf(fault) != bootstrapv1.SecretsBundleMissingReason {
		return fault
	}

	config, err := k.clusterConfig(ctx, cluster)
	if err != nil || userBundleName(config) == "" {
		return cmp.Or(err, fault)
	}

	return &FaultError{Reason: bootstrapv1.SecretsBundleMissingReason, Err: fmt.Errorf(
		"%w, or provide it in Secret %s, which TalosClusterConfig %s names in spec.secretsRef", fault, userBundleName(config), config.Name)}
}

// clusterConfig returns the cluster's cached TalosClusterConfig, or nil if there is none or more than one.
func (k *Keeper) clusterConfig(ctx context.Context, cluster *clusterv1.Cluster) (*bootstrapv1.TalosClusterConfig, error) {
	configs := &bootstrapv1.TalosClusterConfigList{}
	if err := k.client.List(ctx, configs, client.InNamespace(cluster.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list TalosClusterConfigs: %w", err)
	}

	config, _ := machineconfig.SelectClusterConfig(cluster, configs.Items) // The TalosClusterConfigs and TalosConfigs report the error.

	return config, nil
}

func lostBundleError(cluster *clusterv1.Cluster, because string) error {
	return &FaultError{Reason: bootstrapv1.SecretsBundleMissingReason, Err: fmt.Errorf(
		"secret %s does not exist, and %s: Ichor never regenerates secrets that are in use; restore the Secret from a backup",
		secrets.BundleName(cluster.Name), because)}
}

func hasBootstrapData(cluster *clusterv1.Cluster, bundleUser string) string {
	return fmt.Sprintf("%s of Cluster %s already has bootstrap data", bundleUser, cluster.Name)
}
