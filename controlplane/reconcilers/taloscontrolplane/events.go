// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Event reasons of a TalosControlPlane, in addition to the plan reasons.
const (
	eventActionFailed      = "ActionFailed"
	eventKubeconfigCreated = "KubeconfigCreated"
	eventKubeconfigRenewed = "KubeconfigRenewed"
)

const actionKubeconfig = "KeepKubeconfig"

// recordAction counts an executed action, and emits an event for a failure or for any action except bookkeeping.
func (r *Reconciler) recordAction(seen *observation, decision controlplane.Decision, actErr error) {
	if _, waits := errors.AsType[*notYetError](actErr); waits || apierrors.IsConflict(actErr) {
		return
	}

	name := controlplane.Name(decision.Action)
	countAction(name, actErr)

	machine, emitEvent := eventSubject(decision.Action)

	var related runtime.Object
	if m := seen.machine(machine); m != nil {
		related = m.stored
	}

	decision.Message = forClusterOf(seen.controlPlane, decision.Message)

	switch {
	case actErr != nil:
		r.Recorder.Eventf(seen.controlPlane, related, corev1.EventTypeWarning, eventActionFailed, name, "%s",
			prose.Shorten(decision.Message+": "+actErr.Error()))
	case emitEvent:
		r.Recorder.Eventf(seen.controlPlane, related, corev1.EventTypeNormal, decision.Reason, name, "%s", prose.Shorten(decision.Message))
	}
}

// eventSubject returns the Machine that an action concerns, if any, and whether it warrants an event.
func eventSubject(action controlplane.Action) (machine string, emitEvent bool) {
	switch action := action.(type) {
	case controlplane.Rest, controlplane.Wait, controlplane.RecordBootstrap, controlplane.RecordRemediation, controlplane.ClearRemediation:
		return "", false
	case controlplane.RecordAddress:
		return action.Machine, false
	case controlplane.RecordMember:
		return action.Machine, false
	case controlplane.AdoptMachine:
		return action.Machine, true
	case controlplane.AddHook:
		return action.Machine, true
	case controlplane.Bootstrap:
		return action.Machine, true
	case controlplane.DeleteMachine:
		return action.Machine, true
	case controlplane.ForwardLeadership:
		return action.Machine, true
	case controlplane.LeaveEtcd:
		return action.Machine, true
	case controlplane.RemoveEtcdMember:
		return action.Machine, true
	case controlplane.Defragment:
		return action.Machine, true
	case controlplane.DisarmAlarms:
		return action.Machine, true
	case controlplane.ShutDownNode:
		return action.Machine, true
	case controlplane.ReleaseHook:
		return action.Machine, true
	case controlplane.RecordAdoption, controlplane.RecordServing, controlplane.CreateMachine, controlplane.ReleaseHooks, controlplane.DeleteMachines, controlplane.ReleaseControlPlane:
		return "", true
	}

	return "", true
}

// Values of the label result.
const (
	resultSuccess = "Success"
	resultFailure = "Failure"
)

// Values of the action label for the other phases of a reconcile. Only failures are counted.
const (
	actionObserve = "Observe"

	// actionSettle is routine maintenance.
	actionSettle = "Settle"

	actionReport = "Report"
)

var actionsCounter = prometheus.NewCounterVec(prometheus.CounterOpts{
	Name: "ichor_controlplane_actions_total",
	Help: "Control-plane actions by type and result.",
}, []string{"action", "result"})

func init() { ctrlmetrics.Registry.MustRegister(actionsCounter) }

func countAction(action string, fault error) {
	result := resultSuccess
	if fault != nil {
		result = resultFailure
	}

	actionsCounter.WithLabelValues(action, result).Inc()
}
