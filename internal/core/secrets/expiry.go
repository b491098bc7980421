// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	stdx509 "crypto/x509"
	"slices"
	"time"

	"github.com/siderolabs/crypto/x509"
)

// Certificate names used in messages and metrics.
const (
	TalosAuthority      = "talos-ca"
	KubernetesAuthority = "kubernetes-ca"
	EtcdAuthority       = "etcd-ca"
	AggregatorAuthority = "aggregator-ca"
	TalosconfigClient   = "talosconfig"
)

// AuthorityExpiries returns the expiry of each CA by name. It omits missing and unreadable CAs, which Check reports.
func AuthorityExpiries(bundle *Bundle) map[string]time.Time {
	expiries := map[string]time.Time{}
	for name, certificate := range authorityCertificates(bundle) {
		expiries[name] = certificate.NotAfter
	}

	return expiries
}

// Pending returns the sorted names of the CAs that are not valid yet, and the time from which all are. Until then, peers
// with correct clocks reject their certificates. This happens if the bundle was generated with a clock that was ahead.
func Pending(bundle *Bundle, now time.Time) (names []string, valid time.Time) {
	for name, certificate := range authorityCertificates(bundle) {
		if begin := certificate.NotBefore; now.Before(begin) {
			names = append(names, name)
			valid = later(valid, begin)
		}
	}

	slices.Sort(names)

	return names, valid
}

func later(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}

	return a
}

func authorityCertificates(bundle *Bundle) map[string]*stdx509.Certificate {
	found := map[string]*stdx509.Certificate{}
	if bundle.Certs == nil {
		return found
	}

	for name, pair := range map[string]*x509.PEMEncodedCertificateAndKey{
		TalosAuthority:      bundle.Certs.OS,
		KubernetesAuthority: bundle.Certs.K8s,
		EtcdAuthority:       bundle.Certs.Etcd,
		AggregatorAuthority: bundle.Certs.K8sAggregator,
	} {
		if pair == nil {
			continue
		}

		if certificate, err := parseCertificate(pair.Crt); err == nil {
			found[name] = certificate
		}
	}

	return found
}

// TalosconfigExpiry returns the expiry of a talosconfig's client certificate. Errors never quote the talosconfig.
func TalosconfigExpiry(talosconfig []byte, cluster string) (time.Time, error) {
	opened, err := openTalosconfig(talosconfig, cluster)
	if err != nil {
		return time.Time{}, err
	}

	return opened.certificate.NotAfter, nil
}
