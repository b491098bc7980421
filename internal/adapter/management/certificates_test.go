// SPDX-License-Identifier: Apache-2.0

package management

import (
	"crypto/x509"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/client-go/util/cert"
)

// The local management cluster may keep running for years. Its client certificates must still verify after nine years,
// and carry the user and group.
func TestCertificatesOutlastYearsOfWatching(t *testing.T) {
	g := NewWithT(t)

	ca, err := newCertificateAuthority()
	g.Expect(err).NotTo(HaveOccurred())

	pair, err := ca.client("user", []string{"group"})
	g.Expect(err).NotTo(HaveOccurred())

	certificates, err := cert.ParseCertsPEM(pair.certificate)
	g.Expect(err).NotTo(HaveOccurred())

	options := x509.VerifyOptions{Roots: x509.NewCertPool(), CurrentTime: time.Now().AddDate(9, 0, 0), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	options.Roots.AddCert(ca.certificate)

	g.Expect(certificates[0].Verify(options)).To(HaveLen(1))
	g.Expect(certificates[0].Subject.String()).To(Equal("CN=user,O=group"))
}
