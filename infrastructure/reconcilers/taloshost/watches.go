// SPDX-License-Identifier: Apache-2.0

package taloshost

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/infrastructure/internal/index"
	"github.com/maesh-dev/ichor/internal/controller/lru"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const maxBundles = 256

// SetupWithManager adds the reconciler. Each reconcile probes the host, so status updates trigger as few as possible.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	r.bundles = lru.New[string, *secrets.Bundle](maxBundles)

	specChanged := builder.WithPredicates(predicate.GenerationChangedPredicate{})
	objectChanged := builder.WithPredicates(objects.Edited)

	return ctrl.NewControllerManagedBy(mgr).Named("taloshost").WithOptions(options).
		For(&infrastructurev1.TalosHost{}, objectChanged).
		Watches(&infrastructurev1.TalosHost{}, handler.EnqueueRequestsFromMapFunc(r.sharingAddress), specChanged).
		Watches(&infrastructurev1.TalosHostMachine{}, r.hostsBy(index.ClaimedBy), objectChanged).
		Watches(&clusterv1.Machine{}, r.hostsBy(index.Machine), builder.WithPredicates(objects.Updated(machineChanged))).
		Watches(&clusterv1.Cluster{}, r.hostsBy(index.Cluster), specChanged).
		Watches(&clusterv1.Cluster{}, handler.Funcs{DeleteFunc: r.forgetCredentials}).
		Complete(r)
}

func machineChanged(before, after *clusterv1.Machine) bool {
	return before.Labels[infrastructurev1.HostLabel] != after.Labels[infrastructurev1.HostLabel] ||
		before.Annotations[controlplanev1.ConsentsAnnotation] != after.Annotations[controlplanev1.ConsentsAnnotation] ||
		!ptr.Equal(before.Spec.Bootstrap.DataSecretName, after.Spec.Bootstrap.DataSecretName) || drained(before) != drained(after)
}

func (r *Reconciler) forgetCredentials(_ context.Context, e event.DeleteEvent, _ workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	r.Talos.Forget(client.ObjectKeyFromObject(e.Object))
}

// hostsBy enqueues the hosts whose field names the changed object.
func (r *Reconciler) hostsBy(field index.Field) handler.EventHandler {
	return handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, changed client.Object) []reconcile.Request {
		return r.requests(ctx, changed.GetNamespace(), field, changed.GetName())
	})
}

func (r *Reconciler) sharingAddress(ctx context.Context, changed client.Object) (requests []reconcile.Request) {
	host, _ := changed.(*infrastructurev1.TalosHost)

	for _, address := range index.Addresses(host) {
		requests = append(requests, r.requests(ctx, metav1.NamespaceAll, index.Address, address)...)
	}

	return requests
}

func (r *Reconciler) requests(ctx context.Context, namespace string, field index.Field, value string) []reconcile.Request {
	return objects.Requests(ctx, r.Client, &infrastructurev1.TalosHostList{}, namespace, objects.All, client.MatchingFields{string(field): value})
}
