// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// summarized are the conditions that make up Ready. The bundle condition is ignored until it is set.
var summarized = []string{
	bootstrapv1.TalosConfigDataSecretAvailableCondition,
	bootstrapv1.SecretsBundleAvailableCondition,
	bootstrapv1.TalosConfigConfigRenderedCondition,
}

// conditionState is a condition without its type and time. The zero value leaves the condition as it is.
type conditionState struct {
	status          metav1.ConditionStatus
	reason, message string
}

func trueState(reason, message string) conditionState {
	return conditionState{metav1.ConditionTrue, reason, message}
}

func falseState(reason, message string) conditionState {
	return conditionState{metav1.ConditionFalse, reason, message}
}

// seeCondition is the message of a condition that is false because another is.
func seeCondition(conditionType string) string { return "See the condition " + conditionType }

// isConsequence reports whether a condition is false only because another condition is false.
func isConsequence(config *bootstrapv1.TalosConfig, condition *metav1.Condition) bool {
	waits := condition.Reason == bootstrapv1.TalosConfigWaitingForInputsReason
	if condition.Type != bootstrapv1.TalosConfigDataSecretAvailableCondition {
		return waits
	}

	rendered := conditions.Get(config, bootstrapv1.TalosConfigConfigRenderedCondition)
	renderFailed := rendered != nil && rendered.Status == metav1.ConditionFalse && !isConsequence(config, rendered)

	return condition.Reason == bootstrapv1.TalosConfigDataSecretNotAvailableReason &&
		(renderFailed || conditions.IsFalse(config, bootstrapv1.SecretsBundleAvailableCondition))
}

type outcome struct {
	dataSecret, bundle, rendered conditionState

	// dataSecretName is empty to leave the status field unchanged.
	dataSecretName string

	// described is what the data Secret holds. Nil leaves the status as it is.
	described *description
}

// fault returns the condition reason for a failed render, or "" if there is none.
func (o outcome) fault() string {
	for _, v := range []conditionState{o.bundle, o.rendered, o.dataSecret} {
		if v.status == metav1.ConditionFalse && v.reason != bootstrapv1.TalosConfigWaitingForInputsReason {
			return v.reason
		}
	}

	return ""
}

func waiting(next wait) outcome {
	return outcome{
		dataSecret: falseState(next.reason, next.message),
		rendered:   falseState(bootstrapv1.TalosConfigWaitingForInputsReason, seeCondition(bootstrapv1.TalosConfigDataSecretAvailableCondition)),
	}
}

func available(secret *corev1.Secret) outcome {
	described := descriptionOf(secret)

	return outcome{
		dataSecretName: secret.Name,
		described:      &described,
		dataSecret:     trueState(bootstrapv1.TalosConfigDataSecretAvailableReason, ""),
		bundle:         trueState(bootstrapv1.SecretsBundleAvailableReason, ""),
		rendered:       trueState(bootstrapv1.TalosConfigConfigRenderedReason, ""),
	}
}

func adopted(name, kind string) outcome {
	return outcome{
		dataSecretName: name,
		dataSecret:     trueState(bootstrapv1.TalosConfigDataSecretAvailableReason, ""),
		rendered: trueState(bootstrapv1.TalosConfigAdoptedReason,
			fmt.Sprintf("The %s already has bootstrap data in Secret %s", kind, name)),
	}
}

func secretNotNeeded(name, message string) outcome {
	return outcome{
		dataSecretName: name,
		dataSecret:     trueState(bootstrapv1.TalosConfigDataSecretNotNeededReason, message),
		rendered:       trueState(bootstrapv1.TalosConfigConfigRenderedReason, ""),
	}
}

// failed classifies a render error. Bundle and input errors become conditions and are terminal; others are retried.
func failed(in renderInputs, err error) (outcome, error) {
	done := outcome{dataSecret: falseState(bootstrapv1.TalosConfigDataSecretNotAvailableReason, seeCondition(bootstrapv1.TalosConfigConfigRenderedCondition))}

	if in.bundle != nil {
		done.bundle = trueState(bootstrapv1.SecretsBundleAvailableReason, "")
	}

	if fault, ok := errors.AsType[*clustersecrets.FaultError](err); ok {
		done.bundle = falseState(fault.Reason, prose.Shorten(fault.Error()))
		done.dataSecret.message = seeCondition(bootstrapv1.SecretsBundleAvailableCondition)
		done.rendered = falseState(bootstrapv1.TalosConfigWaitingForInputsReason, seeCondition(bootstrapv1.SecretsBundleAvailableCondition))

		if fault.Again {
			return done, err
		}

		return done, reconcile.TerminalError(err)
	}

	if reason := machineconfig.ReasonOf(err); reason != "" {
		done.rendered = falseState(string(reason), faultMessage(machineconfig.Errors(err)))

		return done, reconcile.TerminalError(err)
	}

	return outcome{}, err
}

