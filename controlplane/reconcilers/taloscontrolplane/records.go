// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/resetguard"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// recordBootstrap stores the record of the etcd bootstrap in an annotation: first on the bundle Secret, which outlives
// the control plane, and then on the control plane.
func (r actor) recordBootstrap(ctx context.Context, seen *observation, record controlplane.BootstrapRecord) error {
	if seen.bundle == nil {
		return fmt.Errorf("record the bootstrap: Secret %s does not exist", secrets.BundleName(seen.clusterName))
	}

	if seen.bundle.Annotations[controlplanev1.BootstrapAnnotation] != record.Marshal() {
		wanted := seen.bundle.DeepCopy()
		metav1.SetMetaDataAnnotation(&wanted.ObjectMeta, controlplanev1.BootstrapAnnotation, record.Marshal())

		err := r.client.Patch(ctx, wanted, objects.IfUnchanged(seen.bundle))
		if apierrors.IsConflict(err) {
			return err
		}

		// API errors may quote the Secret.
		if err != nil {
			return fmt.Errorf("record the bootstrap in Secret %s: %w", wanted.Name, secrets.RedactAPIError(err))
		}

		r.deferrer.DeferNextReconcileUntilCacheUpToDate(seen.controlPlane, secretGVK, wanted.ResourceVersion)
	}

	return r.annotate(ctx, seen, controlplanev1.BootstrapAnnotation, record.Marshal())
}

// annotate sets an annotation on the control plane with an optimistic lock. An empty value removes it.
func (r actor) annotate(ctx context.Context, seen *observation, name, value string) error {
	return r.changeControlPlane(ctx, seen, func(tcp *controlplanev1.TalosControlPlane) {
		if value == "" {
			delete(tcp.Annotations, name)
		} else {
			metav1.SetMetaDataAnnotation(&tcp.ObjectMeta, name, value)
		}
	})
}

func (r actor) changeControlPlane(ctx context.Context, seen *observation, change func(*controlplanev1.TalosControlPlane)) error {
	before := seen.controlPlane
	wanted := before.DeepCopy()
	change(wanted)

	if err := r.client.Patch(ctx, wanted, objects.IfUnchanged(before)); err != nil {
		return err
	}

	r.deferrer.DeferNextReconcileUntilCacheUpToDate(before, controlPlaneGVK, wanted.ResourceVersion)
	seen.controlPlane = wanted

	return nil
}

// bootstrapNotStartedErrors are the errors after which a node has certainly not begun to bootstrap etcd.
var bootstrapNotStartedErrors = []error{
	talos.ErrNoAddress, talos.ErrForeign, talos.ErrAnotherNode, talos.ErrMaintenance, talos.ErrRefused, talos.ErrClock,
	talos.ErrNotReady, talos.ErrNotFound, talos.ErrPrecondition, talos.ErrUnsupported,
}

// bootstrap bootstraps etcd on a Machine, after a live read confirms that the bootstrap record still names it.
func (r actor) bootstrap(ctx context.Context, seen *observation, machine string) error {
	tcp := &controlplanev1.TalosControlPlane{}
	if err := r.live.Get(ctx, client.ObjectKeyFromObject(seen.controlPlane), tcp); err != nil {
		return fmt.Errorf("bootstrap etcd: %w", err)
	}

	mark := controlplane.BootstrapMarkOf(tcp.Annotations)
	if tcp.UID != seen.controlPlane.UID || !tcp.DeletionTimestamp.IsZero() || annotations.HasPaused(tcp) ||
		mark.Problem != "" || mark.Record.Machine != machine || mark.Record.Done {
		return errors.New("bootstrap etcd: the TalosControlPlane was modified concurrently")
	}

	return r.callBootstrap(ctx, seen, machine)
}

// callBootstrap calls Bootstrap, and records the time if it may have succeeded: an early retry would stop the new etcd.
func (r actor) callBootstrap(ctx context.Context, seen *observation, machine string) error {
	m := seen.machine(machine)

	err := seen.nodes.Bootstrap(ctx, machine)

	if !slices.ContainsFunc(bootstrapNotStartedErrors, func(certain error) bool { return errors.Is(err, certain) }) {
		seen.plane.historyOf(m).bootstrap = r.clock.Now()
	}

	switch {
	case errors.Is(err, talos.ErrAlreadyExists):
		// Existing data comes from an earlier call under the same record.
		return nil
	case errors.Is(err, talos.ErrNotReady):
		return &notYetError{err}
	default:
		return err
	}
}

