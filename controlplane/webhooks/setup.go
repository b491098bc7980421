// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"errors"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/webhook"
	"github.com/maesh-dev/ichor/internal/core/validation"
)

// failurePolicy=Fail blocks unvalidated writes while no manager runs. The timeout is ample for the largest object.
//
// +kubebuilder:webhook:verbs=create;update,path=/validate-controlplane-ichor-maesh-dev-v1alpha1-taloscontrolplane,mutating=false,failurePolicy=fail,matchPolicy=Equivalent,groups=controlplane.ichor.maesh.dev,resources=taloscontrolplanes,versions=v1alpha1,name=validation.taloscontrolplane.controlplane.ichor.maesh.dev,sideEffects=None,admissionReviewVersions=v1,timeoutSeconds=10
// +kubebuilder:webhook:verbs=create;update,path=/validate-controlplane-ichor-maesh-dev-v1alpha1-taloscontrolplanetemplate,mutating=false,failurePolicy=fail,matchPolicy=Equivalent,groups=controlplane.ichor.maesh.dev,resources=taloscontrolplanetemplates,versions=v1alpha1,name=validation.taloscontrolplanetemplate.controlplane.ichor.maesh.dev,sideEffects=None,admissionReviewVersions=v1,timeoutSeconds=10

// SetupWithManager registers the webhooks of all kinds with the manager's webhook server.
func SetupWithManager(mgr ctrl.Manager) error {
	limiter := webhook.NewRequestLimiter()
	crossChecks := crossObjectChecks{cached: mgr.GetClient(), live: mgr.GetAPIReader()}

	mgr.GetWebhookServer().Register(keepRecordsPath, &admission.Webhook{Handler: admission.HandlerFunc(keepRecords)})
	mgr.GetWebhookServer().Register(requestedByPath, &admission.Webhook{Handler: admission.HandlerFunc(stampRequestedBy)})
	mgr.GetWebhookServer().Register(acceptedByPath, &admission.Webhook{Handler: admission.HandlerFunc(stampAcceptedBy)})

	return errors.Join(
		webhook.Register(mgr, &controlplanev1.TalosControlPlane{}, webhook.Validator[*controlplanev1.TalosControlPlane]{
			RequestLimiter: limiter, Validate: validation.TalosControlPlane, Spec: func(o *controlplanev1.TalosControlPlane) any { return o.Spec }, Change: changeOfControlPlane,
			Warnings: crossChecks.controlPlane,
		}),
		webhook.Register(mgr, &controlplanev1.TalosControlPlaneTemplate{}, webhook.Validator[*controlplanev1.TalosControlPlaneTemplate]{
			RequestLimiter: limiter, Validate: validation.TalosControlPlaneTemplate, Spec: func(o *controlplanev1.TalosControlPlaneTemplate) any { return o.Spec },
			Change: webhook.ChangeOfTemplate[*controlplanev1.TalosControlPlaneTemplate],
		}),
	)
}
