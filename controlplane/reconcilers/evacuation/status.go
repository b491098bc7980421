// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/klog/v2"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// progress records when an evacuation last advanced.
type progress struct {
	value [2]int
	since time.Time
}

// markStalled changes the reason and message of evacuations that exceeded their stall timeout. It never changes an action.
func (m *memo) markStalled(now time.Time, deletions []storage.Deletion, decisions []storage.DeletionDecision) {
	previous := m.progress
	m.progress = map[string]progress{}

	for i, d := range deletions {
		decision := &decisions[i]
		if decision.Action != storage.ActionEvict {
			continue
		}

		last, known := previous[d.Machine]
		if !known || last.value != decision.Progress {
			last = progress{value: decision.Progress, since: now}
		}

		m.progress[d.Machine] = last

		if timeout := time.Duration(d.Request.Policy.Delete.StallTimeoutSeconds) * time.Second; now.Sub(last.since) >= timeout {
			decision.Reason = controlplanev1.StorageEvacuationStalledReason
			decision.Message = fmt.Sprintf("No progress for at least %s; check the volumes' events and the longhorn-manager logs. %s", timeout, decision.Message)
		}
	}
}

// report sets the StorageEvacuated condition, and emits an event when its reason changes.
func report(ctx context.Context, c client.Client, recorder events.EventRecorder, machine *clusterv1.Machine, decision storage.DeletionDecision) error {
	condition := metav1.Condition{
		Type: controlplanev1.MachineStorageEvacuatedCondition, Status: metav1.ConditionFalse,
		Reason: decision.Reason, Message: prose.Message(decision.Message), ObservedGeneration: machine.Generation,
	}

	switch decision.Reason {
	case controlplanev1.StorageEvacuatedReason:
		condition.Status = metav1.ConditionTrue
	case controlplanev1.StorageUnknownReason:
		condition.Status = metav1.ConditionUnknown
	}

	// Reading Longhorn takes long enough for the Machine to have changed.
	current := &clusterv1.Machine{}
	if err := c.Get(ctx, client.ObjectKeyFromObject(machine), current); err != nil {
		return client.IgnoreNotFound(err)
	}

	updated := current.DeepCopy()
	if !meta.SetStatusCondition(&updated.Status.Conditions, condition) {
		return nil
	}

	if err := c.Status().Patch(ctx, updated, objects.IfUnchanged(current)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("update status of Machine %s: %w", machine.Name, err)
	}

	if conditions.GetReason(current, condition.Type) != decision.Reason {
		ctrl.LoggerFrom(ctx).Info(decision.Message, "Machine", klog.KObj(machine), "reason", decision.Reason)
		recorder.Eventf(updated, nil, reasons.Of(decision.Reason).EventType(), decision.Reason, "Evacuate", "%s", storage.BriefHold(machine, decision.Message))
	}

	return nil
}

var evacuationsGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
	Name: "ichor_storage_evacuations",
	Help: "Deleted Machines of a Cluster that wait at a storage hook, by the reason of their StorageEvacuated condition.",
}, []string{"namespace", "cluster", "reason"})

func init() {
	ctrlmetrics.Registry.MustRegister(evacuationsGauge)
}

// recordEvacuations updates the metric that counts a Cluster's deleted Machines by their StorageEvacuated reason.
func recordEvacuations(cluster client.ObjectKey, deleted []*clusterv1.Machine) {
	evacuationsGauge.DeletePartialMatch(prometheus.Labels{"namespace": cluster.Namespace, "cluster": cluster.Name})

	for _, machine := range deleted {
		if reason := conditions.GetReason(machine, controlplanev1.MachineStorageEvacuatedCondition); reason != "" {
			evacuationsGauge.WithLabelValues(cluster.Namespace, cluster.Name, reason).Inc()
		}
	}
}
