// SPDX-License-Identifier: Apache-2.0

package certmanager

import (
	"context"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	kerrors "k8s.io/apimachinery/pkg/util/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// injectAnnotation names the Certificate, as NAMESPACE/NAME, whose CA a webhook's clients must trust.
const injectAnnotation = "cert-manager.io/inject-ca-from"

func intoValidating(configuration *admissionregistrationv1.ValidatingWebhookConfiguration, ca []byte) {
	for i := range configuration.Webhooks {
		configuration.Webhooks[i].ClientConfig.CABundle = ca
	}
}

func intoMutating(configuration *admissionregistrationv1.MutatingWebhookConfiguration, ca []byte) {
	for i := range configuration.Webhooks {
		configuration.Webhooks[i].ClientConfig.CABundle = ca
	}
}

// intoConversion injects the CA into a CRD's conversion webhook. Like cert-manager, it skips a CRD that has none.
func intoConversion(crd *apiextensionsv1.CustomResourceDefinition, ca []byte) {
	if conversion := crd.Spec.Conversion; conversion != nil && conversion.Webhook != nil && conversion.Webhook.ClientConfig != nil {
		conversion.Webhook.ClientConfig.CABundle = ca
	}
}

// addInjector adds a controller that maintains the CA bundles in the objects of one kind.
func addInjector[T client.Object](mgr ctrl.Manager, kind T, inject func(T, []byte)) error {
	c := mgr.GetClient()

	return ctrl.NewControllerManagedBy(mgr).For(kind).Complete(reconcile.AsReconciler(c, objectFunc[T](func(ctx context.Context, object T) (ctrl.Result, error) {
		namespace, name, wanted := strings.Cut(object.GetAnnotations()[injectAnnotation], "/")
		if !wanted {
			return ctrl.Result{}, nil
		}

		ca, err := issuedCA(ctx, c, client.ObjectKey{Namespace: namespace, Name: name})
		if err != nil {
			return ctrl.Result{RequeueAfter: retry}, client.IgnoreNotFound(err)
		}

		before := object.DeepCopyObject()
		inject(object, ca)

		if equality.Semantic.DeepEqual(before, object) {
			return ctrl.Result{}, nil
		}

		// Ignore a conflict, because the conflicting write triggers another reconcile.
		return ctrl.Result{}, kerrors.FilterOut(c.Update(ctx, object), apierrors.IsConflict, apierrors.IsNotFound)
	})))
}

type objectFunc[T client.Object] func(context.Context, T) (ctrl.Result, error)

func (f objectFunc[T]) Reconcile(ctx context.Context, object T) (ctrl.Result, error) {
	return f(ctx, object)
}

// issuedCA returns the CA from a Certificate's Secret.
func issuedCA(ctx context.Context, c client.Client, key client.ObjectKey) ([]byte, error) {
	certificate := newObject(certificateGVK)
	secret := &corev1.Secret{}
	if err := c.Get(ctx, key, certificate); err != nil {
		return nil, err
	}

	err := c.Get(ctx, secretOf(certificate), secret)

	return secret.Data[caKey], err
}
