// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/version"
)

// RefuseLost says so when nodes run with secrets that no bundle holds any more. A new bundle would give every later machine a cluster of its
// own. The Cluster's status alone does not tell: it is set only when the control plane answers, and a move drops it.
func (k *Keeper) RefuseLost(ctx context.Context, cluster *clusterv1.Cluster) error {
	_, err := k.foundInstead(ctx, cluster, k.refuseLost(ctx, cluster))

	return err
}

// foundInstead returns the bundle's Secret if the fault that it is lost does not hold, and otherwise the fault, which may be nil. A machine may be
// known before the bundle that it was rendered with: the caches of Machines and of Secrets fill independently, and another process may have
// made both since the bundle was looked for.
func (k *Keeper) foundInstead(ctx context.Context, cluster *clusterv1.Cluster, fault error) (*corev1.Secret, error) {
	if ReasonOf(fault) == "" {
		return nil, fault
	}

	existing, err := k.read(ctx, keyOf(cluster, secrets.BundleName(cluster.Name)))
	if existing != nil || err != nil {
		return existing, err
	}

	return nil, fault
}

// refuseLost is RefuseLost for a bundle that is known not to exist.
func (k *Keeper) refuseLost(ctx context.Context, cluster *clusterv1.Cluster) error {
	if Initialized(cluster) {
		return lost(cluster, fmt.Sprintf("Cluster %s is initialized", cluster.Name))
	}

	return lostTo(ctx, cluster, k.carrier)
}

// refuseLostLive is refuseLost right before a bundle is made. No cache need have seen the last machine that was given one.
func (k *Keeper) refuseLostLive(ctx context.Context, cluster *clusterv1.Cluster) error {
	if err := k.refuseLost(ctx, cluster); err != nil {
		return err
	}

	return lostTo(ctx, cluster, k.liveCarrier)
}

// lostTo says so when there is a carrier of the cluster's secrets.
func lostTo(ctx context.Context, cluster *clusterv1.Cluster, find func(context.Context, *clusterv1.Cluster) (string, error)) error {
	carrier, err := find(ctx, cluster)
	if carrier == "" || err != nil {
		return err
	}

	return lost(cluster, carries(cluster, carrier))
}

// Initialized says that the cluster's control plane answers, so that its secrets must not be made anew.
func Initialized(cluster *clusterv1.Cluster) bool {
	return ptr.Deref(cluster.Status.Initialization.ControlPlaneInitialized, false)
}

// unlessNamed takes the fault back that the bundle is lost when the TalosClusterConfig names one to copy: nothing is made anew then, and a cluster that runs
// gets its secrets. The Secret may be gone since it was copied, which is no fault as long as the copy is there.
func (k *Keeper) unlessNamed(ctx context.Context, read, others reader, cluster *clusterv1.Cluster, config *bootstrapv1.TalosClusterConfig, fault error) error {
	ref := userBundle(config)
	if ReasonOf(fault) != bootstrapv1.SecretsBundleMissingReason || ref == "" || ref == secrets.BundleName(cluster.Name) {
		return fault
	}

	theirs, _, err := k.readUserBundle(ctx, read, cluster, config)
	if err != nil {
		return err
	}

	if theirs == nil {
		return &FaultError{Reason: bootstrapv1.SecretsBundleMissingReason, Err: fmt.Errorf(
			"%w, or create the missing Secret %s named in spec.secretsRef of TalosClusterConfig %s", fault, ref, config.Name)}
	}

	// Of the authority of the Talos API, which a bundle that was made from the files of Kubernetes alone has another of, no other Secret tells. Whoever
	// keeps the cluster's secrets would write a new talosconfig over it.
	talosconfig, err := others(ctx, keyOf(cluster, secrets.TalosconfigName(cluster.Name)))
	if talosconfig == nil || err != nil {
		return err
	}

	if err := secrets.CheckTalosAuthority(theirs, cluster.Name, talosconfig); err != nil {
		return &FaultError{Reason: bootstrapv1.SecretsBundleMismatchReason, Again: true, Err: fmt.Errorf(
			"TalosClusterConfig %s: spec.secretsRef: secret %s is not the bundle of the running Cluster %s: %w", config.Name, ref, cluster.Name, err)}
	}

	return nil
}

// copyForRunning copies the bundle that the user names for a cluster that runs and has none, whose machines may all have their data: nobody else needs
// it first. That of a new cluster is made with its first machine; nil means that it is still to be.
func (k *Keeper) copyForRunning(ctx context.Context, cluster *clusterv1.Cluster) (*corev1.Secret, error) {
	fault := k.RefuseLost(ctx, cluster)
	if ReasonOf(fault) != bootstrapv1.SecretsBundleMissingReason {
		return nil, fault
	}

	config, err := k.clusterConfig(ctx, cluster)
	if err != nil {
		return nil, err
	}

	if userBundle(config) == "" {
		return nil, fault
	}

	// What a bundle must have is the same for every contract.
	return k.Make(ctx, cluster, config, version.Newest())
}

// clusterConfig is the TalosClusterConfig of the cluster, as the cache has it; nil when there is none, or more than one, which is told elsewhere.
func (k *Keeper) clusterConfig(ctx context.Context, cluster *clusterv1.Cluster) (*bootstrapv1.TalosClusterConfig, error) {
	configs := &bootstrapv1.TalosClusterConfigList{}
	if err := k.client.List(ctx, configs, client.InNamespace(cluster.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list TalosClusterConfigs: %w", err)
	}

	config, err := machineconfig.SelectClusterConfig(cluster, configs.Items)
	if err != nil {
		return nil, nil //nolint:nilerr // the TalosClusterConfigs and TalosConfigs say so
	}

	return config, nil
}

func lost(cluster *clusterv1.Cluster, because string) error {
	return &FaultError{Reason: bootstrapv1.SecretsBundleMissingReason, Err: fmt.Errorf(
		"secret %s does not exist, and %s: Ichor never regenerates secrets that are in use; restore the Secret from a backup",
		secrets.BundleName(cluster.Name), because)}
}

func carries(cluster *clusterv1.Cluster, carrier string) string {
	return fmt.Sprintf("%s of Cluster %s already has bootstrap data", carrier, cluster.Name)
}
