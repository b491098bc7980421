// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// sweepAge is the minimum age of leftovers, longer than any Machine creation.
const sweepAge = 2 * time.Minute

// sweep deletes the control plane's TalosConfigs and infrastructure machines that an interrupted creation left.
func (r maintainer) sweep(ctx context.Context, seen *observation) error {
	configs := &bootstrapv1.TalosConfigList{}
	if err := r.listLabeled(ctx, seen, configs); err != nil {
		return fmt.Errorf("list TalosConfigs: %w", err)
	}

	var errs []error

	for i := range configs.Items {
		errs = append(errs, r.sweepOne(ctx, seen, &configs.Items[i]))
	}

	infrastructure, err := r.infrastructureMachines(ctx, seen)
	errs = append(errs, err)

	for i := range infrastructure {
		errs = append(errs, r.sweepOne(ctx, seen, &infrastructure[i]))
	}

	return errors.Join(errs...)
}

// infrastructureMachines lists the control plane's objects of the current template's kind only.
func (r maintainer) infrastructureMachines(ctx context.Context, seen *observation) ([]metav1.PartialObjectMetadata, error) {
	if seen.template.metadata == nil {
		return nil, nil
	}

	kind := seen.infrastructureKind()
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))

	err := seen.kinds.try(ctx, kind.GroupKind(), func(ctx context.Context) error { return r.listLabeled(ctx, seen, list) })
	if err != nil {
		return nil, fmt.Errorf("list %sList: %w", kind.Kind, err)
	}

	for i := range list.Items {
		list.Items[i].SetGroupVersionKind(kind)
	}

	return list.Items, nil
}

func (r maintainer) listLabeled(ctx context.Context, seen *observation, list client.ObjectList) error {
	return r.client.List(ctx, list, client.InNamespace(seen.controlPlane.Namespace),
		client.MatchingLabels{clusterv1.ClusterNameLabel: seen.clusterName, clusterv1.MachineControlPlaneLabel: ""})
}

// sweepOne deletes an object that was created for a Machine whose own creation then failed.
func (r maintainer) sweepOne(ctx context.Context, seen *observation, object client.Object) error {
	// Restored objects may arrive before their Machines. They are spared because their owner reference has an old UID.
	if seen.machine(object.GetName()) != nil || !ownedBy(object, seen.controlPlane) || metav1.GetControllerOf(object) != nil ||
		!object.GetDeletionTimestamp().IsZero() || seen.snapshot.Now.Sub(object.GetCreationTimestamp().Time) < sweepAge {
		return nil
	}

	// The Machine cache may be stale.
	err := r.live.Get(ctx, client.ObjectKeyFromObject(object), &clusterv1.Machine{})
	if !apierrors.IsNotFound(err) {
		return err
	}

	unchanged := client.Preconditions{UID: new(object.GetUID()), ResourceVersion: new(object.GetResourceVersion())}
	if err := r.client.Delete(ctx, object, unchanged); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("clean up after the failed creation of Machine %s: %w", object.GetName(), err)
	}

	ctrl.LoggerFrom(ctx).Info("Cleaned up after a failed Machine creation", "name", object.GetName())

	return nil
}
