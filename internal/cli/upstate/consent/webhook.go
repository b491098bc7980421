// SPDX-License-Identifier: Apache-2.0

package consent

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	registration "k8s.io/client-go/applyconfigurations/admissionregistration/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const path = "/consent"

// timeoutSeconds is the longest that the API server allows. Announcer may have to wait for an unresponsive cluster.
const timeoutSeconds = 30

// Announcer receives each record that the guard admits, before it is stored. An error rejects the write.
type Announcer func(ctx context.Context, key string, content []byte) error

// Serve enforces the guard in a management cluster until ctx is done. Afterwards, the API server rejects those writes.
func (g *Guard) Serve(ctx context.Context, cluster *management.Cluster, scheme *runtime.Scheme, announce Announcer) error {
	address, err := cluster.NewWebhookServer()
	if err != nil {
		return err
	}

	server := webhook.NewServer(webhook.Options{Host: management.Loopback, Port: address.Port, CertDir: address.CertDir, ClientCAName: management.CAFile})
	server.Register(path, &admission.Webhook{Handler: g.handler(serializer.NewCodecFactory(scheme).UniversalDeserializer(), announce)})

	go server.Start(ctx) //nolint:errcheck // If it fails, so do the writes that it guards.

	configuration := registration.ValidatingWebhookConfiguration("ichor-consent").WithWebhooks(
		g.registration().WithClientConfig(registration.WebhookClientConfig().WithURL(address.URL() + path).WithCABundle(cluster.CA()...)))

	if err := cluster.Client().Apply(ctx, configuration, client.FieldOwner("ichor-up"), client.ForceOwnership); err != nil {
		return fmt.Errorf("register the consent webhook: %w", err)
	}

	return nil
}

// handler denies a write that lacks the user's consent. A write that changes a controller's record is first passed to
// announce, which stores it in the workload cluster's copy of the state.
func (g *Guard) handler(decoder runtime.Decoder, announce Announcer) admission.HandlerFunc {
	return func(ctx context.Context, request admission.Request) admission.Response {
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
		case !changesRecord(before, after):
			return admission.Allowed("")
		}

		key := local.KeyOf(schema.GroupResource{Group: request.Resource.Group, Resource: request.Resource.Resource}, request.Namespace, before.(client.Object).GetName())
		if announce(ctx, key, storedForm(before, after)) != nil {
			return admission.Denied("the up command cannot store its state in the cluster")
		}

		return admission.Allowed("")
	}
}

// changesRecord reports whether a write deletes an object, or changes annotations or data with a controller's records.
func changesRecord(before, after runtime.Object) bool {
	old := before.(client.Object)

	switch after := after.(type) {
	case nil:
		return old.GetDeletionTimestamp() == nil
	case *corev1.Secret:
		return !reflect.DeepEqual(after.Data, before.(*corev1.Secret).Data)
	default:
		return !maps.Equal(after.(client.Object).GetAnnotations(), old.GetAnnotations())
	}
}

// storedForm returns an object's JSON after a write. If after is nil, that is before with a deletion timestamp.
func storedForm(before, after runtime.Object) []byte {
	if after == nil {
		after = before.DeepCopyObject()
		after.(client.Object).SetDeletionTimestamp(new(metav1.Now()))
		after.(client.Object).SetDeletionGracePeriodSeconds(new(int64(0)))
	}

	content, _ := json.Marshal(after) // API objects always encode.

	return content
}

// registration returns the webhook's configuration. It matches only ServiceAccounts, so users' writes need no consent.
func (g *Guard) registration() *registration.ValidatingWebhookApplyConfiguration {
	rule := func(group, resource string, operations ...admissionregistrationv1.OperationType) *registration.RuleWithOperationsApplyConfiguration {
		return registration.RuleWithOperations().WithAPIGroups(group).WithAPIVersions("*").WithResources(resource).WithOperations(operations...)
	}
	condition := func(name, format string, args ...any) *registration.MatchConditionApplyConfiguration {
		return registration.MatchCondition().WithName(name).WithExpression(fmt.Sprintf(format, args...))
	}

	return registration.ValidatingWebhook().WithName("consent.local.ichor.maesh.dev").WithAdmissionReviewVersions("v1").
		WithFailurePolicy(admissionregistrationv1.Fail).WithSideEffects(admissionregistrationv1.SideEffectClassNoneOnDryRun).WithTimeoutSeconds(timeoutSeconds).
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
