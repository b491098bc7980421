// SPDX-License-Identifier: Apache-2.0

package reconcilers

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simmachinepools,verbs=list;watch;patch
// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simmachinepools/status,verbs=patch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machinepools,verbs=list;watch

// simMachinePools creates or deletes simulated machines to match each MachinePool's replicas, and boots them with its
// bootstrap data.
type simMachinePools struct{ *provider }

func (r simMachinePools) addTo(ctx context.Context, mgr ctrl.Manager) error {
	kind := machineKind[*infrav1.SimMachinePool, clusterv1.MachinePool]{
		provider: r.provider, finalizer: infrav1.MachinePoolFinalizer, owner: util.GetOwnerMachinePool, maintain: r.reconcile, providerIDs: r.providerIDs,
	}
	ofPool := util.MachinePoolToInfrastructureMapFunc(ctx, infrav1.GroupVersion.WithKind("SimMachinePool"))

	return kind.complete(mgr, &infrav1.SimMachinePoolList{}, ctrl.NewControllerManagedBy(mgr).
		For(&infrav1.SimMachinePool{}).
		Watches(&clusterv1.MachinePool{}, handler.EnqueueRequestsFromMapFunc(ofPool)))
}

// below returns the common prefix of a pool's provider IDs. It prefers the prefix in spec.providerIDList, because the
// default contains the pool's UID, which clusterctl move changes.
func below(object *infrav1.SimMachinePool) string {
	if listed := object.Spec.ProviderIDList; len(listed) > 0 {
		prefix, _ := path.Split(listed[0])

		return prefix
	}

	return fmt.Sprintf("sim:///%s/%s/%s/", object.Namespace, object.Name, object.UID)
}

// providerIDs returns the sorted IDs of the pool's existing machines. It reads them from the Farm, so it includes
// machines that the SimMachinePool does not list yet, and omits listed ones that no longer exist.
func (r simMachinePools) providerIDs(object *infrav1.SimMachinePool) []string {
	return slices.Sorted(maps.Keys(r.farm.Below(below(object))))
}

// reconcile creates missing machines or deletes surplus ones, and updates the status.
func (r simMachinePools) reconcile(ctx context.Context, cluster *clusterv1.Cluster, pool *clusterv1.MachinePool, object *infrav1.SimMachinePool) (ctrl.Result, error) {
	config, missing, err := r.bootstrapData(ctx, cluster, pool.Namespace, pool.Spec.Template.Spec.Bootstrap)
	if config == nil {
		setReady(object, metav1.ConditionFalse, missing.reason, missing.message)

		return ctrl.Result{}, err
	}

	ids := r.providerIDs(object)
	wanted := int(ptr.Deref(pool.Spec.Replicas, 1))

	for _, surplus := range ids[min(wanted, len(ids)):] {
		if err := r.farm.Destroy(surplus); err != nil {
			return ctrl.Result{}, err
		}
	}

	for range wanted - len(ids) {
		of, err := r.findSettings(ctx, cluster)
		if err != nil {
			return ctrl.Result{}, err
		}

		name := object.Name + "-" + rand.String(5)
		if _, err := r.farm.Make(of, below(object)+name, talossim.NodeOptions{Name: name, ProviderID: below(object) + name}); err != nil {
			setReady(object, metav1.ConditionFalse, infrav1.InvalidSpecReason, err.Error())
			return ctrl.Result{RequeueAfter: pollInterval}, nil
		}
	}

	r.run(ctx, object, config)

	return ctrl.Result{RequeueAfter: pollInterval}, nil
}

// run boots the machines that have never run, and reports the state of all.
func (r simMachinePools) run(ctx context.Context, object *infrav1.SimMachinePool, config []byte) {
	all := r.farm.Below(below(object))
	object.Spec.ProviderIDList = slices.Sorted(maps.Keys(all))

	var stopped []string

	for _, id := range object.Spec.ProviderIDList {
		node := all[id].Node

		err := all[id].Provision(ctx, config, false)
		if err != nil || node.State() == talossim.NodeWaiting || !node.On() || node.Failure() != nil {
			// Report only the node's name and not its error message, which may quote the machine config.
			stopped = append(stopped, node.Name())
		}
	}

	object.Status.Replicas = new(int32(len(all)))
	object.Status.Ready = new(true)
	object.Status.Initialization.Provisioned = new(true)

	if len(stopped) > 0 {
		setReady(object, metav1.ConditionFalse, infrav1.MachinesNotRunningReason, "machines that do not run: "+strings.Join(stopped, ", "))

		return
	}

	setReady(object, metav1.ConditionTrue, infrav1.RunningReason, "")
}
