// SPDX-License-Identifier: Apache-2.0

package certmanager

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/cert"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const caKey = "ca.crt"

// issuer creates the Secrets of Certificates.
type issuer struct{ client.Client }

// Reconcile issues a certificate unless its Secret exists.
func (r issuer) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	certificate := newObject(certificateGVK)
	if err := r.Get(ctx, request.NamespacedName, certificate); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	secret := &corev1.Secret{Type: corev1.SecretTypeTLS}
	if err := r.Get(ctx, secretOf(certificate), secret); !apierrors.IsNotFound(err) {
		return ctrl.Result{}, err
	}

	// Poll for a missing Issuer, because Issuers are not watched.
	name, _, _ := unstructured.NestedString(certificate.Object, "spec", "issuerRef", "name")
	if err := r.Get(ctx, client.ObjectKey{Namespace: request.Namespace, Name: name}, newObject(issuerGVK)); err != nil {
		return ctrl.Result{RequeueAfter: retry}, client.IgnoreNotFound(err)
	}

	hosts, _, _ := unstructured.NestedStringSlice(certificate.Object, "spec", "dnsNames")

	data, err := issue(hosts)
	if err != nil {
		return ctrl.Result{}, err
	}

	secret.Namespace = request.Namespace
	secret.Name = secretOf(certificate).Name
	secret.Data = data

	return ctrl.Result{}, client.IgnoreAlreadyExists(r.Create(ctx, secret))
}

func secretOf(certificate *unstructured.Unstructured) client.ObjectKey {
	name, _, _ := unstructured.NestedString(certificate.Object, "spec", "secretName")

	return client.ObjectKey{Namespace: certificate.GetNamespace(), Name: name}
}

// issue returns the Secret data of a self-signed serving certificate.
func issue(hosts []string) (map[string][]byte, error) {
	if len(hosts) == 0 {
		return nil, errors.New("the Certificate has no dnsNames")
	}

	chain, key, err := cert.GenerateSelfSignedCertKey(hosts[0], nil, hosts[1:])

	return map[string][]byte{corev1.TLSCertKey: chain, corev1.TLSPrivateKeyKey: key, caKey: chain}, err
}
