// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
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

// announce reports the change from previous to next, which has just been stored, in the log, events and metrics.
func announce(ctx context.Context, s *scope.Scope, machine *clusterv1.Machine, facts *steps.Operation, previous, next *nodeops.State) {
	event := func(eventType, reason, message string) { s.Event(machine, eventType, reason, "Operate", message) }
	announceWarnings(facts.Health, previous, next, func(reason, message string) { event(corev1.EventTypeWarning, reason, message) })

	before := &previous.Record

	// A routine change interrupts nothing and has passed on another node. To keep a large rollout quiet, it gets no events
	// unless it has to wait or fails.
	routine := (before.Work.Light() || next.Record.Work.Light()) && facts.Proven

	switch {
	case next.Record.Step == before.Step, before.CleanupOnly, next.Record.CleanupOnly: // a deferred cleanup is no operation
		return
	case previous.Running():
		stepDuration.WithLabelValues(string(before.Step)).Observe(s.Clock.Since(before.Since).Seconds())
	case !routine:
		event(corev1.EventTypeNormal, "OperationStarted", "Starting to "+next.Record.Work.Summary)
	}

	if next.Running() {
		ctrl.LoggerFrom(ctx).Info("Starting a step of the node operation", "operation", next.Record.Work.Summary, "step", next.Record.Step)

		return
	}

	result := next.Outcome(before.Work)
	operationsCounter.WithLabelValues(string(before.Work.Kind), result).Inc()
	ctrl.LoggerFrom(ctx).Info("Node operation ended", "operation", before.Work.Summary, "result", result)

	// A routine change that passed in try mode without a wait gets no event for its end either.
	passedAtOnce := routine && result == nodeops.OutcomeSucceeded && before.Step == nodeops.StepTry && before.Healthy.Since.IsZero()
	if !passedAtOnce {
		event(corev1.EventTypeNormal, "OperationEnded", endMessage(&before.Work, next))
	}
}

// endMessage reports the outcome of work. A postponement gets its cause, because no other event has that.
func endMessage(work *nodeops.Work, next *nodeops.State) string {
	result := next.Outcome(*work)
	if result == nodeops.OutcomePostponed {
		return result + ": " + work.Summary + ": " + next.History.Postponed.Message
	}

	return result + ": " + work.Summary
}

// announceWarnings calls warn for each failure, investigation, skipped check and warning that is new in next.
func announceWarnings(checks health.Checks, previous, next *nodeops.State, warn func(reason, message string)) {
	if next.Failed() && next.Failure.Message != previous.Failure.Message {
		warn(controlplanev1.OperationFailedReason, "Stopped the rollout: "+next.Failure.Message)
	}

	investigation := next.History.Trial.Investigation
	if investigation.AwaitsComparison() && !previous.History.Trial.Investigation.AwaitsComparison() {
		warn("ChangeInDoubt", "Reverting the change on this node, to see whether it is the cause: "+investigation.Problem)
	}

	step := previous.Record.Step

	checksEnded := (step == nodeops.StepTry || step == nodeops.StepVerify) && next.Record.Step != step
	if skipped := checks.Skipped(); checksEnded && skipped != "" {
		warn("ChecksSkipped", "Skipped some checks of the change: "+skipped)
	}

	if warning := next.History.Warnings(); !strings.Contains(previous.History.Warnings(), warning) {
		warn("WorkloadsUnverified", "Continuing, although "+warning)
	}
}
