// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"crypto/tls"
	"crypto/x509"
	"net/http/httptest"
	"testing"

	. "github.com/onsi/gomega"
	talosx509 "github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/constants"
)

// A host still serves its maintenance-mode certificate for a few seconds after it receives a config. That must be
// reported as "not ready", not as a node of another cluster.
func TestMaintenanceCertificateIsReportedAsNotReadyRatherThanForeign(t *testing.T) {
	for name, want := range map[string]error{constants.MaintenanceServiceCommonName: ErrNotReady, "node": ErrForeign} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			ca, err := talosx509.NewSelfSignedCertificateAuthority()
			g.Expect(err).NotTo(HaveOccurred())

			pair, err := talosx509.NewKeyPair(ca, talosx509.CommonName(name))
			g.Expect(err).NotTo(HaveOccurred())

			server := httptest.NewUnstartedServer(nil)
			server.TLS = &tls.Config{Certificates: []tls.Certificate{*pair.Certificate}}
			server.StartTLS()
			t.Cleanup(server.Close)

			_, handshake := tls.Dial("tcp", server.Listener.Addr().String(), &tls.Config{RootCAs: x509.NewCertPool()})
			g.Expect(failure{handshake: handshake}.untrusted(candidate{})).To(MatchError(want), name)
		})
	}
}
