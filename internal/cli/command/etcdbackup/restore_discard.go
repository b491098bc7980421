// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/uninstall"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

const holdTimeout = 2 * time.Minute

// discardControlPlane stops the controller from creating Machines, deletes them, and waits for the API server to stop.
func (r *restoration) discardControlPlane(ctx context.Context, machines []clusterv1.Machine) error {
	allDeleted := !slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return m.DeletionTimestamp.IsZero() })

	if resumed := allDeleted && r.progress() == controlplane.RestoreHold(r.checksum); !resumed {
		if err := r.prepareDiscard(ctx, machines); err != nil {
			return err
		}
	}

	if err := r.poll(ctx, r.deleteMachines); err != nil {
		return fmt.Errorf("the control-plane Machines are not deleted yet; run the command again to continue: %w", err)
	}

	if err := r.poll(ctx, r.oldAPIServerStopped); err != nil {
		return fmt.Errorf("an old API server still responds; shut its node down, and run the command again to continue: %w", err)
	}

	return nil
}

// oldAPIServerStopped reports whether the API server is down. A live one would be mistaken for another control plane.
func (r *restoration) oldAPIServerStopped(ctx context.Context) (bool, error) {
	if !r.apiServerResponds(ctx) {
		return true, ctx.Err() // an interrupted request proves nothing
	}

	r.etcd.report("Waiting for the old API server at %s to stop. Shut down any old control-plane node that still runs", apiendpoint.InUse(r.etcd.Cluster))

	return false, nil
}

// prepareDiscard runs the checks, saves the current etcd data, and sets RestoreHold to stop the controller. It restores
// the previous annotation if the controller does not acknowledge the hold in time.
func (r *restoration) prepareDiscard(ctx context.Context, machines []clusterv1.Machine) error {
	if err := r.checkRestorable(ctx, machines); err != nil {
		return err
	}

	if err := r.checkConfirmed(ctx, machines); err != nil {
		return err
	}

	if err := r.saveCurrent(ctx); err != nil {
		return err
	}

	previous := r.progress()
	if err := r.setProgress(ctx, controlplane.RestoreHold(r.checksum)); err != nil {
		return err
	}

	err := r.awaitHold(ctx, previous)
	if err == nil || errors.Is(err, errRestoreChanged) {
		return err
	}

	undoing, cancel := context.WithTimeout(context.WithoutCancel(ctx), holdTimeout)
	defer cancel()

	return errors.Join(err, r.setProgress(undoing, previous))
}

// awaitHold waits until the controller's plan shows that it has seen RestoreHold and is ready. previous is the progress
// before the hold.
func (r *restoration) awaitHold(ctx context.Context, previous string) error {
	ctx, cancel := context.WithTimeout(ctx, holdTimeout)
	defer cancel()

	reason := func() string { return r.etcd.ControlPlane.Status.Plan.Reason }
	held := func() bool { return reason() == controlplanev1.PlanHeldForRestoreReason }

	// A manager that would reject the new etcd CA responds with this reason. An interrupted restore can leave it too.
	outdated := func() bool { return reason() == controlplanev1.PlanWaitingForRestoreReason && previous == "" }

	err := r.poll(ctx, func(ctx context.Context) (bool, error) {
		err := r.refresh(ctx, controlplane.RestoreHold(r.checksum))

		return held() || outdated(), err
	})

	switch {
	case errors.Is(err, errRestoreChanged):
		return err
	case err != nil:
		return fmt.Errorf("no Machine was deleted, because the control-plane manager did not report that it can replace them; "+
			"check that it runs and is up to date. TalosControlPlane %s reports: %s", r.etcd.ControlPlane.Name, r.etcd.ControlPlane.Status.Plan.Message)
	case outdated():
		return errors.New("no Machine was deleted, because the control-plane manager is too old for a restore that replaces the etcd CA; " +
			"upgrade Ichor's managers to the version of this CLI, and run the command again")
	default:
		return nil
	}
}

// deleteMachines deletes the old control-plane Machines, and is done once none is left. The controller creates no
// Machine while RestoreHold is set, so checking that after the list ensures that no new Machine is deleted.
func (r *restoration) deleteMachines(ctx context.Context) (done bool, err error) {
	machines, err := r.etcd.controlPlaneMachines(ctx)
	if err != nil {
		return false, err
	}

	if err := r.refresh(ctx, controlplane.RestoreHold(r.checksum)); err != nil || len(machines) == 0 {
		return true, err
	}

	// Delete all Machines before removing any hook: Cluster API skips the drain once the whole control plane is deleted.
	for i := range machines {
		if err := r.deleteWithoutDrain(ctx, &machines[i]); client.IgnoreNotFound(err) != nil {
			return false, fmt.Errorf("delete Machine %s: %w", machines[i].Name, err)
		}
	}

	for i := range machines {
		if err := r.removeHooks(ctx, &machines[i]); client.IgnoreNotFound(err) != nil {
			return false, fmt.Errorf("remove the deletion hooks of Machine %s: %w", machines[i].Name, err)
		}
	}

	r.etcd.report("Waiting for the deletion of Machine %s. %s", machines[0].Name, conditions.GetMessage(&machines[0], clusterv1.MachineDeletingCondition))

	return false, nil
}

// deleteWithoutDrain annotates the Machine first, because Cluster API starts to evict pods as soon as it is deleted.
func (r *restoration) deleteWithoutDrain(ctx context.Context, machine *clusterv1.Machine) error {
	before := machine.DeepCopy()

	metav1.SetMetaDataAnnotation(&machine.ObjectMeta, clusterv1.ExcludeNodeDrainingAnnotation, "")
	metav1.SetMetaDataAnnotation(&machine.ObjectMeta, clusterv1.ExcludeWaitForNodeVolumeDetachAnnotation, "")

	if err := r.saveAnnotations(ctx, before, machine); err != nil || !machine.DeletionTimestamp.IsZero() {
		return err
	}

	return r.etcd.Client.Delete(ctx, machine, client.Preconditions{UID: &machine.UID})
}

// removeHooks removes Ichor's deletion hooks, which would wait for etcd and Longhorn. Other controllers' hooks stay.
func (r *restoration) removeHooks(ctx context.Context, machine *clusterv1.Machine) error {
	before := machine.DeepCopy()

	for _, hook := range uninstall.Hooks(machine) {
		delete(machine.Annotations, hook)
	}

	return r.saveAnnotations(ctx, before, machine)
}

func (r *restoration) saveAnnotations(ctx context.Context, before, machine *clusterv1.Machine) error {
	if maps.Equal(before.Annotations, machine.Annotations) {
		return nil
	}

	return r.etcd.Client.Patch(ctx, machine, client.MergeFrom(before))
}
