// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/executor"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/requests"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scheduler"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/controller/fairqueue"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;list;watch;create;update
// +kubebuilder:rbac:groups=bootstrap.ichor.maesh.dev,resources=talosconfigpatches;talosstorages,verbs=list;watch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machinedrainrules,verbs=list;watch
// +kubebuilder:rbac:groups=controlplane.ichor.maesh.dev,resources=taloshistories,verbs=list;watch;create;update;delete
// +kubebuilder:rbac:groups=controlplane.ichor.maesh.dev,resources=talosnodes,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=controlplane.ichor.maesh.dev,resources=talosnodes/status,verbs=patch

const (
	schedulerName = "nodeoperations-scheduler"
	executorName  = "nodeoperations-executor"

	reconcileTimeout = 2 * time.Minute
)

// Reconciler runs the node operations of all Clusters that have a TalosControlPlane.
type Reconciler struct {
	scope.Manager
	scheduler.Dependencies
}

// SetupWithManager adds the three controllers. Only the scheduler watches inputs that Machines share.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, concurrency int) error {
	shared := &r.Manager
	reader := inputs.NewReader(r.Client, r.APIReader, r.Metadata)
	tasks := scope.NewTasks()

	options := retry.Within(r.PollInterval, mgr, fairqueue.Options(concurrency))
	options.ReconciliationTimeout = reconcileTimeout
	machineChanged := builder.WithPredicates(predicate.Funcs{UpdateFunc: machineChanged})
	specChanged := builder.WithPredicates(objects.Edited)
	ownCluster := handler.EnqueueRequestsFromMapFunc(objects.LabeledCluster)
	namespace := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, object client.Object) []reconcile.Request {
		return shared.Memories.NoteInputs(object.GetNamespace(), func(*scope.Connection) bool { return true })
	})

	schedulerErr := ctrl.NewControllerManagedBy(mgr).Named(schedulerName).WithOptions(options).
		For(&clusterv1.Cluster{}, specChanged).
		Watches(&controlplanev1.TalosControlPlane{}, ownCluster).
		Watches(&clusterv1.Machine{}, handler.EnqueueRequestsFromMapFunc(shared.Memories.NoteMachine), machineChanged).
		Watches(&corev1.ConfigMap{}, ownCluster).
		Watches(&bootstrapv1.TalosClusterConfig{}, namespace, specChanged).
		Watches(&bootstrapv1.TalosConfigPatch{}, namespace, specChanged).
		Watches(&bootstrapv1.TalosStorage{}, namespace, specChanged).
		Watches(&clusterv1.MachineDrainRule{}, namespace, specChanged).
		WatchesRawSource(r.watchReferenced(&shared.Memories, machineconfig.KindSecret)).
		WatchesRawSource(r.watchReferenced(&shared.Memories, machineconfig.KindConfigMap)).
		WatchesRawSource(r.ClusterCache.GetClusterSource(schedulerName, requestForObject)). // no work starts until the workload cluster is connected
		WatchesRawSource(&shared.SchedulerTrigger).
		Complete(scheduler.New(shared, r.Dependencies, reader, tasks))

	executorErr := ctrl.NewControllerManagedBy(mgr).Named(executorName).WithOptions(options).
		For(&clusterv1.Machine{}, machineChanged).
		Owns(&bootstrapv1.TalosConfig{}).
		Watches(&corev1.ConfigMap{}, handler.Funcs{
			CreateFunc: func(_ context.Context, e event.CreateEvent, queue scope.Queue) {
				wakeGranted(queue, &corev1.ConfigMap{}, e.Object)
			},
			UpdateFunc: func(_ context.Context, e event.UpdateEvent, queue scope.Queue) {
				wakeGranted(queue, e.ObjectOld, e.ObjectNew)
			},
		}).
		WatchesRawSource(&shared.ExecutorTrigger).
		Complete(executor.New(shared, reader, tasks))

	requestsErr := (&requests.Reconciler{Manager: shared}).SetupWithManager(mgr, options)

	// Adding an index to a cache that has not started waits for nothing.
	indexErr := reader.IndexControlPlanes(context.Background(), mgr.GetFieldIndexer())

	return errors.Join(schedulerErr, executorErr, requestsErr, indexErr, mgr.Add(tasks))
}

func requestForObject(_ context.Context, object client.Object) []reconcile.Request {
	return []reconcile.Request{{NamespacedName: client.ObjectKeyFromObject(object)}}
}

// wakeGranted enqueues the Machines that have a new lease entry.
func wakeGranted(queue scope.Queue, before, after client.Object) {
	for _, machine := range disruption.Granted(before, after) {
		queue.Add(reconcile.Request{NamespacedName: client.ObjectKey{Namespace: after.GetNamespace(), Name: machine}})
	}
}

// machineChanged reports whether an update of a Machine concerns node operations. Most status updates do not.
func machineChanged(e event.UpdateEvent) bool {
	before, beforeOK := e.ObjectOld.(*clusterv1.Machine)
	after, afterOK := e.ObjectNew.(*clusterv1.Machine)

	return !beforeOK || !afterOK || !sameSpecAndMetadata(before, after) || !sameNode(before, after) ||
		scheduler.DeletionBlocker(before) != scheduler.DeletionBlocker(after) || scheduler.AwaitsRollout(before) != scheduler.AwaitsRollout(after)
}

func sameSpecAndMetadata(a, b *clusterv1.Machine) bool {
	return a.Generation == b.Generation && maps.Equal(a.Labels, b.Labels) && maps.Equal(a.Annotations, b.Annotations)
}

func sameNode(a, b *clusterv1.Machine) bool {
	sameIdentity := a.Status.NodeRef == b.Status.NodeRef && slices.Equal(a.Status.Addresses, b.Status.Addresses)
	sameBoot := scope.NodeInfo(a).BootID == scope.NodeInfo(b).BootID
	sameReadiness := conditions.IsTrue(a, clusterv1.MachineNodeReadyCondition) == conditions.IsTrue(b, clusterv1.MachineNodeReadyCondition)

	return sameIdentity && sameBoot && sameReadiness
}

// watchReferenced has the scheduler reassess a Cluster when a Secret or ConfigMap (kind) that its configs use changes.
func (r *Reconciler) watchReferenced(memories *scope.Memories, kind string) source.Source {
	var object client.Object = &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: kind}}

	return source.Kind(r.Metadata, object, handler.EnqueueRequestsFromMapFunc(func(_ context.Context, changed client.Object) []reconcile.Request {
		return memories.NoteInputs(changed.GetNamespace(), func(c *scope.Connection) bool {
			return slices.Contains(c.Referenced, machineconfig.ObjectKey{Kind: kind, Name: changed.GetName()})
		})
	}))
}
