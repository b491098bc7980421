// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	capicontroller "sigs.k8s.io/cluster-api/util/controller"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

var (
	machineGVK      = capicontroller.StructuredObject(clusterv1.GroupVersion, machineKind)
	controlPlaneGVK = capicontroller.StructuredObject(controlplanev1.GroupVersion, talosControlPlaneKind)
)

// createMachine creates the infrastructure machine, TalosConfig and Machine under one name, and cleans up on failure.
func (r actor) createMachine(ctx context.Context, seen *observation, action controlplane.CreateMachine) error {
	if err := r.activate(ctx, seen); err != nil {
		return err
	}

	name, err := r.creator().freeName(ctx, seen)
	if err != nil {
		return err
	}

	if err := r.creator().createNamed(ctx, seen, action, name); err != nil {
		// Each attempt uses a new name, which must not change the message.
		return fmt.Errorf("create Machine: %s", strings.ReplaceAll(err.Error(), name, "NEW"))
	}

	return nil
}

// createNamed creates the infrastructure machine and the TalosConfig, and then the Machine that refers to both.
func (r creator) createNamed(ctx context.Context, seen *observation, action controlplane.CreateMachine, name string) error {
	tcp := seen.controlPlane

	infrastructure, template, err := r.newInfrastructure(ctx, seen, name)
	if err != nil {
		return err
	}

	infrastructureRef := clusterv1.ContractVersionedObjectReference{
		APIGroup: infrastructure.GroupVersionKind().Group, Kind: infrastructure.GetKind(), Name: name,
	}

	if err := r.applyNew(ctx, seen, infrastructure); err != nil {
		return r.cleanUp(ctx, err, infrastructure)
	}

	config, err := toUnstructured(r.client.Scheme(), newConfig(tcp, seen.clusterName, name))
	if err != nil {
		return r.cleanUp(ctx, err, infrastructure)
	}

	if err := r.applyNew(ctx, seen, config); err != nil {
		return r.cleanUp(ctx, err, config, infrastructure)
	}

	machine := newMachine(tcp, seen.clusterName, name, action)
	machine.Spec.Version = cmp.Or(action.Version, seen.path.ControlPlaneSpec(&tcp.Spec, "").Version)
	machine.Annotations[controlplanev1.InfrastructureTemplateAnnotation] = template.String()
	machine.Spec.InfrastructureRef = infrastructureRef
	machine.Spec.Bootstrap.ConfigRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: bootstrapv1.GroupVersion.Group, Kind: talosConfigKind, Name: name,
	}

	made, err := toUnstructured(r.client.Scheme(), machine)
	if err == nil {
		err = apply(ctx, r.client, fieldManager, made)
	}

	if err != nil {
		return r.handleCreateFailure(ctx, seen, err, name, config, infrastructure)
	}

	r.deferrer.DeferNextReconcileUntilCacheUpToDate(tcp, machineGVK, made.GetResourceVersion())

	return nil
}

// finalReadTimeout limits the final read after a failed creation, which may outlast the reconcile deadline.
const finalReadTimeout = 5 * time.Second

// handleCreateFailure checks whether the Machine exists despite createErr, and deletes the created objects if it was
// certainly rejected. Otherwise it may still appear, so sweep deletes them later if needed.
func (r creator) handleCreateFailure(ctx context.Context, seen *observation, createErr error, name string, created ...client.Object) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finalReadTimeout)
	defer cancel()

	machine := &clusterv1.Machine{}

	switch err := r.live.Get(ctx, client.ObjectKey{Namespace: seen.controlPlane.Namespace, Name: name}, machine); {
	case err == nil && metav1.IsControlledBy(machine, seen.controlPlane):
		r.deferrer.DeferNextReconcileUntilCacheUpToDate(seen.controlPlane, machineGVK, machine.ResourceVersion)

		return nil
	case apierrors.IsNotFound(err) && isDefiniteRejection(createErr):
		return r.cleanUp(ctx, createErr, created...)
	default:
		return createErr
	}
}

