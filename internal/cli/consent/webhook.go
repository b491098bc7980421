// SPDX-License-Identifier: Apache-2.0

package consent

import (
	"context"
	"fmt"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	registration "k8s.io/client-go/applyconfigurations/admissionregistration/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/management"
	"github.com/maesh-dev/ichor/internal/secrets"
)

const path = "/consent"

// Serve enforces the gate in a management cluster until ctx is done. The API server rejects the same writes while nothing serves it.
func (g *Gate) Serve(ctx context.Context, cluster *management.Cluster, scheme *runtime.Scheme) error {
	address, err := cluster.NewWebhookServer()
	if err != nil {
		return err
	}

	server := webhook.NewServer(webhook.Options{Host: management.Loopback, Port: address.Port, CertDir: address.CertDir, ClientCAName: management.CAFile})
	server.Register(path, &admission.Webhook{Handler: g.handler(serializer.NewCodecFactory(scheme).UniversalDeserializer())})

	go server.Start(ctx) //nolint:errcheck // If it fails, so do the writes that it guards.

	configuration := registration.ValidatingWebhookConfiguration("ichor-consent").WithWebhooks(
		g.registration().WithClientConfig(registration.WebhookClientConfig().WithURL(address.URL() + path).WithCABundle(cluster.CA()...)))

	if err := cluster.Client().Apply(ctx, configuration, client.FieldOwner("ichor-up"), client.ForceOwnership); err != nil {
		return fmt.Errorf("register the consent webhook: %w", err)
	}

	return nil
}

func (g *Gate) handler(decoder runtime.Decoder) admission.HandlerFunc {
	return func(_ context.Context, request admission.Request) admission.Response {
		if ptr.Deref(request.DryRun, false) {
			return admission.Allowed("")
		}

		var after runtime.Object

		before, err := runtime.Decode(decoder, request.OldObject.Raw)
		if err == nil && request.Operation != admissionv1.Delete {
			after, err = runtime.Decode(decoder, request.Object.Raw)
		}

		switch {
		case err != nil:
			return admission.Denied("the object cannot be decoded") // The error may quote a Secret.
		case !g.Admits(before, after):
			return admission.Denied("the up command is waiting for consent")
		default:
			return admission.Allowed("")
		}
	}
}

// registration matches only controllers, which all have ServiceAccounts. The user's own commands need no consent.
func (g *Gate) registration() *registration.ValidatingWebhookApplyConfiguration {
	rule := func(group, resource string, operations ...admissionregistrationv1.OperationType) *registration.RuleWithOperationsApplyConfiguration {
		return registration.RuleWithOperations().WithAPIGroups(group).WithAPIVersions("*").WithResources(resource).WithOperations(operations...)
	}
	condition := func(name, format string, args ...any) *registration.MatchConditionApplyConfiguration {
		return registration.MatchCondition().WithName(name).WithExpression(fmt.Sprintf(format, args...))
	}

	return registration.ValidatingWebhook().WithName("consent.local.ichor.maesh.dev").WithAdmissionReviewVersions("v1").
		WithFailurePolicy(admissionregistrationv1.Fail).WithSideEffects(admissionregistrationv1.SideEffectClassNoneOnDryRun).
		WithRules(
			rule(clusterv1.GroupVersion.Group, "machines", admissionregistrationv1.Update, admissionregistrationv1.Delete),
			rule(infrastructurev1.GroupVersion.Group, "taloshosts", admissionregistrationv1.Update),
			rule("", "secrets", admissionregistrationv1.Update)).
		WithMatchConditions(
			condition("controller", "request.userInfo.username.startsWith('system:serviceaccount:')"),
			condition("bundle", "request.resource.resource != 'secrets' || request.name == %q", secrets.BundleName(g.cluster)),
			condition("operation", "request.resource.resource != 'machines' || request.operation == 'DELETE' || "+
				"has(object.metadata.annotations) && %q in object.metadata.annotations", controlplanev1.OperationAnnotation))
}
