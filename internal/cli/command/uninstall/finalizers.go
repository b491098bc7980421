// SPDX-License-Identifier: Apache-2.0

package uninstall

import (
	"context"
	"errors"
	"fmt"
	"io"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/console"
)

// finalizers are Ichor's, with the kinds that have them. A manager that still runs adds its own again.
var finalizers = []struct {
	kind schema.GroupVersionKind
	name string
}{
	{controlplanev1.GroupVersion.WithKind("TalosControlPlane"), controlplanev1.TalosControlPlaneFinalizer},
	{infrastructurev1.GroupVersion.WithKind(infrastructurev1.TalosHostMachineKind), infrastructurev1.Finalizer},
	{infrastructurev1.GroupVersion.WithKind(infrastructurev1.TalosHostKind), infrastructurev1.Finalizer},
}

// removeFinalizers removes those of Ichor, with which no Cluster or namespace could be deleted after the uninstall.
func (o *Options) removeFinalizers(ctx context.Context, c client.Client, namespace string, out io.Writer) error {
	if o.AllNamespaces {
		namespace = metav1.NamespaceAll
	}

	var errs []error

	for _, each := range finalizers {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(each.kind)

		if err := c.List(ctx, list, client.InNamespace(namespace)); err != nil && !meta.IsNoMatchError(err) {
			return fmt.Errorf("list %ss in the management cluster: %w", each.kind.Kind, err)
		}

		for i := range list.Items {
			if object := &list.Items[i]; o.Cluster == "" || clusterOf(object) == o.Cluster {
				errs = append(errs, retry.RetryOnConflict(retry.DefaultRetry, func() error { return o.removeFinalizer(ctx, c, object, each.name, out) }))
			}
		}
	}

	return errors.Join(errs...)
}

// clusterOf returns the name of an object's Cluster. A TalosHost has it only in its claim.
func clusterOf(object *unstructured.Unstructured) string {
	if claimedFor, found, _ := unstructured.NestedString(object.Object, "status", "claim", "clusterName"); found {
		return claimedFor
	}

	return object.GetLabels()[clusterv1.ClusterNameLabel]
}

func (o *Options) removeFinalizer(ctx context.Context, c client.Client, object *unstructured.Unstructured, finalizer string, out io.Writer) error {
	key := client.ObjectKeyFromObject(object)
	name := object.GetKind() + " " + key.String()

	if err := c.Get(ctx, key, object); err != nil || !controllerutil.ContainsFinalizer(object, finalizer) {
		return client.IgnoreNotFound(err)
	}

	if object.GetDeletionTimestamp() != nil && !o.IncludeDeleting {
		return console.Finding(fmt.Errorf("skipped %s, which is being deleted: to let that finish without Ichor, use --include-deleting", name))
	}

	verb := "would remove"

	if !o.DryRun {
		patch := client.MergeFromWithOptions(object.DeepCopy(), client.MergeFromWithOptimisticLock{})
		controllerutil.RemoveFinalizer(object, finalizer)

		// The control plane must still outlast its Machines, because Cluster API cannot delete them without their Cluster.
		if finalizer == controlplanev1.TalosControlPlaneFinalizer && object.GetDeletionTimestamp() == nil {
			controllerutil.AddFinalizer(object, metav1.FinalizerDeleteDependents)
		}

		if err := c.Patch(ctx, object, patch); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("remove the finalizer of %s: %w", name, err)
		}

		verb = "removed"
	}

	_, err := fmt.Fprintf(out, "%s: %s finalizer %s\n", name, verb, finalizer)

	return err
}
