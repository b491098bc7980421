// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"
	"fmt"
	"net/url"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/types/cri"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// registries generates the documents for TalosClusterConfig.spec.registries. Every supported Talos version accepts
// these kinds, regardless of the contract.
func (s *system) registries(config *bootstrapv1.TalosClusterConfig) error {
	var errs []error

	for i := range config.Spec.Registries {
		registry := &config.Spec.Registries[i]
		source := registrySource(config, registry.Host)

		errs = append(errs, s.mirror(source, registry))

		credentials := s.in.Credentials.registries[registry.Host]

		if registry.AuthSecretRef != nil {
			document := cri.NewRegistryAuthConfigV1Alpha1(registry.Host)
			document.RegistryUsername = registry.Username
			document.RegistryPassword = credentials.password
			document.RegistryAuth = credentials.auth
			document.RegistryIdentityToken = credentials.identityToken
			s.put(source, document)
		}

		s.registryTLS(source, registry, credentials)
	}

	return errors.Join(errs...)
}

func (s *system) mirror(source Source, registry *bootstrapv1.Registry) error {
	if len(registry.Endpoints) == 0 && registry.SkipFallback == nil {
		return nil
	}

	document := cri.NewRegistryMirrorConfigV1Alpha1(registry.Host)
	document.RegistrySkipFallback = registry.SkipFallback

	var errs []error

	for i, endpoint := range registry.Endpoints {
		field := fmt.Sprintf("endpoints[%d].url", i)

		parsed, err := mirrorURL(endpoint.URL)
		if err != nil {
			errs = append(errs, renderError(source, field, err))

			continue
		}

		document.RegistryEndpoints = append(document.RegistryEndpoints, cri.RegistryEndpoint{
			EndpointURL:          meta.URL{URL: parsed},
			EndpointOverridePath: endpoint.OverridePath,
		})
	}

	s.put(source, document)

	return errors.Join(errs...)
}

// mirrorURL parses a mirror URL. Unlike url.Parse, it omits the URL from errors, because it may contain a password.
func mirrorURL(text string) (*url.URL, error) {
	parsed, err := url.Parse(text)

	switch {
	case err != nil || parsed.Host == "":
		return nil, errors.New("not a URL of the form https://host[:port][/path]")
	case parsed.User != nil || merge.HasCredentialQuery(text):
		return nil, errors.New("credentials in a URL would be stored in plain text: give the mirror host its own entry with authSecretRef")
	default:
		return parsed, nil
	}
}

func (s *system) registryTLS(source Source, registry *bootstrapv1.Registry, credentials registryCredentials) {
	tls := registry.TLS
	if tls.CASecretRef == nil && tls.ClientCertificateSecretRef == nil && tls.InsecureSkipVerify == nil {
		return
	}

	document := cri.NewRegistryTLSConfigV1Alpha1(registry.Host)
	document.TLSCA = credentials.ca
	document.TLSInsecureSkipVerify = tls.InsecureSkipVerify

	if tls.ClientCertificateSecretRef != nil {
		document.TLSClientIdentity = &meta.CertificateAndKey{Cert: credentials.clientCert, Key: credentials.clientKey}
	}

	s.put(source, document)
}

func registryHosts(config *bootstrapv1.TalosClusterConfig) []string {
	return xslices.Map(config.Spec.Registries, func(registry bootstrapv1.Registry) string { return registry.Host })
}

func registrySource(config *bootstrapv1.TalosClusterConfig, host string) Source {
	return clusterConfigSource(LayerSystem, config, fmt.Sprintf("spec.registries[%s]", host))
}
