// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"context"
	"errors"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/evacuation"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
)

// ProtectMachines adds the reconciler of evacuations to the manager, with api as its client, and waits until all
// Machines have its hooks. The cluster must have data to protect. The deletion of a Machine drains no pods.
func (c *Cluster) ProtectMachines(api client.Client) {
	c.T.Helper()

	c.reconciler = func(ctx context.Context, mgr ctrl.Manager, pool *talos.Pool) error {
		reconciler := &evacuation.Reconciler{
			Client: api, APIReader: c.withDelayedReads(api), ClusterCache: c.Network, Recorder: c.Audit,
			Clock: clock.RealClock{}, HealthInterval: healthInterval, PollInterval: pollInterval,
			Peers: evacuation.Peers{Metadata: mgr.GetCache(), Secrets: c.Keeper(), Talos: pool},
		}

		return errors.Join(c.nodeOperations(ctx, mgr, pool), reconciler.SetupWithManager(mgr, controller.Options{}))
	}

	c.EachTick(c.reachPreTerminateHooks)
	c.RestartManagerAfter(Tick)
	c.RunUntil("all Machines have storage hooks", func() bool {
		return !slices.ContainsFunc(c.Machines(), func(m clusterv1.Machine) bool {
			return !metav1.HasAnnotation(m.ObjectMeta, controlplanev1.StoragePreTerminateHookAnnotation)
		})
	})
}

// reachPreTerminateHooks advances each deletion that no pre-drain hook holds.
func (c *Cluster) reachPreTerminateHooks() {
	for _, machine := range c.Machines() {
		if machine.DeletionTimestamp.IsZero() || annotations.HasWithPrefix(clusterv1.PreDrainDeleteHookAnnotationPrefix, machine.Annotations) {
			continue
		}

		changed := machine.DeepCopy()
		conditions.Set(changed, metav1.Condition{
			Type: clusterv1.MachineDeletingCondition, Status: metav1.ConditionTrue, Reason: clusterv1.MachineDeletingWaitingForPreTerminateHookReason,
		})
		Must(client.IgnoreNotFound(c.API.Patch(c.Ctx, changed, client.MergeFrom(&machine))))
	}
}
