// SPDX-License-Identifier: Apache-2.0

// Package reconcilers reconciles SimClusters, SimMachines, SimMachinePools and SimRemediations. It is not pure.
package reconcilers

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kerrors "k8s.io/apimachinery/pkg/util/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/cluster-api/util/finalizers"
	"sigs.k8s.io/cluster-api/util/patch"
	"sigs.k8s.io/cluster-api/util/paused"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
)

// provider holds what all reconcilers use.
type provider struct {
	client client.Client
	// secrets reads Secrets, which no cache should hold.
	secrets client.Reader
	farm    *machines.Farm
}

// Add adds all reconcilers to a manager. They keep their machines in the farm.
func Add(ctx context.Context, mgr ctrl.Manager, farm *machines.Farm) error {
	p := &provider{client: mgr.GetClient(), secrets: mgr.GetAPIReader(), farm: farm}

	return errors.Join(simClusters{p}.addTo(ctx, mgr), simMachinePools{p}.addTo(ctx, mgr), simMachines{p}.addTo(mgr), simRemediations{p}.addTo(mgr))
}

// write writes an object's changes since helper was created. It ignores NotFound for an object that is being deleted,
// because the cache still shows such an object briefly after its last finalizer is removed.
func write(ctx context.Context, helper *patch.Helper, object client.Object) error {
	err := helper.Patch(ctx, object, patch.WithOwnedConditions{Conditions: []string{infrav1.ReadyCondition, clusterv1.PausedCondition}})
	if err == nil || object.GetDeletionTimestamp().IsZero() {
		return err
	}

	if all, ok := errors.AsType[kerrors.Aggregate](err); ok {
		err = all
	}

	return kerrors.FilterOut(err, apierrors.IsNotFound)
}

// reconcileWith calls maintain, or remove if the object is being deleted, and then writes the object's changes. It
// calls neither while the object is paused or still lacks its finalizer.
func (p *provider) reconcileWith(
	ctx context.Context, cluster *clusterv1.Cluster, object paused.ConditionSetter, finalizer string, maintain, remove func() (ctrl.Result, error),
) (ctrl.Result, error) {
	if stop, changed, err := paused.EnsurePausedCondition(ctx, p.client, cluster, object); err != nil || stop || changed {
		return ctrl.Result{}, err
	}

	step := remove

	if object.GetDeletionTimestamp().IsZero() {
		step = maintain

		if added, err := finalizers.EnsureFinalizer(ctx, p.client, object, finalizer); err != nil || added {
			return ctrl.Result{}, err
		}
	}

	helper, err := patch.NewHelper(object, p.client)
	if err != nil {
		return ctrl.Result{}, err
	}

	result, err := step()

	return result, errors.Join(err, write(ctx, helper, object))
}

// setReady sets the Ready condition.
func setReady(object conditions.Setter, status metav1.ConditionStatus, reason, message string) {
	conditions.Set(object, metav1.Condition{Type: infrav1.ReadyCondition, Status: status, Reason: reason, Message: message})
}
