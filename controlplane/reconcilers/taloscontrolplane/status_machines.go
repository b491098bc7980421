// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/cluster-api/util/patch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// reportMachines writes the conditions of the Machines.
func (r reporter) reportMachines(ctx context.Context, seen *observation, decision controlplane.Decision) error {
	var errs []error

	for i, m := range seen.machines {
		if !seen.snapshot.Machines[i].Ours {
			continue
		}

		if err := errors.Join(r.reportRemediation(ctx, m, decision.Remediation), r.reportHealth(ctx, seen, m)); err != nil {
			errs = append(errs, fmt.Errorf("machine %s: report: %w", m.object.Name, err))
		}
	}

	return errors.Join(errs...)
}

// reportHealth applies Ichor's conditions without a lock, which would keep conflicting with Cluster API's frequent
// updates.
func (r reporter) reportHealth(ctx context.Context, seen *observation, m *machine) error {
	observed := ownedConditions(m.object)
	if equality.Semantic.DeepEqual(ownedConditions(m.stored), observed) {
		return nil
	}

	status, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&clusterv1.MachineStatus{Conditions: observed})
	if err != nil {
		return err
	}

	object := &unstructured.Unstructured{Object: map[string]any{"status": status}}
	object.SetGroupVersionKind(machineGVK.GroupVersionKind)
	object.SetNamespace(m.object.Namespace)
	object.SetName(m.object.Name)

	// Status updates ignore the UID, so a recreated Machine may carry its predecessor's conditions until the next reconcile.
	err = r.Client.Status().Apply(ctx, client.ApplyConfigurationFromUnstructured(object), client.ForceOwnership, client.FieldOwner(fieldManager))
	if err != nil {
		return client.IgnoreNotFound(err)
	}

	r.deferrer.DeferNextReconcileUntilCacheUpToDate(seen.controlPlane, machineGVK, object.GetResourceVersion())

	return nil
}

// ownedConditions returns the Machine conditions that only this controller writes.
func ownedConditions(machine *clusterv1.Machine) []metav1.Condition {
	return slices.DeleteFunc(slices.Clone(machine.Status.Conditions), func(c metav1.Condition) bool { return !slices.Contains(machineConditions, c.Type) })
}

// reportRemediation updates the OwnerRemediated condition, which Cluster API's MachineHealthCheck creates and removes.
func (r reporter) reportRemediation(ctx context.Context, m *machine, note *controlplane.RemediationNote) error {
	change := remediation(m.object, note)
	if change == nil {
		return nil
	}

	after := m.stored.DeepCopy()
	change(after)
	change(m.object)

	if equality.Semantic.DeepEqual(m.stored.Status.Conditions, after.Status.Conditions) {
		return nil
	}

	helper, err := patch.NewHelper(m.stored, r.Client)
	if err != nil {
		return err
	}

	if err := helper.Patch(ctx, after, patch.WithOwnedConditions{Conditions: []string{controlplanev1.MachineOwnerRemediatedCondition}}); err != nil && !isOnlyNotFound(err) {
		return err
	}

	return nil
}

// isOnlyNotFound reports whether the only error is NotFound.
func isOnlyNotFound(err error) bool {
	if apierrors.IsNotFound(err) {
		return true
	}

	all, ok := err.(interface{ Errors() []error })

	return ok && !slices.ContainsFunc(all.Errors(), func(part error) bool { return !isOnlyNotFound(part) })
}

// remediation returns a function that updates a Machine's OwnerRemediated condition or removes it after recovery. It returns
// nil for no change.
func remediation(machine *clusterv1.Machine, note *controlplane.RemediationNote) func(*clusterv1.Machine) {
	asked := conditions.IsFalse(machine, controlplanev1.MachineOwnerRemediatedCondition)

	switch {
	case note != nil && note.Machine == machine.Name && asked:
		return func(machine *clusterv1.Machine) {
			setCondition(machine, falseCondition(controlplanev1.MachineOwnerRemediatedCondition, note.Reason, note.Message), maxMachineMessage)
		}
	case asked && conditions.IsTrue(machine, clusterv1.MachineHealthCheckSucceededCondition) && machine.DeletionTimestamp.IsZero():
		return func(machine *clusterv1.Machine) {
			conditions.Delete(machine, controlplanev1.MachineOwnerRemediatedCondition)
		}
	default:
		return nil
	}
}
