// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"crypto/sha256"
	stdx509 "crypto/x509"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/role"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Review is the result of checking a talosconfig Secret.
type Review struct {
	// Renew means that the talosconfig must be reissued.
	Renew bool

	// Reason explains Renew or Foreign without quoting the talosconfig.
	Reason string

	// Foreign means that the talosconfig is unusable but user-managed. Ichor never overwrites it.
	Foreign bool

	// Next is the midpoint of the certificate's lifetime, or zero if it expires with the CA, so that renewal is useless.
	Next time.Time
}

// ReviewTalosconfig reports whether a talosconfig must be reissued: it is empty, its CA differs from the bundle's, or
// its client certificate is not valid yet or past half its lifetime.
//
// A talosconfig other than the last issued one is user-managed. It is still renewed if it has an admin certificate from
// the bundle's CA, like those from other Talos providers and talosctl. Otherwise it is Foreign.
func ReviewTalosconfig(object *corev1.Secret, cluster string, bundle *Bundle, now time.Time) Review {
	ca, err := talosCertificate(bundle)
	if err != nil {
		// Renewal needs a valid CA. Check reports the bundle error.
		return Review{}
	}

	if len(object.Data[TalosconfigKey]) == 0 {
		return Review{Renew: true, Reason: "it was empty"}
	}

	certificate, issued, reason := clientCertificate(object, cluster, ca)
	if reason != "" {
		return Review{Renew: issued, Foreign: !issued, Reason: reason}
	}

	// The certificate was issued by a clock that was ahead. A new one could start no earlier than the CA.
	if certificate.NotBefore.After(later(now, ca.NotBefore)) {
		return Review{Renew: true, Reason: "its client certificate is not valid yet"}
	}

	// The certificate already lasts as long as the CA, so a new one would not last longer.
	if !certificate.NotAfter.Before(ca.NotAfter) {
		return Review{}
	}

	next := certificate.NotBefore.Add(certificate.NotAfter.Sub(certificate.NotBefore) / 2)
	if now.Before(next) {
		return Review{Next: next}
	}

	return Review{Renew: true, Reason: "its client certificate is past half its lifetime"}
}

// clientCertificate returns a talosconfig's certificate, whether it is the one issued last, and what is wrong with it.
func clientCertificate(object *corev1.Secret, cluster string, bundleCA *stdx509.Certificate) (certificate *stdx509.Certificate, issued bool, reason string) {
	opened, err := openTalosconfig(object.Data[TalosconfigKey], cluster)
	if err != nil {
		return nil, false, err.Error()
	}

	certificate = opened.certificate
	issued = object.Annotations[IssuedCertificateAnnotation] == fingerprint(certificate)

	trustedCA, err := parseCertificate(opened.authority)

	switch {
	case err != nil || !bundleCA.Equal(trustedCA) || certificate.CheckSignatureFrom(bundleCA) != nil:
		return certificate, issued, "its Talos certificate authority is not that of the cluster's secrets bundle"
	case !slices.Contains(certificate.Subject.Organization, string(role.Admin)):
		return certificate, issued, "its client certificate lacks the admin role"
	}

	return certificate, issued, ""
}

// SetTalosconfig stores a new talosconfig in its Secret, and records its certificate. If the old talosconfig is from
// another CA, it is kept under PreviousTalosconfigKey.
func SetTalosconfig(object *corev1.Secret, cluster string, talosconfig []byte) error {
	opened, err := openTalosconfig(talosconfig, cluster)
	if err != nil {
		return fmt.Errorf("talosconfig of cluster %s: %w", cluster, err)
	}

	ca, err := parseCertificate(opened.authority)
	if err != nil {
		return fmt.Errorf("talosconfig of cluster %s: %w", cluster, err)
	}

	if object.Data == nil {
		object.Data = map[string][]byte{}
	}

	if replaced, err := openTalosconfig(object.Data[TalosconfigKey], cluster); err == nil && replaced.certificate.CheckSignatureFrom(ca) != nil {
		object.Data[PreviousTalosconfigKey] = object.Data[TalosconfigKey]
	}

	object.Data[TalosconfigKey] = talosconfig

	metav1.SetMetaDataAnnotation(&object.ObjectMeta, IssuedCertificateAnnotation, fingerprint(opened.certificate))

	return nil
}

// GiveEndpoints sets the endpoints of an Ichor-issued talosconfig unless a user has edited them, and reports a change.
func GiveEndpoints(object *corev1.Secret, cluster string, endpoints []string) (bool, error) {
	opened, err := openTalosconfig(object.Data[TalosconfigKey], cluster)
	if err != nil || object.Annotations[IssuedCertificateAnnotation] != fingerprint(opened.certificate) {
		return false, nil //nolint:nilerr // user-managed; ReviewTalosconfig reports it
	}

	lastSetByIchor := object.Annotations[GivenEndpointsAnnotation]
	current := strings.Join(opened.context.Endpoints, ",")
	wanted := strings.Join(endpoints, ",")
	upToDate := current == wanted && lastSetByIchor == wanted
	setByUser := current != "" && current != lastSetByIchor && current != wanted

	if upToDate || setByUser {
		return false, nil
	}

	opened.context.Endpoints = slices.Clone(endpoints)

	data, err := encodeTalosconfig(opened.config, cluster)
	if err != nil {
		return false, err
	}

	object.Data[TalosconfigKey] = data
	object.Annotations[GivenEndpointsAnnotation] = wanted

	if wanted == "" {
		delete(object.Annotations, GivenEndpointsAnnotation)
	}

	return true, nil
}

func talosCertificate(bundle *Bundle) (*stdx509.Certificate, error) {
	authority, err := talosAuthority(bundle)
	if err != nil {
		return nil, err
	}

	return parseCertificate(authority.Crt)
}

// fingerprint returns the SHA-256 of a certificate. The certificate is public, so the result is not secret.
func fingerprint(certificate *stdx509.Certificate) string {
	sum := sha256.Sum256(certificate.Raw)

	return hex.EncodeToString(sum[:])
}
