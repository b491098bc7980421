// SPDX-License-Identifier: Apache-2.0

package certmanager

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
)

func TestIssuedCertificateIsValidOnlyForTheRequestedNames(t *testing.T) {
	g := NewWithT(t)
	data, err := issue([]string{"webhook.system.svc", "webhook.system.svc.cluster.local"})
	g.Expect(err).NotTo(HaveOccurred())

	pair, err := tls.X509KeyPair(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey])
	g.Expect(err).NotTo(HaveOccurred())

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(data[caKey])

	for host, valid := range map[string]bool{"webhook.system.svc": true, "webhook.system.svc.cluster.local": true, "other.system.svc": false} {
		t.Run(host, func(t *testing.T) {
			g := NewWithT(t)

			_, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host})
			g.Expect(err == nil).To(Equal(valid), "%s: %v", host, err)
		})
	}
}
