// SPDX-License-Identifier: Apache-2.0

package webhooks

import (
	"errors"

	ctrl "sigs.k8s.io/controller-runtime"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/webhook"
	"github.com/maesh-dev/ichor/internal/core/validation"
)

// failurePolicy=Fail blocks unvalidated writes while no manager runs. The timeout is ample for the largest object.
//
// +kubebuilder:webhook:verbs=create;update,path=/validate-bootstrap-ichor-maesh-dev-v1alpha1-talosconfig,mutating=false,failurePolicy=fail,matchPolicy=Equivalent,groups=bootstrap.ichor.maesh.dev,resources=talosconfigs,versions=v1alpha1,name=validation.talosconfig.bootstrap.ichor.maesh.dev,sideEffects=None,admissionReviewVersions=v1,timeoutSeconds=10
// +kubebuilder:webhook:verbs=create;update,path=/validate-bootstrap-ichor-maesh-dev-v1alpha1-talosconfigtemplate,mutating=false,failurePolicy=fail,matchPolicy=Equivalent,groups=bootstrap.ichor.maesh.dev,resources=talosconfigtemplates,versions=v1alpha1,name=validation.talosconfigtemplate.bootstrap.ichor.maesh.dev,sideEffects=None,admissionReviewVersions=v1,timeoutSeconds=10
// +kubebuilder:webhook:verbs=create;update,path=/validate-bootstrap-ichor-maesh-dev-v1alpha1-talosclusterconfig,mutating=false,failurePolicy=fail,matchPolicy=Equivalent,groups=bootstrap.ichor.maesh.dev,resources=talosclusterconfigs,versions=v1alpha1,name=validation.talosclusterconfig.bootstrap.ichor.maesh.dev,sideEffects=None,admissionReviewVersions=v1,timeoutSeconds=10
// +kubebuilder:webhook:verbs=create;update,path=/validate-bootstrap-ichor-maesh-dev-v1alpha1-talosconfigpatch,mutating=false,failurePolicy=fail,matchPolicy=Equivalent,groups=bootstrap.ichor.maesh.dev,resources=talosconfigpatches,versions=v1alpha1,name=validation.talosconfigpatch.bootstrap.ichor.maesh.dev,sideEffects=None,admissionReviewVersions=v1,timeoutSeconds=10
// +kubebuilder:webhook:verbs=create;update,path=/validate-bootstrap-ichor-maesh-dev-v1alpha1-talosstorage,mutating=false,failurePolicy=fail,matchPolicy=Equivalent,groups=bootstrap.ichor.maesh.dev,resources=talosstorages,versions=v1alpha1,name=validation.talosstorage.bootstrap.ichor.maesh.dev,sideEffects=None,admissionReviewVersions=v1,timeoutSeconds=10

// SetupWithManager registers the webhooks of all kinds with the manager's webhook server.
func SetupWithManager(mgr ctrl.Manager) error {
	limiter := webhook.NewRequestLimiter()
	crossChecks := crossObjectChecks{mgr.GetClient()}

	return errors.Join(
		webhook.Register(mgr, &bootstrapv1.TalosConfig{}, webhook.Validator[*bootstrapv1.TalosConfig]{
			RequestLimiter: limiter, Validate: validation.TalosConfig, Spec: func(o *bootstrapv1.TalosConfig) any { return o.Spec }, Change: changeOfTalosConfig,
		}),
		webhook.Register(mgr, &bootstrapv1.TalosConfigTemplate{}, webhook.Validator[*bootstrapv1.TalosConfigTemplate]{
			RequestLimiter: limiter, Validate: validation.TalosConfigTemplate, Spec: func(o *bootstrapv1.TalosConfigTemplate) any { return o.Spec },
			Change: webhook.ChangeOfTemplate[*bootstrapv1.TalosConfigTemplate],
		}),
		webhook.Register(mgr, &bootstrapv1.TalosClusterConfig{}, webhook.Validator[*bootstrapv1.TalosClusterConfig]{
			RequestLimiter: limiter, Validate: validation.TalosClusterConfig, Spec: func(o *bootstrapv1.TalosClusterConfig) any { return o.Spec },
			Change: changeOfClusterConfig, Warnings: crossChecks.clusterConfig,
		}),
		webhook.Register(mgr, &bootstrapv1.TalosConfigPatch{}, webhook.Validator[*bootstrapv1.TalosConfigPatch]{
			RequestLimiter: limiter, Validate: validation.TalosConfigPatch, Spec: func(o *bootstrapv1.TalosConfigPatch) any { return o.Spec },
			Dependent: crossChecks.workerTaints,
		}),
		webhook.Register(mgr, &bootstrapv1.TalosStorage{}, webhook.Validator[*bootstrapv1.TalosStorage]{
			RequestLimiter: limiter, Validate: validation.TalosStorage, Spec: func(o *bootstrapv1.TalosStorage) any { return o.Spec }, Change: changeOfStorage,
		}),
	)
}
