// SPDX-License-Identifier: Apache-2.0

package certmanager

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlconfig "sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/maesh-dev/ichor/test/framework/graceful"
)

// CRDs holds the CRDs as YAML. They must be served before Start.
//
//go:embed crds.yaml
var CRDs []byte

// retry is the delay before a missing Issuer, Certificate or Secret is read again.
const retry = 200 * time.Millisecond

var (
	groupVersion   = schema.GroupVersion{Group: "cert-manager.io", Version: "v1"}
	certificateGVK = groupVersion.WithKind("Certificate")
	issuerGVK      = groupVersion.WithKind("Issuer")
)

// Start starts issuing certificates and injecting CAs with config's permissions. It returns a function that stops it.
func Start(ctx context.Context, config *rest.Config) (stop func() error, err error) {
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(apiextensionsv1.AddToScheme(scheme))

	mgr, err := ctrl.NewManager(config, ctrl.Options{
		Scheme:     scheme,
		Controller: ctrlconfig.Controller{SkipNameValidation: new(true)},
		Metrics:    server.Options{BindAddress: "0"},
		Cache: cache.Options{ByObject: map[client.Object]cache.ByObject{
			&corev1.Secret{}: {Field: fields.OneTermEqualSelector("type", string(corev1.SecretTypeTLS))},
		}},
		Client: client.Options{Cache: &client.CacheOptions{Unstructured: true}},
	})
	if err != nil {
		return nil, fmt.Errorf("cert-manager: %w", err)
	}

	if err := errors.Join(
		ctrl.NewControllerManagedBy(mgr).For(newObject(certificateGVK)).Complete(issuer{mgr.GetClient()}),
		addInjector(mgr, &admissionregistrationv1.ValidatingWebhookConfiguration{}, intoValidating),
		addInjector(mgr, &admissionregistrationv1.MutatingWebhookConfiguration{}, intoMutating),
		addInjector(mgr, &apiextensionsv1.CustomResourceDefinition{}, intoConversion),
	); err != nil {
		return nil, fmt.Errorf("cert-manager: %w", err)
	}

	return graceful.Start(ctx, mgr, false)
}

func newObject(kind schema.GroupVersionKind) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(kind)

	return object
}
