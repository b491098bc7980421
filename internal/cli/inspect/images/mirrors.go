// SPDX-License-Identifier: Apache-2.0

package images

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/url"
	"path"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/siderolabs/talos/pkg/machinery/config"
)

// Registries holds the mirrors and credentials of a machine config. Its lookups follow Talos' internal/pkg/containers/image.
type Registries struct{ config config.Provider }

// dockerHub is the name of Docker Hub in machine configs.
const dockerHub = "docker.io"

func hostOf(image name.Reference) string {
	if host := image.Context().RegistryStr(); host != name.DefaultRegistry {
		return host
	}

	return dockerHub
}

// endpoints returns the API roots at which a node looks for the images of a host, without the fallback to the host itself. A host that
// serves as a mirror, or has its own credentials or TLS settings, is private and is its own endpoint.
func (r Registries) endpoints(host string) []*url.URL {
	for _, key := range []string{host, "*"} {
		if endpoints := r.mirrorsOf(key); len(endpoints) > 0 {
			return endpoints
		}
	}

	for key := range r.config.RegistryMirrorConfigs() {
		for _, endpoint := range r.mirrorsOf(key) {
			if endpoint.Host == host {
				return []*url.URL{{Scheme: "https", Host: host, Path: "/v2"}}
			}
		}
	}

	if host != dockerHub && (r.config.RegistryAuthConfigs()[host] != nil || r.config.RegistryTLSConfigs()[host] != nil) {
		return []*url.URL{{Scheme: "https", Host: host, Path: "/v2"}}
	}

	return nil
}

func (r Registries) mirrorsOf(key string) (endpoints []*url.URL) {
	mirror := r.config.RegistryMirrorConfigs()[key]
	if mirror == nil {
		return nil
	}

	for _, endpoint := range mirror.Endpoints() {
		root, err := url.Parse(endpoint.Endpoint())
		if err != nil {
			continue // Rendering has rejected it.
		}

		root.User, root.Path = nil, strings.TrimSuffix(path.Clean("/"+root.Path), "/")
		if !endpoint.OverridePath() && !strings.HasSuffix(root.Path, "/v2") {
			root.Path += "/v2"
		}

		endpoints = append(endpoints, root)
	}

	return endpoints
}

func (r Registries) authenticator(host string) authn.Authenticator {
	auth := r.config.RegistryAuthConfigs()[host]
	if auth == nil {
		return authn.Anonymous
	}

	return authn.FromConfig(authn.AuthConfig{Username: auth.Username(), Password: auth.Password(), Auth: auth.Auth(), IdentityToken: auth.IdentityToken()})
}

// trustedRoots adds the CAs of the TrustedRootsConfigs to the system's. A registry's own CA replaces them all.
func (r Registries) trustedRoots() *x509.CertPool {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}

	for _, certificates := range r.config.TrustedRoots().ExtraTrustedRootCertificates() {
		roots.AppendCertsFromPEM([]byte(certificates))
	}

	return roots
}

func (r Registries) tlsConfig(host string) (*tls.Config, error) {
	result := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: r.trustedRoots()}

	settings := r.config.RegistryTLSConfigs()[host]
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