// isDefiniteRejection reports whether the API server rejected a request, so that it certainly had no effect.
func isDefiniteRejection(err error) bool {
	_, hasStatus := errors.AsType[*apierrors.StatusError](err)

	// After a timeout, or an unexpected response such as that of a proxy, the outcome is unknown.
	return hasStatus && !apierrors.IsTimeout(err) && !apierrors.IsServerTimeout(err) && !apierrors.IsUnexpectedServerError(err)
}

// maxNames limits the attempts to generate a free name. The random part makes collisions rare.
const maxNames = 5

// freeName generates an unused name, because an apply would modify an existing object.
func (r creator) freeName(ctx context.Context, seen *observation) (string, error) {
	for range maxNames {
		name, err := controlplane.MachineName(seen.controlPlane.Spec.MachineNaming.Template, controlplane.Naming{
			Cluster: seen.clusterName, ControlPlane: seen.controlPlane.Name, Random: rand.String(controlplane.RandomLength),
		})
		if err != nil {
			return "", fmt.Errorf("TalosControlPlane %s: spec.machineNaming.template: %w", seen.controlPlane.Name, err)
		}

		taken, err := r.isNameInUse(ctx, seen, name)
		if err != nil {
			return "", err
		}

		if !taken {
			return name, nil
		}
	}

	return "", fmt.Errorf("TalosControlPlane %s: spec.machineNaming.template generates names that are already in use", seen.controlPlane.Name)
}

// isNameInUse reports whether a Machine, a TalosConfig or an infrastructure machine has a name.
func (r creator) isNameInUse(ctx context.Context, seen *observation, name string) (bool, error) {
	key := client.ObjectKey{Namespace: seen.controlPlane.Namespace, Name: name}

	for _, object := range []client.Object{&clusterv1.Machine{}, &bootstrapv1.TalosConfig{}} {
		if err := r.client.Get(ctx, key, object); !apierrors.IsNotFound(err) {
			return err == nil, err
		}
	}

	if seen.template.metadata == nil {
		return false, nil
	}

	kind := seen.infrastructureKind()
	infrastructure := &metav1.PartialObjectMetadata{}
	infrastructure.SetGroupVersionKind(kind)

	err := seen.kinds.try(ctx, kind.GroupKind(), func(ctx context.Context) error { return r.client.Get(ctx, key, infrastructure) })

	// Ignore a failed read: creation works without read permission, and name collisions are rare.
	return err == nil, ctx.Err()
}

// cleanUp deletes the objects created before a failure. It returns first, joined with any cleanup errors.
func (r creator) cleanUp(ctx context.Context, first error, created ...client.Object) error {
	errs := []error{first}

	for _, object := range created {
		uid := object.GetUID()
		if uid == "" {
			continue // never created
		}

		if err := r.client.Delete(context.WithoutCancel(ctx), object, client.Preconditions{UID: &uid}); client.IgnoreNotFound(err) != nil {
			errs = append(errs, fmt.Errorf("clean up %s: %w", object.GetName(), err))
		}
	}

	return errors.Join(errs...)
}

// deleteMachine deletes a Machine if it is unchanged since the decision.
func (r actor) deleteMachine(ctx context.Context, seen *observation, name string) error {
	m := seen.machine(name)
	unchanged := client.Preconditions{UID: new(m.stored.UID), ResourceVersion: new(m.stored.ResourceVersion)}

	deleted, err := r.deletions.Delete(ctx, m.stored, unchanged)

	switch {
	case apierrors.IsNotFound(err):
		return nil
	case err != nil:
		return fmt.Errorf("delete Machine %s: %w", name, err)
	case deleted != nil:
		r.deferrer.DeferNextReconcileUntilCacheUpToDate(seen.controlPlane, machineGVK, deleted.GetResourceVersion())
	}

	return nil
}

