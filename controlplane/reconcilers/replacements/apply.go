// SPDX-License-Identifier: Apache-2.0

package replacements

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/admission"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/replacement"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// apply gives a Machine the state that was decided. machine is the cache's own object.
func (r *Reconciler) apply(ctx context.Context, cluster *clusterv1.Cluster, machine *clusterv1.Machine, decision replacement.Decision) error {
	if decision.Delete {
		r.Recorder.Eventf(machine, nil, corev1.EventTypeNormal, controlplanev1.PlanRemediatingReason, "Delete", "Deleting the Machine, because no volume holds it anymore")

		unchanged := client.Preconditions{UID: &machine.UID, ResourceVersion: &machine.ResourceVersion}

		return client.IgnoreNotFound(r.Client.Delete(ctx, machine.DeepCopy(), unchanged))
	}

	machine, err := r.updateMetadata(ctx, cluster, machine, decision)
	if err == nil {
		err = r.report(ctx, machine, decision.Hold)
	}

	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("guard the deletion of Machine %s: %w", machine.Name, err)
	}

	return nil
}

func (r *Reconciler) scale(ctx context.Context, set *clusterv1.MachineSet, replicas int32) error {
	scaled := set.DeepCopy()
	scaled.Spec.Replicas = &replicas

	if err := r.Client.Patch(ctx, scaled, objects.IfUnchanged(set)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("scale MachineSet %s: %w", set.Name, err)
	}

	return nil
}

// setVersion returns the Machine as it is afterwards. Its MachineSet keeps the version that it finds.
func (r *Reconciler) setVersion(ctx context.Context, machine *clusterv1.Machine, version string) (*clusterv1.Machine, error) {
	updated := machine.DeepCopy()
	updated.Spec.Version = version

	if err := r.Client.Patch(ctx, updated, objects.IfUnchanged(machine)); client.IgnoreNotFound(err) != nil {
		return machine, fmt.Errorf("set the version of Machine %s: %w", machine.Name, err)
	}

	return updated, nil
}

// updateMetadata writes the annotations and the owner, and returns the Machine as it is afterwards.
func (r *Reconciler) updateMetadata(
	ctx context.Context, cluster *clusterv1.Cluster, machine *clusterv1.Machine, decision replacement.Decision,
) (*clusterv1.Machine, error) {
	changes := map[string]*string{}
	mark(changes, machine, clusterv1.MachineSkipRemediationAnnotation, decision.HeldForData)

	// These two mean nothing once the deletion has begun.
	if machine.DeletionTimestamp.IsZero() {
		mark(changes, machine, clusterv1.DeleteMachineAnnotation, decision.Chosen)
		guard(changes, machine, decision.Guarded)
	}

	if len(changes) > 0 {
		machine = machine.DeepCopy()
		if err := objects.Annotate(ctx, r.Client, machine, changes); err != nil {
			return machine, err
		}
	}

	switch {
	case decision.SetAside:
		return r.setController(ctx, machine, clusterv1.ClusterKind, cluster)
	case decision.ReturnTo != nil:
		return r.setController(ctx, machine, replacement.MachineSetKind, decision.ReturnTo)
	default:
		return machine, nil
	}
}

// mark notes the change that sets or removes an annotation of Cluster API. It never changes a value of someone else's.
func mark(changes map[string]*string, machine *clusterv1.Machine, key string, wanted bool) {
	switch value, set := machine.Annotations[key]; {
	case wanted && !set:
		changes[key] = new(replacement.Mark)
	case !wanted && value == replacement.Mark:
		changes[key] = nil
	}
}

func guard(changes map[string]*string, machine *clusterv1.Machine, wanted bool) {
	switch set := metav1.HasAnnotation(machine.ObjectMeta, controlplanev1.DeletionGuardAnnotation); {
	case wanted && !set:
		changes[controlplanev1.DeletionGuardAnnotation] = new("")
	case !wanted && set:
		changes[controlplanev1.DeletionGuardAnnotation] = nil
	}
}

// setController replaces the controller of a Machine in one write, so that the Machine is never without an owner.
func (r *Reconciler) setController(ctx context.Context, machine *clusterv1.Machine, kind string, owner metav1.Object) (*clusterv1.Machine, error) {
	previous := metav1.GetControllerOf(machine)

	updated := machine.DeepCopy()
	updated.OwnerReferences = slices.DeleteFunc(updated.OwnerReferences, func(ref metav1.OwnerReference) bool {
		return ref.UID == owner.GetUID() || (previous != nil && ref.UID == previous.UID)
	})
	updated.OwnerReferences = append(updated.OwnerReferences, metav1.OwnerReference{
		APIVersion: clusterv1.GroupVersion.String(), Kind: kind, Name: owner.GetName(), UID: owner.GetUID(), Controller: new(true),
	})

	return updated, r.Client.Patch(ctx, updated, objects.IfUnchanged(machine))
}

// report sets or removes the DeletionAllowed condition, and emits an event when a hold has a new reason.
func (r *Reconciler) report(ctx context.Context, machine *clusterv1.Machine, hold admission.Blocker) error {
	const condition = controlplanev1.MachineDeletionAllowedCondition

	hold.Message = prose.Message(prose.ForCluster(hold.Message, machine.Namespace, machine.Spec.ClusterName))

	current := admission.Blocker{Reason: conditions.GetReason(machine, condition), Message: conditions.GetMessage(machine, condition)}
	if current == hold {
		return nil
	}

	updated := machine.DeepCopy()
	if hold.Blocks() {
		meta.SetStatusCondition(&updated.Status.Conditions, metav1.Condition{
			Type: condition, Status: metav1.ConditionFalse, Reason: hold.Reason, Message: hold.Message, ObservedGeneration: machine.Generation,
		})
	} else {
		meta.RemoveStatusCondition(&updated.Status.Conditions, condition)
	}

	if err := r.Client.Status().Patch(ctx, updated, objects.IfUnchanged(machine)); err != nil {
		return err
	}

	if hold.Blocks() && hold.Reason != current.Reason {
		r.Recorder.Eventf(updated, nil, reasons.Of(hold.Reason).EventType(), hold.Reason, "Delete", "%s", "Keeping the Machine: "+storage.BriefHold(machine, hold.Message))
	}

	return nil
}
