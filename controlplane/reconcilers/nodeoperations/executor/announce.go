// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

var (
	operationsCounter = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "ichor_node_operations_total",
		Help: "Node operations that ended, by kind and result.",
	}, []string{"kind", "result"})

	stepDuration = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "ichor_node_operation_step_duration_seconds",
		Help:    "Duration of the steps of node operations.",
		Buckets: prometheus.ExponentialBuckets(1, 4, 8),
	}, []string{"step"})
)

func init() { ctrlmetrics.Registry.MustRegister(operationsCounter, stepDuration) }

// announce reports a stored transition in the log, in events and in metrics.
func (o stateStore) announce(ctx context.Context, next nodeops.State) {
	o.announceWarnings(next)

	before := o.facts.State.Record

	// A proven light change passes at its first healthy poll, and gets an event only if it does not.
	routine := (before.Work.Light() || next.Record.Work.Light()) && o.facts.Proven

	switch {
	case next.Record.Step == before.Step, before.Cleanup, next.Record.Cleanup:
		return
	case o.facts.State.Running():
		stepDuration.WithLabelValues(string(before.Step)).Observe(o.scope.Clock.Since(before.Since).Seconds())
	case !routine:
		o.event(corev1.EventTypeNormal, "OperationStarted", "Starting to "+next.Record.Work.Summary)
	}

	if next.Running() {
		ctrl.LoggerFrom(ctx).Info("Starting a step of the node operation", "operation", next.Record.Work.Summary, "step", next.Record.Step)

		return
	}

	result := next.Outcome(before.Work)
	operationsCounter.WithLabelValues(string(before.Work.Kind), result).Inc()
	ctrl.LoggerFrom(ctx).Info("Node operation ended", "operation", before.Work.Summary, "result", result)

	passedAtOnce := routine && result == nodeops.OutcomeSucceeded && before.Step == nodeops.StepTry && before.Healthy.Since.IsZero()
	if !passedAtOnce {
		o.event(corev1.EventTypeNormal, "OperationEnded", result+": "+before.Work.Summary)
	}
}

func (o stateStore) announceWarnings(next nodeops.State) {
	if next.Failed() && next.Failure.Message != o.facts.State.Failure.Message {
		o.event(corev1.EventTypeWarning, controlplanev1.OperationFailedReason, "Stopped the rollout: "+next.Failure.Message)
	}

	if investigation := next.History.Trial.Investigation; investigation.AwaitsComparison() && !o.facts.State.History.Trial.Investigation.AwaitsComparison() {
		o.event(corev1.EventTypeWarning, "ChangeInDoubt", "Reverting the change on this node, to see whether it is the cause: "+investigation.Problem)
	}

	step := o.facts.State.Record.Step

	checksEnded := (step == nodeops.StepTry || step == nodeops.StepVerify) && next.Record.Step != step
	if skipped := o.facts.Health.Skipped(); checksEnded && skipped != "" {
		o.event(corev1.EventTypeWarning, "ChecksSkipped", "Could not test all that the change may break: "+skipped)
	}

	if warning := next.History.Warnings(); !strings.Contains(o.facts.State.History.Warnings(), warning) {
		o.event(corev1.EventTypeWarning, "WorkloadsUnverified", "Continuing, although "+warning)
	}
}

func (o stateStore) event(eventType, reason, message string) {
	o.scope.Event(o.machine, eventType, reason, "Operate", message)
}
