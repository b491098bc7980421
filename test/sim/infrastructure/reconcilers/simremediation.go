// SPDX-License-Identifier: Apache-2.0

package reconcilers

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// +kubebuilder:rbac:groups=infrastructure.ichor.maesh.dev,resources=simremediations,verbs=list;watch;update

// powerCycle is how long a remediated machine stays off.
const powerCycle = 20 * time.Second

// simRemediations cuts an unhealthy machine's power, and taints its Node as out of service until it boots again. It
// never retries, and does not wait for pods. Source: cluster-api-provider-metal3,
// Metal3RemediationReconciler.remediateRebootStrategy.
type simRemediations struct{ *provider }

func (r simRemediations) addTo(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).For(&infrav1.SimRemediation{}).Complete(reconcile.AsReconciler(r.client, r))
}

// Reconcile powers the machine off, or on again.
func (r simRemediations) Reconcile(ctx context.Context, object *infrav1.SimRemediation) (ctrl.Result, error) {
	owner := &clusterv1.Machine{}
	err := r.client.Get(ctx, client.ObjectKeyFromObject(object), owner)

	machine := r.farm.Machine(owner.Spec.ProviderID)
	if machine == nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	if object.PoweredOff == nil {
		machine.Node.PowerOff()
		object.PoweredOff = new(metav1.Now())

		return ctrl.Result{}, r.client.Update(ctx, object)
	}

	core, err := r.workload(ctx, client.ObjectKey{Namespace: owner.Namespace, Name: owner.Spec.ClusterName})
	if err != nil {
		return ctrl.Result{}, err
	}

	left := powerCycle - time.Since(object.PoweredOff.Time)

	err = updateNode(ctx, core, owner.Status.NodeRef.Name, func(spec *corev1.NodeSpec) {
		removeTaint(spec, corev1.TaintNodeOutOfService)

		if left > 0 {
			spec.Taints = append(spec.Taints, corev1.Taint{Key: corev1.TaintNodeOutOfService, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute})
		}
	})

	switch {
	case err != nil:
		return ctrl.Result{}, err
	case left > 0:
		return ctrl.Result{RequeueAfter: left}, nil
	default:
		return ctrl.Result{}, machine.Node.PowerOn(ctx)
	}
}
