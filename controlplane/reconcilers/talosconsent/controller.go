// SPDX-License-Identifier: Apache-2.0

// Package talosconsent delivers each TalosConsent into the record of the Machine, TalosControlPlane or Cluster that asks
// for it, and keeps those records tidy. Whatever has asked reads only the record, and removes what it has used.
package talosconsent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/offers"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/controller/storageguard"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
)

// +kubebuilder:rbac:groups=controlplane.ichor.maesh.dev,resources=talosconsents,verbs=get;list;watch;delete

const (
	// pendingInterval is how often a TalosConsent that is not delivered is checked again.
	pendingInterval = 5 * time.Second

	// expiryInterval is how often the records are checked for entries that have expired.
	expiryInterval = time.Hour

	// historyKind is the kind of the history entries of consents.
	historyKind = "Consent"
)

// Reconciler handles the consents of each Cluster.
type Reconciler struct {
	// Client reads from the cache and writes. APIReader reads live.
	Client    client.Client
	APIReader client.Reader

	Recorder events.EventRecorder
	Clock    clock.PassiveClock

	// WatchFilter is the value of the watch-filter label on the Clusters to reconcile. Empty selects all.
	WatchFilter string

	// unoffered holds since when the ID of a TalosConsent has not been offered, by the key of the Cluster and its name.
	unoffered sync.Map
}

// SetupWithManager adds the reconciler to the manager.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	labeled := handler.EnqueueRequestsFromMapFunc(objects.LabeledCluster)
	named := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, object client.Object) []ctrl.Request {
		consent, _ := object.(*controlplanev1.TalosConsent)

		return []ctrl.Request{{NamespacedName: client.ObjectKey{Namespace: consent.Namespace, Name: consent.Spec.ClusterName}}}
	})
	withConsents := builder.WithPredicates(predicate.NewPredicateFuncs(hasConsents), predicate.AnnotationChangedPredicate{})

	return ctrl.NewControllerManagedBy(mgr).Named("talosconsent").WithOptions(retry.Within(time.Minute, mgr, options)).
		For(&clusterv1.Cluster{}, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&controlplanev1.TalosConsent{}, named).
		Watches(&controlplanev1.TalosControlPlane{}, labeled, withConsents).
		Watches(&clusterv1.Machine{}, labeled, withConsents).
		Complete(r)
}

// Reconcile handles the consents of one Cluster. While that is paused, all but a take-over stay as they are.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	pending, err := r.pending(ctx, request.NamespacedName)
	if err != nil {
		return ctrl.Result{}, err
	}

	cluster, err := objects.Find[clusterv1.Cluster](ctx, r.Client, request.Namespace, request.Name)
	if err != nil {
		return ctrl.Result{}, err
	}

	if cluster == nil {
		return next(pending, false), r.rejectOverdue(ctx, request.NamespacedName, pending)
	}

	tcp, err := storageguard.ControlPlaneOf(ctx, r.Client, cluster)
	if err != nil || !watchfilter.Selects(r.WatchFilter, cluster) {
		return ctrl.Result{}, err
	}

	due := xslices.Filter(pending, func(consent controlplanev1.TalosConsent) bool { return !offers.Deferred(cluster, tcp, consent.Spec.ID) })
	unoffered, deliveryErr := r.deliverAll(ctx, cluster, tcp, due)
	rejectionErr := r.rejectOverdue(ctx, request.NamespacedName, unoffered)

	if annotations.IsPaused(cluster, tcp) {
		return retry.OnConflict(next(pending, false), errors.Join(deliveryErr, rejectionErr))
	}

	hasRecords, tidyErr := r.tidyAll(ctx, cluster, tcp)

	return retry.OnConflict(next(unoffered, hasRecords), errors.Join(deliveryErr, tidyErr, rejectionErr))
}

func (r *Reconciler) pending(ctx context.Context, cluster client.ObjectKey) ([]controlplanev1.TalosConsent, error) {
	list := &controlplanev1.TalosConsentList{}
	if err := r.Client.List(ctx, list, client.InNamespace(cluster.Namespace)); err != nil {
		return nil, fmt.Errorf("list TalosConsents: %w", err)
	}

	return slices.DeleteFunc(list.Items, func(consent controlplanev1.TalosConsent) bool {
		return consent.Spec.ClusterName != cluster.Name || !consent.DeletionTimestamp.IsZero()
	}), nil
}

func next(pending []controlplanev1.TalosConsent, hasRecords bool) ctrl.Result {
	switch {
	case len(pending) > 0:
		return ctrl.Result{RequeueAfter: pendingInterval}
	case hasRecords:
		return ctrl.Result{RequeueAfter: expiryInterval}
	default:
		return ctrl.Result{}
	}
}
