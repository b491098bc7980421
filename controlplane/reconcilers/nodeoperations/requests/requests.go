// SPDX-License-Identifier: Apache-2.0

// Package requests delivers the requests in a TalosNode's spec to the state on its Machine, where the executor reads them.
package requests

import (
	"cmp"
	"context"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/delivery"
)

// Reconciler reconciles each Machine together with the TalosNode of the same name.
type Reconciler struct{ Manager *scope.Manager }

// SetupWithManager adds the controller. Statuses and the steps of operations do not wake it.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	keys := append([]string{controlplanev1.RequestsAnnotation}, delivery.Retired...)

	recordChanged := objects.Updated(func(before, now *clusterv1.Machine) bool {
		return slices.ContainsFunc(keys, func(key string) bool {
			sameValue := before.Annotations[key] == now.Annotations[key]

			return !sameValue || metav1.HasAnnotation(before.ObjectMeta, key) != metav1.HasAnnotation(now.ObjectMeta, key)
		})
	})
	requestChanged := objects.Updated(func(before, now *controlplanev1.TalosNode) bool {
		sameOwners := slices.EqualFunc(before.OwnerReferences, now.OwnerReferences, func(a, b metav1.OwnerReference) bool { return a.UID == b.UID })

		return before.Spec != now.Spec || !sameOwners
	})

	return ctrl.NewControllerManagedBy(mgr).Named("nodeoperations-requests").WithOptions(options).
		For(&clusterv1.Machine{}, builder.WithPredicates(recordChanged)).
		Watches(&controlplanev1.TalosNode{}, &handler.EnqueueRequestForObject{}, builder.WithPredicates(requestChanged)).
		Complete(r)
}

// Reconcile delivers the requests of one node. It also does that during a pause, so that an abort or a cancellation
// comes before the operation's next step.
func (r *Reconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	cached, err := read(ctx, r.Manager.Client, req.NamespacedName)
	if err != nil || !cached.due() {
		return ctrl.Result{}, err
	}

	// No watch reports that the Cluster has appeared, or that its pause has ended.
	later := ctrl.Result{RequeueAfter: r.Manager.PollInterval}

	s, err := r.Manager.ScopeOf(ctx, r.Manager.Client, client.ObjectKey{Namespace: req.Namespace, Name: cached.machine.Spec.ClusterName})
	if err != nil || s == nil {
		return retry.OnConflict(later, err)
	}

	// A stale TalosNode would repeat an earlier request, and the cache has no managed fields.
	live, err := read(ctx, r.Manager.APIReader, req.NamespacedName)
	if err != nil || !live.due() {
		return ctrl.Result{}, err
	}

	// A retry writes other objects, which a move may not have brought yet.
	if live.Retry.ID != "" && s.Paused() {
		live.node.Spec.Retry = ""
		if live.Decision, err = delivery.Decide(live.machine, live.node); err != nil {
			return ctrl.Result{}, err
		}

		return retry.OnConflict(later, live.execute(ctx, s))
	}

	return retry.OnConflict(ctrl.Result{}, live.execute(ctx, s))
}

// pending is a Machine and its TalosNode, with what is left to deliver. Each is nil if it does not exist.
type pending struct {
	delivery.Decision

	machine *clusterv1.Machine
	node    *controlplanev1.TalosNode
}

// read reads the Machine first, so that the TalosNode is at least as new as the values that the Machine has received.
func read(ctx context.Context, reader client.Reader, key client.ObjectKey) (p pending, err error) {
	p.machine, err = objects.Find[clusterv1.Machine](ctx, reader, key.Namespace, key.Name)
	if p.machine == nil || !nodeops.Covers(p.machine) {
		return p, err
	}

	if p.node, err = objects.Find[controlplanev1.TalosNode](ctx, reader, key.Namespace, key.Name); err != nil {
		return p, err
	}

	p.Decision, err = delivery.Decide(p.machine, p.node)

	return p, err
}

func (p *pending) due() bool { return p.Changed || p.specLacksRequest() }

func (p *pending) specLacksRequest() bool {
	return p.Reboot != "" || p.Maintenance != controlplanev1.NodeMaintenance{}
}

// execute stores the decision. The write to the Machine marks a request as delivered, so the others can be repeated.
func (p *pending) execute(ctx context.Context, s *scope.Scope) error {
	if p.Retry.ID != "" {
		if err := recordRetry(ctx, s, &p.Retry); err != nil {
			return err
		}
	}

	if p.Changed {
		if err := s.Client.Patch(ctx, p.Machine, objects.IfUnchanged(p.machine)); err != nil {
			return client.IgnoreNotFound(err)
		}
	}

	if !p.specLacksRequest() {
		return nil
	}

	changed := p.node.DeepCopy()
	changed.Spec.Reboot = cmp.Or(p.Reboot, changed.Spec.Reboot)
	changed.Spec.Maintenance = cmp.Or(p.Maintenance, changed.Spec.Maintenance)

	return client.IgnoreNotFound(s.Client.Patch(ctx, changed, objects.IfUnchanged(p.node)))
}

// recordRetry adds a retry to the history, and ends the failures of deleted Machines, which have no TalosNode to set.
// A Machine that has inherited such a failure keeps it until its own retry.
func recordRetry(ctx context.Context, s *scope.Scope, entry *controlplanev1.HistoryEntry) error {
	entry.StartTime = metav1.NewTime(s.Clock.Now())
	entry.EndTime = entry.StartTime

	if err := history.Append(ctx, s.Client, s.Cluster, *entry); err != nil {
		return err
	}

	return disruption.UpdateFailedChanges(ctx, s.Client, s.Cluster, func(changes nodeops.FailedChanges) nodeops.FailedChanges {
		maps.DeleteFunc(changes, func(_ string, change nodeops.FailedChange) bool { return change.MachineDeleted })

		return changes
	})
}
