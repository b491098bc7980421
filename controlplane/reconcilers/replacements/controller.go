// SPDX-License-Identifier: Apache-2.0

// Package replacements keeps Cluster API from deleting a worker until that deletion is admitted. It maintains the
// annotation that the admission policy in config/controlplane/policy enforces.
package replacements

import (
	"context"
	"errors"
	"maps"
	"time"

	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/retry"
	"github.com/maesh-dev/ichor/internal/controller/storageguard"
	"github.com/maesh-dev/ichor/internal/controller/watchfilter"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/replacement"
)

// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machinedeployments;machinehealthchecks,verbs=list;watch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machinesets,verbs=list;watch;patch
// +kubebuilder:rbac:groups=bootstrap.ichor.maesh.dev,resources=talosconfigtemplates,verbs=list;watch

// coalesce merges a burst of changes to Machines into one reconcile, which reads them all.
const coalesce = 250 * time.Millisecond

// Reconciler guards the workers of a Cluster.
type Reconciler struct {
	Client   client.Client
	Clusters workload.Clients
	Recorder events.EventRecorder
	Clock    clock.PassiveClock

	// WatchFilter is the value of the watch-filter label on the TalosControlPlanes to reconcile. Empty: all.
	WatchFilter string

	// PollInterval is the delay between two checks of a deletion that is held.
	PollInterval time.Duration
}

// SetupWithManager adds the reconciler to the manager.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, options controller.Options) error {
	edited := builder.WithPredicates(objects.Edited)
	ownCluster := handler.EnqueueRequestsFromMapFunc(objects.LabeledCluster)
	coalesced := objects.OnEvent(func(ctx context.Context, object client.Object, q objects.Queue) {
		for _, request := range objects.LabeledCluster(ctx, object) {
			q.AddAfter(request, coalesce)
		}
	})

	return ctrl.NewControllerManagedBy(mgr).Named("replacements").WithOptions(retry.Within(r.PollInterval, mgr, options)).
		For(&clusterv1.Cluster{}, edited).
		Watches(&controlplanev1.TalosControlPlane{}, ownCluster, builder.WithPredicates(objects.Updated(specChanged))).
		Watches(&bootstrapv1.TalosConfigTemplate{}, ownCluster, edited).
		Watches(&clusterv1.MachineSet{}, coalesced, edited).
		Watches(&clusterv1.Machine{}, coalesced, builder.WithPredicates(objects.Updated(machineChanged))).
		Complete(r)
}

func specChanged(before, after *controlplanev1.TalosControlPlane) bool {
	return before.Generation != after.Generation || power.Suspends(before) != power.Suspends(after)
}

// machineChanged ignores the steps of node operations.
func machineChanged(before, after *clusterv1.Machine) bool {
	return before.Generation != after.Generation || !maps.Equal(inputsOf(before), inputsOf(after))
}

// inputsOf returns the annotations, the conditions and the owner of a Machine that the decision depends on.
func inputsOf(m *clusterv1.Machine) map[string]string {
	inputs := map[string]string{}

	for _, key := range []string{
		controlplanev1.DeletionGuardAnnotation, bootstrapv1.AcceptDataLossAnnotation, controlplanev1.ConsentsAnnotation, clusterv1.DeleteMachineAnnotation,
		clusterv1.PendingAcknowledgeMoveAnnotation, clusterv1.UpdateInProgressAnnotation, controlplanev1.StoragePreDrainHookAnnotation,
		controlplanev1.RequestsAnnotation,
	} {
		if value, set := m.Annotations[key]; set {
			inputs[key] = value
		}
	}

	for _, condition := range []string{
		clusterv1.MachineNodeReadyCondition, clusterv1.MachineHealthCheckSucceededCondition, clusterv1.MachineOwnerRemediatedCondition,
		controlplanev1.MachineStorageEvacuatedCondition,
	} {
		inputs[condition] = conditions.GetReason(m, condition)
	}

	for _, owner := range m.OwnerReferences {
		inputs[owner.Kind] = owner.Name
	}

	return inputs
}

// Reconcile guards each worker of a MachineSet, and releases those whose deletion may begin.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	cluster, err := objects.Find[clusterv1.Cluster](ctx, r.Client, request.Namespace, request.Name)
	if cluster == nil || annotations.IsPaused(cluster, cluster) {
		return ctrl.Result{}, err
	}

	tcp, err := storageguard.ControlPlaneOf(ctx, r.Client, cluster)
	if err != nil || (tcp.Name != "" && !watchfilter.Selects(r.WatchFilter, tcp)) {
		return ctrl.Result{}, err
	}

	input, err := r.observe(ctx, cluster, tcp)
	if err != nil {
		return ctrl.Result{}, err
	}

	decisions := replacement.Decide(input)

	var (
		result ctrl.Result
		errs   []error
	)

	for i := range input.Sets {
		if replicas, changes := decisions.Replicas[input.Sets[i].Name]; changes {
			errs = append(errs, r.scale(ctx, &input.Sets[i], replicas))
		}
	}

	for i := range input.Machines {
		machine := &input.Machines[i]
		decision := decisions.Machines[machine.Name]

		if decisions.Following[machine.Name] {
			machine, err = r.setVersion(ctx, machine, tcp.Spec.Version)
			errs = append(errs, err)
		}

		errs = append(errs, r.apply(ctx, cluster, machine, decision))

		// A window opens or closes, and a volume changes, without an event.
		if decision.Hold.Blocks() || decision.Chosen {
			result.RequeueAfter = r.PollInterval
		}
	}

	if err := errors.Join(errs...); err != nil {
		return retry.OnConflict(ctrl.Result{}, err)
	}

	return result, nil
}
