// SPDX-License-Identifier: Apache-2.0

package simmachinepool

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
	ctrl "sigs.k8s.io/controller-runtime"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/reconcilers/bootstrapdata"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/reconcilers/report"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/reconcilers/simcluster"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// instance is a machine of a pool.
type instance struct {
	id      string
	machine *machines.Machine
}

// below returns the common prefix of a pool's provider IDs. It prefers the prefix in spec.providerIDList, because the default contains the
// pool's UID, which clusterctl move changes.
func below(object *infrav1.SimMachinePool) string {
	if listed := object.Spec.ProviderIDList; len(listed) > 0 {
		prefix, _ := path.Split(listed[0])

		return prefix
	}

	return fmt.Sprintf("sim:///%s/%s/%s/", object.Namespace, object.Name, object.UID)
}

// instances returns the pool's existing machines, sorted by ID. It reads them from the Farm, so it includes machines that the
// SimMachinePool does not list yet, and omits listed ones that no longer exist.
func (r *Reconciler) instances(object *infrav1.SimMachinePool) []instance {
	found := r.Farm.Below(below(object))

	var all []instance
	for _, id := range slices.Sorted(maps.Keys(found)) {
		all = append(all, instance{id: id, machine: found[id]})
	}

	return all
}

// reconcile creates missing machines or deletes surplus ones, and updates the status.
func (r *Reconciler) reconcile(ctx context.Context, cluster *clusterv1.Cluster, pool *clusterv1.MachinePool, object *infrav1.SimMachinePool) (ctrl.Result, error) {
	config, missing, err := bootstrapdata.Read(ctx, r.APIReader, cluster, pool.Namespace, pool.Spec.Template.Spec.Bootstrap)
	if config == nil {
		report.SetReady(object, metav1.ConditionFalse, missing.Reason, missing.Message)

		return ctrl.Result{}, err
	}

	all := r.instances(object)
	wanted := int(ptr.Deref(pool.Spec.Replicas, 1))

	for _, extra := range all[min(wanted, len(all)):] {
		if err := r.Farm.Destroy(extra.id); err != nil {
			return ctrl.Result{}, err
		}
	}

	all = all[:min(wanted, len(all))]

	if len(all) < wanted {
		of, err := simcluster.Find(ctx, r.Client, cluster)
		if err != nil {
			return ctrl.Result{}, err
		}

		for len(all) < wanted {
			made, err := r.make(of, object)
			if err != nil {
				report.SetReady(object, metav1.ConditionFalse, infrav1.InvalidSpecReason, err.Error())

				return ctrl.Result{RequeueAfter: pollInterval}, nil
			}

			all = append(all, made)
		}
	}

	slices.SortFunc(all, func(a, b instance) int { return strings.Compare(a.id, b.id) })
	r.run(ctx, object, all, config)

	return ctrl.Result{RequeueAfter: pollInterval}, nil
}

// make creates a machine of the pool without powering it on.
func (r *Reconciler) make(of machines.Cluster, object *infrav1.SimMachinePool) (instance, error) {
	name := object.Name + "-" + rand.String(5)
	id := below(object) + name

	machine, err := r.Farm.Make(of, talossim.NodeOptions{Name: name, ProviderID: id})

	return instance{id: id, machine: machine}, err
}

// run boots the machines that have never run, and reports the state of all.
func (r *Reconciler) run(ctx context.Context, object *infrav1.SimMachinePool, all []instance, config []byte) {
	var stopped []string

	object.Spec.ProviderIDList = nil

	for _, each := range all {
		err := each.machine.Provision(ctx, config, false)
		if err != nil || each.machine.Node.State() == talossim.NodeWaiting || !each.machine.Node.On() || each.machine.Node.Failure() != nil {
			// Report only the node's name and not its error message, which may quote the machine config.
			stopped = append(stopped, each.machine.Node.Name())
		}

		object.Spec.ProviderIDList = append(object.Spec.ProviderIDList, each.id)
	}

	object.Status.Replicas = new(int32(len(all)))
	object.Status.Ready = new(true)
	object.Status.Initialization.Provisioned = new(true)

	if len(stopped) > 0 {
		report.SetReady(object, metav1.ConditionFalse, infrav1.MachinesNotRunningReason, "machines that do not run: "+strings.Join(stopped, ", "))

		return
	}

	report.SetReady(object, metav1.ConditionTrue, infrav1.RunningReason, "")
}
