// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/cluster-api/util/conditions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/metrics"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Reasons of events about a TalosConfig.
const (
	eventDataSecretRecreated = "DataSecretRecreated"
	eventDataSecretUpdated   = "DataSecretUpdated"
	eventDataSecretClaimed   = "DataSecretClaimed"
	eventStatusRefused       = "StatusRefused"
)

// Actions of events.
const (
	actionRender = "Render"
	actionClaim  = "Claim"
	actionReport = "Report"
)

// recordCreated counts a new data Secret, and emits an event only if it was recreated, to save a write per machine.
func (r *Reconciler) recordCreated(config *bootstrapv1.TalosConfig, secret *corev1.Secret, rendered machineconfig.Config, recreated bool) {
	metrics.Rendered()

	if !recreated {
		metrics.DataSecretWritten(metrics.Created)

		return
	}

	before := "before the machine had joined"
	if ownedByPool(config) {
		before = "but new MachinePool instances need it"
	}

	metrics.DataSecretWritten(metrics.Recreated)
	r.Recorder.Eventf(config, secret, corev1.EventTypeWarning, eventDataSecretRecreated, actionRender,
		"Secret %s was deleted %s; rendered it again with contract %s", secret.Name, before, rendered.Contract)
}

func (r *Reconciler) recordUpdated(config *bootstrapv1.TalosConfig, secret *corev1.Secret, rendered machineconfig.Config) {
	metrics.Rendered()
	metrics.DataSecretWritten(metrics.Regenerated)
	r.Recorder.Eventf(config, secret, corev1.EventTypeNormal, eventDataSecretUpdated, actionRender,
		"Regenerated the machine config in Secret %s because its inputs changed; new MachinePool instances will use it (contract %s)",
		secret.Name, rendered.Contract)
}

func (r *Reconciler) recordClaimed(config *bootstrapv1.TalosConfig, secret *corev1.Secret) {
	metrics.DataSecretWritten(metrics.Claimed)
	r.Recorder.Eventf(config, secret, corev1.EventTypeNormal, eventDataSecretClaimed, actionClaim,
		"Restored the TalosConfig's ownership of bootstrap data Secret %s", secret.Name)
}

// recordFault emits an event for each condition that newly fails or changes its message.
func (r *Reconciler) recordFault(before, config *bootstrapv1.TalosConfig) {
	for _, conditionType := range summarized {
		now := conditions.Get(config, conditionType)
		if now == nil || now.Status != metav1.ConditionFalse || isConsequence(config, now) {
			continue
		}

		if then := conditions.Get(before, conditionType); then != nil && then.Reason == now.Reason && then.Message == now.Message {
			continue
		}

		r.Recorder.Eventf(config, nil, corev1.EventTypeWarning, now.Reason, actionRender, "%s", prose.Shorten(now.Message))
	}
}

func rejectedStatusKey(config *bootstrapv1.TalosConfig) string {
	return "status of " + string(config.UID)
}

// recordStatusRejected emits one event when the API server rejects a status write, which blocks Cluster API.
func (r *Reconciler) recordStatusRejected(config *bootstrapv1.TalosConfig, err error) {
	answer := secrets.AnswerOf(err)
	if last, ok := r.lastReported.Get(rejectedStatusKey(config)); ok && last == answer {
		return
	}

	r.lastReported.Add(rejectedStatusKey(config), answer)
	r.Recorder.Eventf(config, nil, corev1.EventTypeWarning, eventStatusRefused, actionReport,
		"The API server rejected the TalosConfig status update (%s), which blocks Cluster API: restore the RBAC permissions of the controller's "+
			"ServiceAccount, or change the admission policy; retrying", answer)
}
