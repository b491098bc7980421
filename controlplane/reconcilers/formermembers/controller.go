// SPDX-License-Identifier: Apache-2.0

// Package formermembers watches the nodes that may have etcd data although their Machine is gone. It shuts down or
// erases one that responds, and reports a second cluster. Package former makes the decisions.
package formermembers

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	clientretry "k8s.io/client-go/util/retry"
	"k8s.io/utils/clock"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/annotations"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/former"
)

const (
	// ProbeTimeout is the timeout for the Reconciler's pool. Most former members are off, and each probe of one lasts that long.
	ProbeTimeout = 5 * time.Second

	// fastInterval finds a member from before a restore before its etcd has a quorum. One that etcd has removed can never get one.
	fastInterval, slowInterval = 2 * time.Second, 30 * time.Second

	// quietPeriod is how long a second cluster must stay unseen to count as ended. A virtual IP may lead to either.
	quietPeriod = time.Minute
)

// Reconciler watches the former members of each TalosControlPlane.
type Reconciler struct {
	// Client reads from the cache and writes. APIReader reads live, and Metadata reads the versions of Secrets.
	Client              client.Client
	APIReader, Metadata client.Reader

	Recorder events.EventRecorder
	Secrets  *clustersecrets.Keeper
	Talos    *talos.Pool
	Clock    clock.PassiveClock

	// WatchFilter is the value of the watch-filter label on the TalosControlPlanes to reconcile. Empty selects all.
	WatchFilter string

	// lastServed holds the time at which a second cluster was last seen, by the key of its TalosControlPlane.
	lastServed sync.Map
}

// SetupWithManager adds the reconciler to the manager. Nodes are polled.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	return ctrl.NewControllerManagedBy(mgr).Named("formermembers").WithOptions(retry.Within(slowInterval, mgr, options)).
		For(&controlplanev1.TalosControlPlane{}, builder.WithPredicates(predicate.AnnotationChangedPredicate{})).
		Complete(r)
}

// Reconcile probes the former etcd members once. It only logs a failure, so that no backoff delays the next probe.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	tcp := &controlplanev1.TalosControlPlane{}
	if err := r.Client.Get(ctx, request.NamespacedName, tcp); client.IgnoreNotFound(err) != nil {
		return ctrl.Result{}, err
	}

	members, err := former.Read(tcp.Annotations)
	secondClusterReported := metav1.HasAnnotation(tcp.ObjectMeta, controlplanev1.SecondClusterAnnotation)

	if (len(members) == 0 && !secondClusterReported) || !tcp.DeletionTimestamp.IsZero() || !watchfilter.Selects(r.WatchFilter, tcp) {
		r.lastServed.Delete(request.NamespacedName)
		r.Talos.Forget(request.NamespacedName)

		return ctrl.Result{}, err
	}

	if err := r.reconcile(ctx, tcp, members); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to check the former etcd members; retrying")
	}

	if secondClusterReported || slices.ContainsFunc(members, func(m former.Member) bool { return m.Restore }) {
		return ctrl.Result{RequeueAfter: fastInterval}, nil
	}

	return ctrl.Result{RequeueAfter: slowInterval}, nil
}

func (r *Reconciler) reconcile(ctx context.Context, tcp *controlplanev1.TalosControlPlane, members former.Members) error {
	cluster, err := util.GetOwnerCluster(ctx, r.Client, tcp.ObjectMeta)
	if cluster == nil || annotations.IsPaused(cluster, tcp) {
		return client.IgnoreNotFound(err)
	}

	w, err := r.newWatch(ctx, cluster, tcp, members)
	if err != nil {
		return err
	}

	var (
		forgotten []string
		errs      []error
		serving   string
	)

	for i, result := range w.visitAll(ctx, members) {
		if result.action == former.Forget {
			forgotten = append(forgotten, members[i].Machine)
		} else {
			serving = cmp.Or(serving, result.serving)
		}

		errs = append(errs, result.err)
	}

	report := r.secondClusterReport(tcp, serving)
	if len(forgotten) > 0 || report != tcp.Annotations[controlplanev1.SecondClusterAnnotation] {
		errs = append(errs, r.save(ctx, client.ObjectKeyFromObject(tcp), forgotten, report))
	}

	return errors.Join(errs...)
}

// secondClusterReport returns the next value of the SecondCluster annotation, which warns that a former member serves
// old data. serving is that warning from this pass, or "". The first warning is emitted as an event, and is kept until
// no pass has had one for quietPeriod.
func (r *Reconciler) secondClusterReport(tcp *controlplanev1.TalosControlPlane, serving string) string {
	key := client.ObjectKeyFromObject(tcp)
	now := r.Clock.Now()
	reported := tcp.Annotations[controlplanev1.SecondClusterAnnotation]

	if serving != "" {
		r.lastServed.Store(key, now)

		if reported == "" {
			r.Recorder.Eventf(tcp, nil, corev1.EventTypeWarning, controlplanev1.PlanSecondClusterReason, "Watch", "%s", serving)
		}

		return cmp.Or(reported, serving)
	}

	stored, _ := r.lastServed.LoadOrStore(key, now)
	if last, _ := stored.(time.Time); now.Sub(last) >= quietPeriod {
		return ""
	}

	return reported
}

// save drops the forgotten members and stores the report. It retries conflicts, so that no probe result is lost.
func (r *Reconciler) save(ctx context.Context, key client.ObjectKey, forgotten []string, report string) error {
	return clientretry.RetryOnConflict(clientretry.DefaultBackoff, func() error {
		tcp := &controlplanev1.TalosControlPlane{}
		if err := r.APIReader.Get(ctx, key, tcp); err != nil {
			return client.IgnoreNotFound(err)
		}

		changed := tcp.DeepCopy()
		members, _ := former.Read(tcp.Annotations) // Reconcile reports an invalid list.

		slices.DeleteFunc(members, func(m former.Member) bool { return slices.Contains(forgotten, m.Machine) }).Store(&changed.ObjectMeta)
		delete(changed.Annotations, controlplanev1.SecondClusterAnnotation)

		if report != "" {
			metav1.SetMetaDataAnnotation(&changed.ObjectMeta, controlplanev1.SecondClusterAnnotation, report)
		}

		return r.Client.Patch(ctx, changed, objects.IfUnchanged(tcp))
	})
}
