// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos/nodeaddress"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Keep ensures that the derived Secrets exist and match the bundle. It renews the talosconfig at half its lifetime and on
// a CA change. next is when to call again, or zero for never. Keep skips a cluster that has no bundle yet.
// Problems that the user must fix are a *FaultError, including a lost bundle unless a TalosClusterConfig names one to copy.
func (k *Keeper) Keep(ctx context.Context, cluster *clusterv1.Cluster) (next time.Time, err error) {
	secret, err := k.Find(ctx, cluster)
	if err != nil {
		return time.Time{}, err
	}

	if secret == nil {
		if secret, err = k.copyForRunning(ctx, cluster); secret == nil || err != nil {
			return time.Time{}, err
		}
	}

	if secret, err = k.spreadEtcdCA(ctx, cluster, secret); err != nil {
		return time.Time{}, err
	}

	bundle, err := k.Read(secret)
	if err != nil {
		return time.Time{}, err
	}

	if err := k.ensure(ctx, cluster, secret, bundle, ""); err != nil {
		return time.Time{}, err
	}

	talosconfig, err := k.find(ctx, keyOf(cluster, secrets.TalosconfigName(cluster.Name)))
	if talosconfig == nil || err != nil {
		return time.Time{}, err
	}

	rotation, err := secrets.RotationOf(secret)
	if err != nil {
		return time.Time{}, invalid(err)
	}

	if err := k.followRotation(ctx, cluster, bundle, rotation); err != nil {
		return time.Time{}, err
	}

	return k.renew(ctx, cluster, bundle, rotation, talosconfig)
}

// renew reissues the talosconfig if needed and updates its endpoints. It returns when the next renewal is due.
func (k *Keeper) renew(ctx context.Context, cluster *clusterv1.Cluster, bundle *secrets.Bundle, rotation secrets.Rotation, secret *corev1.Secret,
) (time.Time, error) {
	now := k.clock.Now()
	review := rotation.ReviewTalosconfig(secret, cluster.Name, bundle, now)
	wanted := secret.DeepCopy()

	switch {
	case review.Foreign:
		return time.Time{}, mismatch(fmt.Errorf(
			"secret %s: key %q: %s; it is user-managed and was not renewed: delete the Secret to regenerate it",
			secret.Name, secrets.TalosconfigKey, review.Reason))
	case review.Renew:
		if err := k.reissue(cluster, bundle, rotation, wanted, review.Reason); err != nil {
			return time.Time{}, err
		}
	}

	endpointsChanged, err := k.setEndpoints(ctx, cluster, wanted)
	if err != nil {
		return time.Time{}, err
	}

	if !review.Renew && !endpointsChanged {
		return review.Next, nil
	}

	// The optimistic lock preserves concurrent writes, so only one of two renewals succeeds.
	if err := k.client.Patch(ctx, wanted, objects.IfUnchanged(secret)); err != nil {
		return time.Time{}, redactedWriteError(wanted, "renew", err)
	}

	if review.Renew {
		k.recorder.Eventf(cluster, wanted, corev1.EventTypeNormal, EventTalosconfigRenewed, actionRenew,
			"Renewed the client certificate in Secret %s: %s", wanted.Name, review.Reason)
		ctrl.LoggerFrom(ctx).Info("Renewed the Talos API client certificate", "Secret", klog.KObj(wanted), "because", review.Reason)
	}

	return secrets.ReviewTalosconfig(wanted, cluster.Name, bundle, now).Next, nil
}

// reissue puts a new client certificate into the talosconfig.
func (k *Keeper) reissue(cluster *clusterv1.Cluster, bundle *secrets.Bundle, rotation secrets.Rotation, secret *corev1.Secret, because string,
) error {
	if ptr.Deref(secret.Immutable, false) {
		return mismatch(fmt.Errorf("secret %s: key %q: %s, but the Secret is immutable: delete it to regenerate it",
			secret.Name, secrets.TalosconfigKey, because))
	}

	data, err := secrets.RenewTalosconfig(secret.Data[secrets.TalosconfigKey], bundle, cluster.Name, talosconfigLifetime, k.clock.Now())
	if err == nil {
		data, err = rotation.Trusting(data, cluster.Name)
	}

	if err == nil {
		err = secrets.SetTalosconfig(secret, cluster.Name, data)
	}

	if err != nil {
		return invalid(err)
	}

	return nil
}

// setEndpoints sets the endpoints of a talosconfig Secret and reports whether they changed. They are those of the
// TalosClusterConfig, or else the addresses of the control-plane Machines.
func (k *Keeper) setEndpoints(ctx context.Context, cluster *clusterv1.Cluster, secret *corev1.Secret) (bool, error) {
	if secret.Name != secrets.TalosconfigName(cluster.Name) || ptr.Deref(secret.Immutable, false) {
		return false, nil
	}

	config, err := k.clusterConfig(ctx, cluster)
	if err != nil {
		return false, err
	}

	reach := nodeaddress.Selector{Endpoint: apiendpoint.InUse(cluster).Host}
	if config != nil {
		reach.API = config.Spec.TalosAPI
	}

	if len(reach.API.Endpoints) > 0 {
		return secrets.GiveEndpoints(secret, cluster.Name, reach.API.Endpoints)
	}

	list := &clusterv1.MachineList{}
	if err := k.client.List(ctx, list, client.InNamespace(cluster.Namespace), client.UnsafeDisableDeepCopy,
		client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}, client.HasLabels{clusterv1.MachineControlPlaneLabel}); err != nil {
		return false, fmt.Errorf("list control-plane Machines: %w", err)
	}

	// Keep the old endpoints during a move or restore, while the TalosClusterConfig or the Machines' status is missing.
	addresses := reach.Preferred(list.Items)
	if len(addresses) == 0 && (config == nil || len(list.Items) > 0) {
		return false, nil
	}

	return secrets.GiveEndpoints(secret, cluster.Name, addresses)
}
