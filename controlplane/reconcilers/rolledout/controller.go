// SPDX-License-Identifier: Apache-2.0

// Package rolledout sets the RolledOut condition of the settings: TalosClusterConfigs, TalosConfigPatches and
// TalosStorages. It also sets that of a Cluster with a ClusterClass.
//
// A GitOps tool assesses each object alone, right after it has applied a commit. The TalosControlPlane still reports
// the previous rollout then, and only the edited object shows by its generation that its status is stale. That object
// therefore has to report the rollout.
package rolledout

import (
	"context"
	"errors"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/targeting"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// +kubebuilder:rbac:groups=bootstrap.ichor.maesh.dev,resources=talosclusterconfigs/status;talosconfigpatches/status;talosstorages/status,verbs=patch

// Reconciler reports on the settings of one namespace at a time.
type Reconciler struct {
	Client client.Client
	Inputs *inputs.Reader

	// WatchFilter is the value of the watch-filter label on the settings to report on. Empty: all.
	WatchFilter string
}

type object interface {
	client.Object
	conditions.Setter
}

// setting is the cache's own object, which must not be modified.
type setting struct {
	object object
	target bootstrapv1.ClusterTargeting
}

// SetupWithManager adds the reconciler to the manager.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	namespace := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, changed client.Object) []ctrl.Request {
		return []ctrl.Request{{NamespacedName: client.ObjectKey{Name: changed.GetNamespace()}}}
	})

	return ctrl.NewControllerManagedBy(mgr).Named("rolledout").WithOptions(retry.Within(time.Minute, mgr, options)).
		Watches(&bootstrapv1.TalosClusterConfig{}, namespace).
		Watches(&bootstrapv1.TalosConfigPatch{}, namespace).
		Watches(&bootstrapv1.TalosStorage{}, namespace).
		Watches(&controlplanev1.TalosControlPlane{}, namespace).
		Watches(&clusterv1.Cluster{}, namespace, builder.WithPredicates(predicate.Funcs{UpdateFunc: rolledOutChanged})).
		Complete(r)
}

func rolledOutChanged(e event.UpdateEvent) bool {
	before := e.ObjectOld.(object)
	after := e.ObjectNew.(object)

	return conditions.IsTrue(before, controlplanev1.RolledOutCondition) != conditions.IsTrue(after, controlplanev1.RolledOutCondition)
}

// Reconcile updates the settings in the namespace that the request names.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	// The settings are read before the revision, so that none is newer than the revision that the plans are compared with.
	settings, err := r.unfinished(ctx, request.Name)
	if err != nil || len(settings) == 0 {
		return ctrl.Result{}, err
	}

	clusters, err := r.observe(ctx, request.Name)
	if err != nil {
		return ctrl.Result{}, err
	}

	for _, s := range settings {
		err = errors.Join(err, report(ctx, r.Client, s.object, conditionOf(s, clusters)))
	}

	return retry.OnConflict(ctrl.Result{}, err)
}

// unfinished lists the TalosClusterConfigs, patches and TalosStorages whose current generation is not rolled out yet.
// The others are left alone, or each later rollout would write to all of them.
func (r *Reconciler) unfinished(ctx context.Context, namespace string) (settings []setting, _ error) {
	configs := &bootstrapv1.TalosClusterConfigList{}
	patches := &bootstrapv1.TalosConfigPatchList{}
	storages := &bootstrapv1.TalosStorageList{}
	if err := r.list(ctx, namespace, configs, patches, storages); err != nil {
		return nil, err
	}

	add := func(o object, target bootstrapv1.ClusterTargeting) {
		finished := conditions.IsTrue(o, controlplanev1.RolledOutCondition) && isCurrent(o, controlplanev1.RolledOutCondition)

		if !finished && !annotations.HasPaused(o) && watchfilter.Selects(r.WatchFilter, o) {
			settings = append(settings, setting{o, target})
		}
	}

	for i := range configs.Items {
		add(&configs.Items[i], configs.Items[i].Spec.ClusterTargeting)
	}

	for i := range patches.Items {
		add(&patches.Items[i], patches.Items[i].Spec.ClusterTargeting)
	}

	for i := range storages.Items {
		add(&storages.Items[i], storages.Items[i].Spec.ClusterTargeting)
	}

	return settings, nil
}

func (r *Reconciler) list(ctx context.Context, namespace string, lists ...client.ObjectList) (err error) {
	for _, list := range lists {
		err = errors.Join(err, r.Client.List(ctx, list, client.InNamespace(namespace), client.UnsafeDisableDeepCopy))
	}

	return err
}

