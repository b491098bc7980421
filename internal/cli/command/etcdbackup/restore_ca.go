// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// checkBundleWritable fails if the bundle Secret would not accept a new etcd CA.
func (r *restoration) checkBundleWritable(ctx context.Context) error {
	return retry.RetryOnConflict(retry.DefaultRetry, func() error { return r.writeEtcdCA(ctx, client.DryRunAll) })
}

// renewEtcdCA gives the cluster a new etcd CA, with which no former member can reach the restored etcd. Call it only
// while no control-plane Machine exists, and the controller creates none.
func (r *restoration) renewEtcdCA(ctx context.Context) error {
	return retry.RetryOnConflict(retry.DefaultRetry, func() error { return r.writeEtcdCA(ctx) })
}

// writeEtcdCA stores a new etcd CA in the bundle Secret, and then in <cluster>-etcd if that exists and is mutable.
func (r *restoration) writeEtcdCA(ctx context.Context, options ...client.PatchOption) error {
	stored, err := r.etcd.bundleSecret(ctx)
	if err != nil {
		return err
	}

	if ptr.Deref(stored.Immutable, false) {
		return fmt.Errorf("a restore stores a new etcd CA in Secret %s, which is immutable: pause the Cluster, and recreate the Secret without that field", stored.Name)
	}

	if owner := metav1.GetControllerOf(stored); owner != nil && owner.Kind != clusterv1.ClusterKind {
		return fmt.Errorf("a restore stores a new etcd CA in Secret %s, which %s %s would remove again: stop it from writing the Secret, and remove its owner reference",
			stored.Name, owner.Kind, owner.Name)
	}

	bundle, _, err := secrets.FromSecret(stored, clock.RealClock{})
	if err != nil {
		return err
	}

	derived := &corev1.Secret{}
	key := client.ObjectKey{Namespace: stored.Namespace, Name: secrets.EtcdCAName(r.etcd.Cluster.Name)}

	if err := r.etcd.Client.Get(ctx, key, derived); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("read Secret %s: %w", key.Name, err)
	}

	ca, err := secrets.NewEtcdCA(bundle, secrets.EtcdCAIn(derived), time.Now())
	if err != nil {
		return err
	}

	next, err := secrets.StoreEtcdCA(stored, bundle, ca)
	if err != nil {
		return err
	}

	if err := secrets.MarkRestored(next, r.needsFormerKeys); err != nil {
		return err
	}

	if err := r.replaceSecret(ctx, stored, next, options); err != nil || derived.Name == "" || ptr.Deref(derived.Immutable, false) {
		return err
	}

	return r.replaceSecret(ctx, derived, secrets.ReplaceCA(derived, ca), options)
}

func (r *restoration) replaceSecret(ctx context.Context, stored, next *corev1.Secret, options []client.PatchOption) error {
	err := r.etcd.Client.Patch(ctx, next, client.MergeFromWithOptions(stored, client.MergeFromWithOptimisticLock{}), options...)
	if err == nil || apierrors.IsConflict(err) {
		return err
	}

	return fmt.Errorf("store a new etcd CA in Secret %s: %w", stored.Name, secrets.RedactAPIError(err))
}
