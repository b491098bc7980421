// SPDX-License-Identifier: Apache-2.0

// Package registries describes how Talos resolves an image with the registry settings of a machine config. Talos 1.12
// to 1.14 do that alike. Source: Talos, internal/pkg/containers/image/resolver.go.
//
// The package is pure. The validation rules and the CLI import it.
package registries

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/cri"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

const (
	// Any names the mirror of every host that has none of its own.
	Any = "*"

	// DockerHub is the host in image references.
	DockerHub = "docker.io"

	// DockerHubEndpoint is the host that serves those images.
	DockerHubEndpoint = "registry-1.docker.io"

	// DockerHubIndex is the host in a Docker config. A node replaces it with DockerHub in an image reference.
	DockerHubIndex = "index.docker.io"
)

// Settings are the registry settings of a machine config, by host.
type Settings struct {
	Mirrors map[string]config.RegistryMirrorConfig
	Auth    map[string]config.RegistryAuthConfig
	TLS     map[string]config.RegistryTLSConfig
}

// Of returns the settings that take effect: a document replaces the legacy entry of its host. Unlike machinery's
// accessors, it accepts a config that Talos rejects.
func Of(documents []config.Document) Settings {
	s := Settings{map[string]config.RegistryMirrorConfig{}, map[string]config.RegistryAuthConfig{}, map[string]config.RegistryTLSConfig{}}
	machine, _ := merge.Legacy(documents)

	for host, mirror := range machine.MachineRegistries.RegistryMirrors {
		if mirror != nil {
			s.Mirrors[host] = mirror
		}
	}

	for host, entry := range machine.MachineRegistries.RegistryConfig {
		if entry != nil && entry.RegistryAuth != nil {
			s.Auth[host] = entry.RegistryAuth
		}

		if entry != nil && entry.RegistryTLS != nil {
			s.TLS[host] = entry.RegistryTLS
		}
	}

	for _, document := range documents {
		switch typed := document.(type) {
		case *cri.RegistryMirrorConfigV1Alpha1:
			s.Mirrors[typed.MetaName] = typed
		case *cri.RegistryAuthConfigV1Alpha1:
			s.Auth[typed.MetaName] = typed
		case *cri.RegistryTLSConfigV1Alpha1:
			s.TLS[typed.MetaName] = typed
		}
	}

	return s
}

// HostOf returns the host under which a machine config lists an image's registry.
func HostOf(image name.Reference) string {
	if host := image.Context().RegistryStr(); host != name.DefaultRegistry {
		return host
	}

	return DockerHub
}

// Endpoint is a place from which a node pulls.
type Endpoint struct {
	*url.URL

	// Index is the position in the mirror's list.
	Index        int
	OverridePath bool
}

// Root returns the URL to which a node appends the repository.
func (e Endpoint) Root() *url.URL {
	root := &url.URL{Scheme: e.Scheme, Host: e.Host, Path: strings.TrimSuffix(path.Clean("/"+e.Path), "/")}
	if !e.OverridePath && !strings.HasSuffix(root.Path, "/v2") {
		root.Path += "/v2"
	}

	return root
}

// Origin returns the endpoint of a registry itself.
func Origin(host string) Endpoint {
	if host == DockerHub {
		host = DockerHubEndpoint
	}

	return Endpoint{URL: &url.URL{Scheme: "https", Host: host}}
}

// MirrorFor returns the name of a host's mirror: the host itself if it has one, even without endpoints, or else Any.
func (s Settings) MirrorFor(host string) string {
	if s.Mirrors[host] != nil {
		return host
	}

	return Any
}

// Endpoints returns a mirror's endpoints, or nil if it does not exist. It skips invalid URLs, which validation reports.
func (s Settings) Endpoints(mirror string) []Endpoint {
	if s.Mirrors[mirror] == nil {
		return nil
	}

	var endpoints []Endpoint

	for i, each := range s.Mirrors[mirror].Endpoints() {
		if typed, isDocument := each.(cri.RegistryEndpoint); isDocument && typed.EndpointURL.URL == nil {
			continue
		}

		if parsed, err := url.Parse(each.Endpoint()); err == nil && parsed.Host != "" {
			endpoints = append(endpoints, Endpoint{URL: parsed, Index: i, OverridePath: each.OverridePath()})
		}
	}

	return endpoints
}

// SkipsFallback reports whether a mirror exists and rules out the registry itself.
func (s Settings) SkipsFallback(mirror string) bool {
	return s.Mirrors[mirror] != nil && s.Mirrors[mirror].SkipFallback()
}

// Route returns the endpoints that Talos tries for the images of a host, in order.
func (s Settings) Route(host string) []Endpoint {
	mirror := s.MirrorFor(host)
	if s.SkipsFallback(mirror) {
		return s.Endpoints(mirror)
	}

	return append(s.Endpoints(mirror), Origin(host))
}

// Contacts reports whether one of the endpoints has the host.
func Contacts(endpoints []Endpoint, host string) bool {
	return slices.ContainsFunc(endpoints, func(endpoint Endpoint) bool { return endpoint.Host == host })
}

// IsEndpoint reports whether any mirror has an endpoint at the host.
func (s Settings) IsEndpoint(host string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(s.Mirrors)), func(mirror string) bool { return Contacts(s.Endpoints(mirror), host) })
}

// HasSettings reports whether a host has credentials or TLS settings.
func (s Settings) HasSettings(host string) bool { return s.Auth[host] != nil || s.TLS[host] != nil }

// Check returns why Talos rejects an endpoint. It then tries no other endpoint of the route either.
func (s Settings) Check(endpoint Endpoint) error {
	switch settings := s.TLS[endpoint.Host]; {
	case settings == nil:
		return nil
	case endpoint.Scheme != "https":
		return fmt.Errorf("host %s has TLS settings, but its endpoint does not use HTTPS", endpoint.Host)
	case !HasUsableIdentity(settings):
		return fmt.Errorf("the client certificate of host %s does not match its key", endpoint.Host)
	default:
		return nil
	}
}

// HasUsableIdentity reports whether the client certificate, if there is one, forms a pair with its key.
func HasUsableIdentity(settings config.RegistryTLSConfig) bool {
	identity := settings.ClientIdentity()
	if identity == nil {
		return true
	}

	_, err := tls.X509KeyPair(identity.Crt, identity.Key)

	return err == nil
}

// CheckAuth returns why Talos fails when a registry asks for a token or a password. The error quotes no value.
func CheckAuth(auth config.RegistryAuthConfig) error {
	if auth.Username() != "" && auth.Password() == "" {
		return errors.New("the credentials have a username, but no password")
	}

	if auth.Username() != "" || auth.IdentityToken() != "" {
		return nil
	}

	if auth.Auth() == "" {
		return errors.New("the credentials have no username, auth or identityToken")
	}

	if decoded, err := base64.StdEncoding.DecodeString(auth.Auth()); err != nil || !strings.Contains(string(decoded), ":") {
		return errors.New("auth is not the base64 encoding of USERNAME:PASSWORD")
	}

	return nil
}
