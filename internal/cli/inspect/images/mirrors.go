// SPDX-License-Identifier: Apache-2.0

package images

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/google/go-containerregistry/pkg/authn"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/registries"
)

// Registries holds the registry settings and the trusted roots of a machine config.
type Registries struct {
	registries.Settings

	extraRoots []string
}

// endpoints returns the mirrors of a registry host. Without any, it returns the host itself, but only if that is
// private: it serves as a mirror, or has its own credentials or TLS settings.
func (r Registries) endpoints(host string) []registries.Endpoint {
	mirrors := r.Endpoints(r.MirrorFor(host))
	private := r.IsEndpoint(host) || (host != registries.DockerHub && r.HasSettings(host))

	if private && len(mirrors) == 0 {
		return r.Route(host)
	}

	return mirrors
}

// check returns why Talos tries no endpoint for the images of a host.
func (r Registries) check(host string) error {
	for _, endpoint := range r.Route(host) {
		if err := r.Check(endpoint); err != nil {
			return err
		}
	}

	return nil
}

func (r Registries) authenticator(host string) (authn.Authenticator, error) {
	auth := r.Auth[host]
	if auth == nil {
		return authn.Anonymous, nil
	}

	config := authn.AuthConfig{Username: auth.Username(), Password: auth.Password(), Auth: auth.Auth(), IdentityToken: auth.IdentityToken()}

	return authn.FromConfig(config), registries.CheckAuth(auth)
}

// trustedRoots adds the CAs of the TrustedRootsConfigs to the system's. A registry's own CA replaces them all.
func (r Registries) trustedRoots() *x509.CertPool {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}

	for _, certificates := range r.extraRoots {
		roots.AppendCertsFromPEM([]byte(certificates))
	}

	return roots
}

func (r Registries) tlsConfig(host string) (*tls.Config, error) {
	result := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: r.trustedRoots()}

	settings := r.TLS[host]
	if settings == nil {
		return result, nil
	}

	result.InsecureSkipVerify = settings.InsecureSkipVerify()

	if len(settings.CA()) > 0 {
		result.RootCAs = x509.NewCertPool()
		result.RootCAs.AppendCertsFromPEM(settings.CA())
	}

	if identity := settings.ClientIdentity(); identity != nil {
		certificate, err := tls.X509KeyPair(identity.Crt, identity.Key)
		if err != nil {
			return nil, fmt.Errorf("the client certificate is invalid: %w", err)
		}

		result.Certificates = []tls.Certificate{certificate}
	}

	return result, nil
}
