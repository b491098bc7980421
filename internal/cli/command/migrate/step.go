// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Ref identifies an object in the Cluster's namespace.
type Ref struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Name       string `json:"name"`
}

// String returns the kind and the name.
func (r Ref) String() string { return r.Kind + " " + r.Name }

func (r Ref) in(namespace string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": r.APIVersion, "kind": r.Kind, "metadata": map[string]any{"name": r.Name, "namespace": namespace},
	}}
}

// State is something that a step waits for.
type State string

// The states.
const (
	DeploymentUpToDate  State = "DeploymentUpToDate"
	ControlPlanePaused  State = "ControlPlanePaused"
	ControlPlaneAdopted State = "ControlPlaneAdopted"
)

// Step creates an object, patches one, or waits for one. Its JSON names are a stored format.
type Step struct {
	Description string `json:"description"`
	Object      Ref    `json:"object"`

	// Create is the object. It may hold secrets.
	Create json.RawMessage `json:"create,omitempty"`

	// Forward and Backward are JSON merge patches.
	Forward  json.RawMessage `json:"forward,omitempty"`
	Backward json.RawMessage `json:"backward,omitempty"`

	Await State `json:"await,omitempty"`

	// ForwardOnly is true for a wait that a rollback does not need.
	ForwardOnly bool `json:"forwardOnly,omitempty"`
}

// do takes a step, and returns what it is still waiting for.
func (s *Step) do(ctx context.Context, c client.Client, namespace string) (waiting string, err error) {
	object := s.Object.in(namespace)

	switch {
	case s.Create != nil:
		if err = object.UnmarshalJSON(s.Create); err == nil {
			err = client.IgnoreAlreadyExists(c.Create(ctx, object))
		}
	case s.Forward != nil:
		err = c.Patch(ctx, object, client.RawPatch(types.MergePatchType, s.Forward))
	default:
		return s.await(ctx, c, client.ObjectKeyFromObject(object))
	}

	return "", s.redactIfSecret(err)
}

// undo reverses a step, which may not have taken effect.
func (s *Step) undo(ctx context.Context, c client.Client, namespace string) (waiting string, err error) {
	object := s.Object.in(namespace)

	switch {
	case s.Create != nil:
		waiting, err = remove(ctx, c, object)
	case s.Backward != nil:
		err = client.IgnoreNotFound(c.Patch(ctx, object, client.RawPatch(types.MergePatchType, s.Backward)))
	case s.Await == ControlPlanePaused:
		return s.awaitPauseInRollback(ctx, c, client.ObjectKeyFromObject(object))
	case !s.ForwardOnly:
		return s.await(ctx, c, client.ObjectKeyFromObject(object))
	}

	return waiting, s.redactIfSecret(err)
}

// awaitPauseInRollback waits in a rollback until the manager has seen the pause, unless it never saw the control plane.
func (s *Step) awaitPauseInRollback(ctx context.Context, c client.Client, key client.ObjectKey) (string, error) {
	controlPlane := &controlplanev1.TalosControlPlane{}
	if err := c.Get(ctx, key, controlPlane); err != nil || !conditions.Has(controlPlane, clusterv1.PausedCondition) {
		return "", client.IgnoreNotFound(err)
	}

	return s.await(ctx, c, key)
}

// redactIfSecret drops the API server's message about a Secret, which may quote it.
func (s *Step) redactIfSecret(err error) error {
	if err != nil && s.Object.Kind == "Secret" {
		return secrets.RedactAPIError(err)
	}

	return err
}

// await checks once for the state in s.Await. It returns what it is still waiting for, or "" if that is reached.
func (s *Step) await(ctx context.Context, c client.Client, key client.ObjectKey) (string, error) {
	if s.Await == DeploymentUpToDate {
		deployment := &clusterv1.MachineDeployment{}
		machines := &clusterv1.MachineList{}
		err := errors.Join(c.Get(ctx, key, deployment),
			c.List(ctx, machines, client.InNamespace(key.Namespace), client.MatchingLabels{clusterv1.MachineDeploymentNameLabel: key.Name}))

		return deploymentProblem(deployment, machines.Items), err
	}

	controlPlane := &controlplanev1.TalosControlPlane{}
	if err := c.Get(ctx, key, controlPlane); err != nil {
		return "", err
	}

	switch {
	case s.Await == ControlPlanePaused && !conditions.IsTrue(controlPlane, clusterv1.PausedCondition):
		return "Ichor's control-plane manager has not seen that the TalosControlPlane is paused; check that it runs", nil
	case s.Await == ControlPlaneAdopted && !metav1.HasAnnotation(controlPlane.ObjectMeta, controlplanev1.AdoptedAnnotation):
		return "the control plane is not adopted yet: " + controlPlane.Status.Plan.Message, nil
	default:
		return "", nil
	}
}

// remove deletes a paused object, and returns a reason to wait until it is gone. It orphans the dependents and drops
// the controller's finalizers, because the old control plane would delete every Machine with the control-plane label.
func remove(ctx context.Context, c client.Client, object *unstructured.Unstructured) (waiting string, _ error) {
	if err := c.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return "", client.IgnoreNotFound(err)
	}

	before := object.DeepCopy()
	object.SetFinalizers(slices.DeleteFunc(object.GetFinalizers(), func(name string) bool { return name != metav1.FinalizerOrphanDependents }))

	var err error

	if len(object.GetFinalizers()) < len(before.GetFinalizers()) {
		err = c.Patch(ctx, object, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	}

	if err == nil && object.GetDeletionTimestamp() == nil {
		err = c.Delete(ctx, object, client.PropagationPolicy(metav1.DeletePropagationOrphan))
	}

	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		err = nil
	}

	return fmt.Sprintf("%s %s is being deleted", object.GetKind(), object.GetName()), err
}