// notYetError is a wait that ends by itself, as for time sync. The plan reports it, but the reconcile does not fail.
type notYetError struct{ error }

func (e *notYetError) Unwrap() error { return e.error }

// leaveEtcd makes a Machine's member leave etcd, and remembers a failure for the next plan.
func (r actor) leaveEtcd(ctx context.Context, seen *observation, action controlplane.LeaveEtcd) error {
	m := seen.machine(action.Machine)

	err := seen.nodes.LeaveEtcd(ctx, action.Machine, action.Member, seen.checked)
	if errors.Is(err, talos.ErrTooSoon) || errors.Is(err, talos.ErrExpired) {
		return &notYetError{err}
	}

	// A call that never reached the node can be retried.
	if err != nil && !errors.Is(err, talos.ErrUnreachable) && !errors.Is(err, talos.ErrNoAddress) {
		seen.plane.historyOf(m).leaveFailed = true
	}

	return err
}

// maxForwards limits leadership transfer attempts. After that, the member leaves while still the leader.
const maxForwards = 3

func (r actor) forwardLeadership(ctx context.Context, seen *observation, action controlplane.ForwardLeadership) error {
	m := seen.machine(action.Machine)

	_, err := seen.nodes.ForwardLeadership(ctx, action.Machine, action.From)

	// A call that never reached the node does not count.
	if !errors.Is(err, talos.ErrUnreachable) && !errors.Is(err, talos.ErrNoAddress) {
		seen.plane.historyOf(m).forwards++
	}

	return err
}

// shutDownNode stops a Machine's node and records the time of the first attempt, from which ShutdownWait counts. A
// failed attempt counts too, unless it was never sent because the safety check had expired.
func (r actor) shutDownNode(ctx context.Context, seen *observation, machine string) error {
	m := seen.machine(machine)
	began := r.clock.Now()

	err := r.stopNode(ctx, seen, m)

	if history := seen.plane.historyOf(m); history.shutdown.IsZero() && !errors.Is(err, talos.ErrExpired) {
		history.shutdown = began
	}

	return err
}

// stopNode shuts down the node of a deleted Machine, or resets it if it is a TalosHost that is not retained.
func (r actor) stopNode(ctx context.Context, seen *observation, m *machine) error {
	// Nothing can power a TalosHost on again, so reset it now, as releasing the host would do later.
	if name := m.object.Labels[infrastructurev1.HostLabel]; name != "" {
		host := &infrastructurev1.TalosHost{}
		if err := r.live.Get(ctx, client.ObjectKey{Namespace: m.object.Namespace, Name: name}, host); err != nil {
			return fmt.Errorf("read TalosHost %s: %w", name, err)
		}

		release := host.Spec.Release
		record, _ := hosts.RecordOf(host) // An invalid record counts as not adopted.
		retained := release.Policy == infrastructurev1.ReleaseRetain || (record.Adopted && release.Policy != infrastructurev1.ReleaseReset)

		if !retained {
			obstacle, age := resetguard.Obstacle(ctx, r.client, r.live, seen.nodes, seen.cluster, m.object, "")
			if obstacle != "" {
				return fmt.Errorf("reset TalosHost %s: %s", name, obstacle)
			}

			// The call itself verifies that the node has no etcd data.
			return seen.nodes.ResetUnjoined(ctx, m.object.Name, release.WipeDisks, r.clock.Now().Add(-age))
		}
	}

	return seen.nodes.ShutDown(ctx, m.object.Name, seen.checked)
}

// release removes the control plane's finalizer.
func (r actor) release(ctx context.Context, seen *observation) error {
	err := r.changeControlPlane(ctx, seen, func(tcp *controlplanev1.TalosControlPlane) {
		controllerutil.RemoveFinalizer(tcp, controlplanev1.TalosControlPlaneFinalizer)
	})
	if client.IgnoreNotFound(err) != nil {
		return err
	}

	r.deferrer.ClearConsistencyStore(client.ObjectKeyFromObject(seen.controlPlane), seen.controlPlane.UID)
	seen.released = true

	return nil
}