// report applies the outcome to the status, and writes that if it changed. With a fault, it also emits events.
func (r *Reconciler) report(ctx context.Context, before, config *bootstrapv1.TalosConfig, done outcome, fault error) error {
	// Nothing new is known, so keep the previous status.
	if done == (outcome{}) {
		return nil
	}

	status := &config.Status
	status.ObservedGeneration = config.Generation

	if done.dataSecretName != "" {
		status.DataSecretName = done.dataSecretName
		status.Initialization.DataSecretCreated = new(true)
	}

	// The contract of bootstrap data that Ichor has not rendered is unknown, so fall back to the one in the spec.
	if done.dataSecretName != "" && done.described == nil {
		status.ConfigContract = cmp.Or(status.ConfigContract, config.Spec.ConfigContract)
	}

	if done.described != nil {
		// Keep the pinned contract if the Secret's annotation is missing or invalid.
		status.ConfigContract = cmp.Or(done.described.contract, status.ConfigContract)

		status.RenderedHash = done.described.hash
		status.Inputs = done.described.inputs
	}

	setCondition(config, bootstrapv1.TalosConfigDataSecretAvailableCondition, done.dataSecret)
	setCondition(config, bootstrapv1.SecretsBundleAvailableCondition, done.bundle)
	setCondition(config, bootstrapv1.TalosConfigConfigRenderedCondition, done.rendered)

	if err := summarize(config); err != nil {
		return fmt.Errorf("condition %s: %w", bootstrapv1.TalosConfigReadyCondition, err)
	}

	if equality.Semantic.DeepEqual(before.Status, config.Status) {
		return nil
	}

	if fault != nil {
		r.recordFault(before, config)
	}

	return r.updateStatus(ctx, config)
}

// updateStatus replaces the status, which costs the API server less than merging a patch. This status has one writer,
// and the resource version detects any other.
func (r *Reconciler) updateStatus(ctx context.Context, config *bootstrapv1.TalosConfig) error {
	err := r.Client.Status().Update(ctx, config)

	switch {
	case err == nil:
		r.lastReported.Remove(rejectedStatusKey(config))
		r.deferrer.DeferNextReconcileUntilCacheUpToDate(config, configKind, config.ResourceVersion)

		return nil
	case apierrors.IsConflict(err):
		// The cache was stale; its update triggers another reconcile.
		ctrl.LoggerFrom(ctx).V(4).Info("Status update conflicted, waiting for the cache")

		return nil
	case apierrors.IsNotFound(err):
		return nil
	case secrets.IsRefusal(err):
		r.recordStatusRejected(config, err)
	}

	return fmt.Errorf("update the status: %w", err)
}

func setCondition(config *bootstrapv1.TalosConfig, conditionType string, v conditionState) {
	if v == (conditionState{}) {
		return
	}

	conditions.Set(config, metav1.Condition{Type: conditionType, Status: v.status, Reason: v.reason, Message: prose.Message(v.message)})
}

func summarize(config *bootstrapv1.TalosConfig) error {
	return conditions.SetSummaryCondition(config, config, bootstrapv1.TalosConfigReadyCondition,
		conditions.ForConditionTypes(rootCauses(config)),
		conditions.IgnoreTypesIfMissing{bootstrapv1.SecretsBundleAvailableCondition},
		conditions.CustomMergeStrategy{MergeStrategy: conditions.DefaultMergeStrategy(
			conditions.ComputeReasonFunc(conditions.GetDefaultComputeMergeReasonFunc(
				bootstrapv1.TalosConfigNotReadyReason,
				bootstrapv1.TalosConfigReadyUnknownReason,
				bootstrapv1.TalosConfigReadyReason,
			)),
		)})
}

// rootCauses returns the types of the conditions that make up Ready: those that are false for a reason of their own, or
// all relevant ones if there is no such condition.
func rootCauses(config *bootstrapv1.TalosConfig) []string {
	relevant := summarized

	// A lost bundle must not get running Machines replaced as unready. A MachinePool needs it for new instances.
	if conditions.IsTrue(config, bootstrapv1.TalosConfigDataSecretAvailableCondition) && !ownedByPool(config) {
		relevant = []string{bootstrapv1.TalosConfigDataSecretAvailableCondition, bootstrapv1.TalosConfigConfigRenderedCondition}
	}

	causes := xslices.Filter(relevant, func(conditionType string) bool {
		return conditions.IsFalse(config, conditionType) && !isConsequence(config, conditions.Get(config, conditionType))
	})
	if len(causes) > 0 {
		return causes
	}

	return relevant
}

func faultMessage(faults []*machineconfig.Error) string {
	return prose.Named(xslices.Map(faults, (*machineconfig.Error).Error))
}
