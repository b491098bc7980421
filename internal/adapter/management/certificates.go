// SPDX-License-Identifier: Apache-2.0

package management

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"os"

	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
	"sigs.k8s.io/cluster-api/util/certs"
)

// CAFile is the name of the CA certificate in Options.Dir.
const CAFile = "ca.crt"

// Other files in Options.Dir. All servers share one certificate, and all clients but the API server's another.
const (
	servingCertFile, servingKeyFile = "tls.crt", "tls.key"
	clientCertFile, clientKeyFile   = "client.crt", "client.key"
	serviceAccountKeyFile           = "service-account.key"

	clientName = "component"
)

// certificateAuthority is the CA that signs every certificate of one management cluster. Its key is never stored.
type certificateAuthority struct {
	certificate *x509.Certificate
	key         crypto.Signer

	// clientTLS trusts the CA, and has the shared client certificate.
	clientTLS *tls.Config
}

type keyPair struct{ certificate, key []byte }

func newCertificateAuthority() (*certificateAuthority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}

	certificate, err := cert.NewSelfSignedCACert(cert.Config{CommonName: "ichor-local-management"}, key)

	return &certificateAuthority{certificate: certificate, key: key}, err
}

func (a *certificateAuthority) pem() []byte { return certs.EncodeCertPEM(a.certificate) }

func (a *certificateAuthority) client(user string, groups []string) (keyPair, error) {
	return a.sign(certs.Config{CommonName: user, Organization: groups, Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
}

func (a *certificateAuthority) sign(config certs.Config) (keyPair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return keyPair{}, err
	}

	// The certificate lasts as long as the CA, because nothing renews it while the cluster runs.
	template := &x509.Certificate{
		Subject:  pkix.Name{CommonName: config.CommonName, Organization: config.Organization},
		DNSNames: config.AltNames.DNSNames, IPAddresses: config.AltNames.IPs,
		NotBefore: a.certificate.NotBefore, NotAfter: a.certificate.NotAfter,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: config.Usages,
	}

	certificate, err := x509.CreateCertificate(rand.Reader, template, a.certificate, key.Public(), a.key)
	if err != nil {
		return keyPair{}, fmt.Errorf("certificate %s: %w", config.CommonName, err)
	}

	keyPEM, err := keyutil.MarshalPrivateKeyToPEM(key)

	return keyPair{certificate: certs.EncodeCertPEM(&x509.Certificate{Raw: certificate}), key: keyPEM}, err
}

func (c *Cluster) writeCredentials() error {
	serving, servingErr := c.ca.sign(certs.Config{
		CommonName: "localhost",
		Usages:     []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		AltNames: certs.AltNames{
			DNSNames: []string{"localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc"},
			IPs:      []net.IP{net.ParseIP(Loopback), net.ParseIP(serviceIP)},
		},
	})
	client, clientErr := c.ca.client(clientName, nil)
	pair, pairErr := tls.X509KeyPair(client.certificate, client.key)
	serviceAccountKey, keyErr := keyutil.MakeEllipticPrivateKeyPEM()

	if err := errors.Join(servingErr, clientErr, pairErr, keyErr); err != nil {
		return err
	}

	c.ca.clientTLS = &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
	c.ca.clientTLS.RootCAs.AddCert(c.ca.certificate)

	for name, content := range map[string][]byte{
		CAFile: c.ca.pem(), serviceAccountKeyFile: serviceAccountKey,
		servingCertFile: serving.certificate, servingKeyFile: serving.key,
		clientCertFile: client.certificate, clientKeyFile: client.key,
	} {
		if err := os.WriteFile(c.path(name), content, 0o600); err != nil {
			return err
		}
	}

	return nil
}

// CA returns the CA certificate in PEM.
func (c *Cluster) CA() []byte { return c.ca.pem() }

// ClientCertificate returns the paths of a certificate and key that the webhook servers accept.
func (c *Cluster) ClientCertificate() (certificate, key string) {
	return c.path(clientCertFile), c.path(clientKeyFile)
}