func (r actor) adopt(ctx context.Context, seen *observation, name string) error {
	live, err := controlPlaneIsLive(ctx, r.live, seen.controlPlane)
	if err != nil {
		return fmt.Errorf("adopt Machine %s: %w", name, err)
	}

	if !live {
		return &notYetError{fmt.Errorf("adopt Machine %s: the control plane is being deleted", name)}
	}

	m := seen.machine(name)
	wanted := m.stored.DeepCopy()
	if err := controllerutil.SetControllerReference(seen.controlPlane, wanted, r.client.Scheme()); err != nil {
		return fmt.Errorf("adopt Machine %s: %w", name, err)
	}

	// The patch replaces the whole owner list, so it needs a lock.
	return r.patchIfUnchanged(ctx, seen, m, wanted)
}

// controlPlaneIsLive verifies live that the control plane is not being deleted before it adopts an object. A stale
// cache may show an orphaned object before the deletion that orphaned it.
func controlPlaneIsLive(ctx context.Context, live client.Reader, cached *controlplanev1.TalosControlPlane) (bool, error) {
	tcp := &controlplanev1.TalosControlPlane{}
	if err := live.Get(ctx, client.ObjectKeyFromObject(cached), tcp); client.IgnoreNotFound(err) != nil {
		return false, err
	}

	return tcp.UID == cached.UID && tcp.DeletionTimestamp.IsZero(), nil
}

// setHook adds the pre-terminate hook to the named Machine if on is true, and otherwise removes it.
func (r actor) setHook(ctx context.Context, seen *observation, name string, on bool) error {
	if on {
		return r.annotateMachine(ctx, seen, name, controlplanev1.PreTerminateHookAnnotation, new(""))
	}

	return r.annotateMachine(ctx, seen, name, controlplanev1.PreTerminateHookAnnotation, nil)
}

// recordMember adds an etcd member ID to the Machine's annotation of the members that it has run.
func (r actor) recordMember(ctx context.Context, seen *observation, action controlplane.RecordMember) error {
	m := seen.machine(action.Machine)
	recorded, err := controlplane.ParseMembers(m.stored.Annotations[controlplanev1.EtcdMembersAnnotation])
	if err != nil {
		return fmt.Errorf("machine %s: %w", action.Machine, err)
	}

	members := controlplane.FormatMembers(recorded, action.Member)
	if len(recorded) == 0 {
		return r.annotateMachine(ctx, seen, action.Machine, controlplanev1.EtcdMembersAnnotation, &members)
	}

	// The lock preserves IDs that another manager has recorded.
	wanted := m.stored.DeepCopy()
	metav1.SetMetaDataAnnotation(&wanted.ObjectMeta, controlplanev1.EtcdMembersAnnotation, members)

	return r.patchIfUnchanged(ctx, seen, m, wanted)
}

func (r actor) patchIfUnchanged(ctx context.Context, seen *observation, m *machine, wanted *clusterv1.Machine) error {
	return r.applyPatchResult(seen, m, wanted, r.client.Patch(ctx, wanted, objects.IfUnchanged(m.stored)))
}

// annotateMachine sets an annotation, or removes it with nil. It takes no lock, because only Ichor writes it and
// Cluster API updates starting Machines often.
func (r actor) annotateMachine(ctx context.Context, seen *observation, name, annotation string, value *string) error {
	m := seen.machine(name)
	after := m.stored.DeepCopy()

	return r.applyPatchResult(seen, m, after, objects.Annotate(ctx, r.client, after, map[string]*string{annotation: value}))
}

// applyPatchResult updates the observation with the result of a metadata patch.
func (r actor) applyPatchResult(seen *observation, m *machine, after *clusterv1.Machine, err error) error {
	switch {
	case apierrors.IsNotFound(err):
		return nil // a deleted Machine needs no change
	case err != nil:
		return fmt.Errorf("change Machine %s: %w", m.stored.Name, err)
	}

	r.deferrer.DeferNextReconcileUntilCacheUpToDate(seen.controlPlane, machineGVK, after.ResourceVersion)

	// The status write that follows needs the new resource version.
	m.object.ObjectMeta = *after.ObjectMeta.DeepCopy()
	m.stored.ObjectMeta = *after.ObjectMeta.DeepCopy()

	return nil
}