// report patches the condition if it changed, with an optimistic lock because another controller writes the others.
func report(ctx context.Context, c client.StatusClient, before object, condition metav1.Condition) error {
	condition.ObservedGeneration = before.GetGeneration()

	if all := slices.Clone(before.GetConditions()); !meta.SetStatusCondition(&all, condition) {
		return nil
	}

	changed := before.DeepCopyObject().(object)
	conditions.Set(changed, condition)

	return client.IgnoreNotFound(c.Status().Patch(ctx, changed, objects.IfUnchanged(before)))
}

// progress is how far one Cluster is with the current settings.
type progress struct {
	cluster *clusterv1.Cluster
	reason  string

	// referenced has the names in the spec.patchRefs of its TalosConfigs.
	referenced map[string]bool
}

// observe returns the rollout progress of each Cluster that has a TalosControlPlane, by Cluster name.
func (r *Reconciler) observe(ctx context.Context, namespace string) (map[string]progress, error) {
	revision, _, err := r.Inputs.Revision(ctx, namespace)
	if err != nil {
		return nil, err
	}

	clusters := &clusterv1.ClusterList{}
	configs := &bootstrapv1.TalosConfigList{}
	if err := r.list(ctx, namespace, clusters, configs); err != nil {
		return nil, err
	}

	found := map[string]progress{}

	for i := range clusters.Items {
		cluster := &clusters.Items[i]

		tcp, err := objects.Find[controlplanev1.TalosControlPlane](ctx, r.Client, namespace, cluster.Spec.ControlPlaneRef.Name)
		if err != nil {
			return nil, err
		}

		if tcp == nil || cluster.Spec.ControlPlaneRef.APIGroup != controlplanev1.GroupVersion.Group {
			continue
		}

		found[cluster.Name] = progress{cluster, reasonOf(cluster, tcp, revision), map[string]bool{}}
	}

	for i := range configs.Items {
		for _, ref := range configs.Items[i].Spec.PatchRefs {
			if p, ok := found[configs.Items[i].Labels[clusterv1.ClusterNameLabel]]; ok {
				p.referenced[ref.Name] = true
			}
		}
	}

	return found, nil
}

// reasonOf returns the RolledOut reason for a cluster. It is RolloutPendingReason while the control plane or Cluster
// still reports the previous rollout as finished. That state must end by itself, because Argo CD's next sync wave waits
// for it, so a paused cluster is never pending.
func reasonOf(cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, revision string) string {
	plan := schedule.SummaryOf(tcp)

	reason := controlplanev1.RolloutInProgressReason
	if plan.Settings == revision {
		reason = controlplane.RolledOut(plan.Reason, "").Reason
	}

	stillShowsRolledOut := conditions.IsTrue(tcp, controlplanev1.RolledOutCondition) || (reportsOn(cluster) && conditions.IsTrue(cluster, controlplanev1.RolledOutCondition))

	if reason != controlplanev1.RolledOutReason && stillShowsRolledOut && !annotations.IsPaused(cluster, tcp) {
		return controlplanev1.RolloutPendingReason
	}

	return reason
}

// conditionOf returns a setting's RolledOut condition, without details that change during a rollout. It is true while
// no Cluster uses the setting, so that a GitOps tool goes on to create the Cluster.
func conditionOf(s setting, clusters map[string]progress) metav1.Condition {
	_, isPatch := s.object.(*bootstrapv1.TalosConfigPatch)
	names := map[string][]string{}

	for name, p := range clusters {
		if targeting.Matches(s.target, s.object.GetNamespace(), p.cluster) || (isPatch && p.referenced[s.object.GetName()]) {
			names[p.reason] = append(names[p.reason], name)
		}
	}

	for _, reason := range []string{controlplanev1.RolloutStoppedReason, controlplanev1.RolloutPendingReason, controlplanev1.RolloutInProgressReason} {
		if len(names[reason]) > 0 {
			return metav1.Condition{
				Type: controlplanev1.RolledOutCondition, Status: metav1.ConditionFalse, Reason: reason,
				Message: "The rollout in Cluster " + prose.Names(names[reason]) + " has not finished; see " + prose.PlanOf(s.object.GetNamespace(), names[reason]...),
			}
		}
	}

	return controlplane.RolledOut(controlplanev1.PlanUpToDateReason, "")
}
