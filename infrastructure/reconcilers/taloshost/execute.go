// SPDX-License-Identifier: Apache-2.0

package taloshost

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// executor writes a host's record and its cluster's credentials, and calls the host.
type executor struct {
	client   client.Client
	live     client.Reader
	recorder events.EventRecorder
}

// execute stores the decision's record on the host, makes the call that the decision names, and stores the result.
func (e executor) execute(ctx context.Context, s *scope, decision hosts.Decision) (err error) {
	if err := e.keepCredentials(ctx, s, decision.Record); err != nil {
		return err
	}

	if err := e.save(ctx, s, decision.Record); err != nil {
		return err
	}

	switch decision.Call {
	case hosts.DiscardData:
		return client.IgnoreNotFound(e.client.Delete(ctx, s.data, client.Preconditions{UID: &s.data.UID}))
	case hosts.ApplyConfig:
		err = talos.ApplyInMaintenance(ctx, s.Spec.AddressInMaintenance(), s.Node.Boot, s.config())
	case hosts.Reset:
		err = s.nodes.Reset(ctx, s.machine.Name, s.Node.Boot, s.Spec.Release.WipeDisks, s.checked)
	case hosts.Wipe:
		// Emit an event, because the next probe overwrites this message in the condition.
		e.recorder.Eventf(s.host, nil, corev1.EventTypeWarning, "ResetIncomplete", "Reconcile", "%s", prose.Shorten(decision.Message+". Ichor now erases what it can identify"))

		err = talos.WipeInMaintenance(ctx, s.Spec.AddressInMaintenance(), s.Node.Boot, decision.Devices)
	case hosts.Reboot:
		err = s.nodes.Restart(ctx, s.machine.Name, s.Node.Boot)
	case hosts.ShutDown:
		err = s.nodes.StopContainer(ctx, s.machine.Name, s.Node.Boot)
	default:
		return nil
	}

	callsCounter.WithLabelValues(string(decision.Call), cmp.Or(talos.Reason(err), "Succeeded")).Inc()

	var rejection string

	if talos.Rejected(err) {
		rejection = talos.Message(err)
	} else if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to call the host", "call", decision.Call)
	}

	return e.save(ctx, s, decision.After(rejection))
}

// save stores the record on the host, and removes its finalizer once no TalosHostMachine is left to release it.
func (e executor) save(ctx context.Context, s *scope, record hosts.Record) error {
	changed := s.host.DeepCopy()

	if record != s.Record {
		if err := record.Store(changed); err != nil {
			return err
		}
	}

	if record.ClaimedBy() == "" || (s.Claimant.HostMachine == hosts.Missing && !changed.DeletionTimestamp.IsZero()) {
		controllerutil.RemoveFinalizer(changed, infrastructurev1.Finalizer)
	} else if changed.DeletionTimestamp.IsZero() {
		controllerutil.AddFinalizer(changed, infrastructurev1.Finalizer) // uninstall-hooks removes it
	}

	if equality.Semantic.DeepEqual(changed.ObjectMeta, s.host.ObjectMeta) {
		return nil
	}

	if err := e.client.Patch(ctx, changed, objects.IfUnchanged(s.host)); err != nil {
		return err
	}

	if record.Phase != s.Record.Phase {
		machine := s.Record.Claim.MachineName

		ctrl.LoggerFrom(ctx).Info("Host entered a new phase", "phase", record.Phase, "Machine", machine)
		e.recorder.Eventf(changed, nil, corev1.EventTypeNormal, string(record.Phase), "Reconcile", "Phase changed from %s to %s (Machine %s)",
			s.Record.Phase, record.Phase, machine)
	}

	s.host = changed
	s.Record = record

	return nil
}
