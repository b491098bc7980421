// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-openapi/jsonpointer"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/config/types/cri"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/registries"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// registryChecker finds the registry settings that Talos accepts in a config, and that fail only during a pull. Talos
// pulls its own images as package registries describes. For those of pods, it writes containerd's hosts.toml files.
// Source: Talos, internal/pkg/containers/cri/containerd.
type registryChecker struct {
	registries.Settings

	documents []config.Document

	// listed are the hosts of spec.registries. An entry with only a host needs neither credentials nor TLS settings.
	listed []string

	// systemHosts serve the images without which the node does not start.
	systemHosts []string

	// imageCache is true if Talos puts its local cache before every mirror.
	imageCache bool

	findings []Finding
}

// CheckRegistries checks how the entries of spec.registries fit together. It needs no value from a Secret.
func CheckRegistries(documents []config.Document, listed []string) []Finding {
	c := &registryChecker{Settings: registries.Of(documents), documents: documents, listed: listed}
	c.structure()

	return tag(RegistryPull, c.findings)
}

// failingPulls finds registry settings that break pulls. It enforces only those that affect the kubelet or etcd image.
func (m *Machine) failingPulls(documents []config.Document) []Finding {
	c := &registryChecker{Settings: registries.Of(documents), documents: documents, listed: m.Registries}
	if len(c.Mirrors)+len(c.Auth)+len(c.TLS) == 0 {
		return nil
	}

	if provider, err := container.New(documents...); err == nil {
		cache := provider.ImageCacheConfig()
		c.systemHosts = m.systemHosts(provider)
		c.imageCache = cache != nil && cache.LocalEnabled()
	}

	c.structure()
	c.values()

	if !m.TalosAssumed {
		c.release(m.Talos)
	}

	return c.findings
}

// systemHosts returns the registries of the kubelet and etcd images, without which the node does not start.
func (m *Machine) systemHosts(provider config.Config) []string {
	var images, hosts []string

	if kubelet := provider.K8sKubeletConfig(); kubelet != nil {
		images = append(images, kubelet.Image())
	}

	if m.ControlPlane && provider.Cluster() != nil {
		images = append(images, provider.Cluster().Etcd().Image())
	}

	for _, image := range images {
		if reference, err := name.ParseReference(image); err == nil {
			hosts = append(hosts, registries.HostOf(reference))
		}
	}

	return hosts
}

func (c *registryChecker) structure() {
	for _, mirror := range slices.Sorted(maps.Keys(c.Mirrors)) {
		c.mirror(mirror)
	}

	for _, host := range slices.Sorted(maps.Keys(c.Auth)) {
		c.authHost(host)
	}

	for _, host := range slices.Sorted(maps.Keys(c.TLS)) {
		c.tlsHost(host)
	}
}

func (c *registryChecker) mirror(mirror string) {
	endpoints := c.Endpoints(mirror)
	servesSystem := slices.ContainsFunc(c.systemHosts, func(host string) bool { return c.MirrorFor(host) == mirror })

	if len(c.Mirrors[mirror].Endpoints()) == 0 && c.SkipsFallback(mirror) && !c.imageCache {
		c.add(c.locate(cri.RegistryMirrorConfig, mirror, "/skipFallback"), servesSystem,
			"leaves Talos no endpoint for the images of %s, while pods still pull from the registry: add an endpoint, or remove skipFallback", mirror)
	}

	if (mirror == registries.DockerHubEndpoint || mirror == registries.DockerHubIndex) && c.Mirrors[c.MirrorFor(registries.DockerHub)] == nil {
		c.add(c.locate(cri.RegistryMirrorConfig, mirror, ""), false, "is not used for the images of %[1]s, because a mirror belongs to the host in "+
			"an image's name: move it to host %[1]s", registries.DockerHub)
	}

	// containerd's hosts.toml has one table per endpoint, and table names must be unique. With skipFallback, the last
	// endpoint has no table, so it may repeat another.
	tables := len(endpoints)
	if c.SkipsFallback(mirror) {
		tables--
	}

	for i, endpoint := range endpoints {
		at := c.locateEndpoint(mirror, endpoint.Index)

		if endpoint.Scheme != "https" && c.TLS[endpoint.Host] != nil {
			c.add(at, servesSystem, "uses HTTP although host %s has TLS settings, so Talos pulls no image of %s, from any endpoint: "+
				"use https://, or remove the TLS settings", endpoint.Host, mirror)
		}

		if i < tables && slices.ContainsFunc(endpoints[:i], func(earlier registries.Endpoint) bool { return earlier.String() == endpoint.String() }) {
			c.add(at, false, "repeats an endpoint, so containerd cannot read the mirrors of %s, and pods bypass them all: "+
				"remove it, because the endpoints of all layers are appended", mirror)
		}

		c.path(at, endpoint)
		c.misplaced(at, mirror, endpoint)
	}
}

// path warns of a missing or doubled /v2. That is no error, because a proxy may serve the registry API at any path.
func (c *registryChecker) path(at address, endpoint registries.Endpoint) {
	root := endpoint.Root().Path
	continuesBelowV2 := strings.Contains(root, "/v2/")

	switch {
	case !continuesBelowV2 && !strings.HasSuffix(root, "/v2"):
		c.add(at, false, "has overridePath, but its path lacks /v2, below which a registry serves images: write the whole path, or remove overridePath")
	case continuesBelowV2 && !endpoint.OverridePath:
		c.add(at, false, "has /v2 in its path, and a node appends /v2 again: set overridePath: true")
	}
}

// misplaced warns of an endpoint without credentials or TLS settings, if the mirrored registry or a host with the same
// name has some. The user probably meant them for the endpoint.
func (c *registryChecker) misplaced(at address, mirror string, endpoint registries.Endpoint) {
	if c.HasSettings(endpoint.Host) || slices.Contains(c.listed, endpoint.Host) {
		return
	}

	confusable := func(host string) bool {
		if host == mirror && c.authServesFallback(mirror) {
			return false
		}

		sameName := strings.EqualFold(registries.Origin(host).Hostname(), endpoint.Hostname())

		return host != registries.Any && !c.IsEndpoint(host) && (host == mirror || sameName)
	}

	hosts := slices.Concat(slices.Sorted(maps.Keys(c.Auth)), slices.Sorted(maps.Keys(c.TLS)))

	if i := slices.IndexFunc(hosts, confusable); i >= 0 {
		c.add(at, false, "is contacted without the credentials and TLS settings of %s: move them to host %s, "+
			"or give that an empty entry in spec.registries if it needs none", hosts[i], endpoint.Host)
	}
}

// authServesFallback reports whether a mirrored registry's credentials are meant for pulls that fall back to it. That
// is assumed only if it has no TLS settings and is not in spec.registries, where they may be meant for its endpoints.
func (c *registryChecker) authServesFallback(mirror string) bool {
	return !c.SkipsFallback(mirror) && c.TLS[mirror] == nil && !slices.Contains(c.listed, mirror)
}

func (c *registryChecker) authHost(host string) {
	at := c.locate(cri.RegistryAuthConfig, host, "")

	switch {
	case host == registries.Any:
		c.add(at, false, "credentials belong to one host, and those of a wildcard are never sent: give each host its own entry")
	case host == registries.DockerHub && c.Auth[registries.DockerHubEndpoint] == nil:
		c.add(at, false, "only pods use the credentials of %s, because Talos looks up the host that it contacts: move them to host %s",
			host, registries.DockerHubEndpoint)
	case host == registries.DockerHubIndex && !c.IsEndpoint(host) && c.Auth[registries.DockerHubEndpoint] == nil:
		c.add(at, false, "no node contacts %s, so its credentials are never sent: move them to host %s", host, registries.DockerHubEndpoint)
	}
}

func (c *registryChecker) tlsHost(host string) {
	at := c.locate(cri.RegistryTLSConfig, host, "")

	const perHost = "give each host its own entry, or add the CA with a TrustedRootsConfig"

	switch {
	case host == registries.Any && c.Mirrors[host] == nil && !c.imageCache:
		c.add(at, false, "Talos rejects TLS settings for a wildcard, and then gives containerd no mirrors, credentials or TLS settings at all: "+perHost)
	case host == registries.Any:
		c.add(at, false, "TLS settings belong to one host, and those of a wildcard are ignored: "+perHost)
	case (host == registries.DockerHub || host == registries.DockerHubIndex) && !c.IsEndpoint(host) && c.TLS[registries.DockerHubEndpoint] == nil:
		c.add(at, false, "Talos looks up the TLS settings of the host that it contacts: set them on the mirror's host, or also on %s", registries.DockerHubEndpoint)
	default:
		c.tlsOfPods(at, host)
	}
}

// tlsOfPods warns where pods pull without a host's TLS settings. containerd reads only the hosts.toml of the image's
// host. If that host has a mirror, Talos writes the endpoints' settings there instead of the host's own.
func (c *registryChecker) tlsOfPods(at address, host string) {
	isOwnEndpoint := registries.Contacts(c.Endpoints(host), host)
	fallsBack := c.Mirrors[host] != nil && !c.SkipsFallback(host)

	switch {
	case host == registries.DockerHubEndpoint && c.podsLackDockerHubTLS():
		c.add(at, false, "pods pull from %s without these TLS settings: give it a mirror whose last endpoint is https://%s", registries.DockerHub, host)
	case host != registries.DockerHub && fallsBack && !isOwnEndpoint:
		c.add(at, false, "pods fall back to %[1]s without its TLS settings, because it has a mirror: add https://%[1]s as its last endpoint", host)
	case c.Mirrors[host] == nil && c.SkipsFallback(registries.Any) && !c.IsEndpoint(host) && host != registries.DockerHubEndpoint:
		c.add(at, false, "pods pull from %[1]s itself, and Talos only from the mirror for *: give %[1]s its own endpoints, or remove its TLS settings", host)
	}
}

// podsLackDockerHubTLS reports whether pods contact Docker Hub by a hosts.toml that does not have its TLS settings.
func (c *registryChecker) podsLackDockerHubTLS() bool {
	mirror := c.MirrorFor(registries.DockerHub)
	hasOwnFile := mirror != registries.DockerHub && c.TLS[registries.DockerHub] != nil

	return !hasOwnFile && !c.SkipsFallback(mirror) && !registries.Contacts(c.Endpoints(mirror), registries.DockerHubEndpoint)
}

func (c *registryChecker) values() {
	for _, host := range slices.Sorted(maps.Keys(c.Auth)) {
		if err := registries.CheckAuth(c.Auth[host]); err != nil {
			c.add(c.locate(cri.RegistryAuthConfig, host, ""), false, "%v, so pulls fail if %s asks for a token or password: correct or remove them", err, host)
		}
	}

	for _, host := range slices.Sorted(maps.Keys(c.TLS)) {
		settings := c.TLS[host]

		if !registries.HasUsableIdentity(settings) {
			c.add(c.locate(cri.RegistryTLSConfig, host, "/clientIdentity"), c.onSystemRoute(host),
				"is not a certificate with its private key, so every pull that may contact %s fails: set a matching pair in PEM format", host)
		}

		if len(settings.CA()) > 0 && !x509.NewCertPool().AppendCertsFromPEM(settings.CA()) {
			c.add(c.locate(cri.RegistryTLSConfig, host, "/ca"), false, "has no PEM certificate, so no certificate of %s is trusted: set the CA's certificate", host)
		}
	}
}

// release finds the RegistryTLSConfigs that a Talos release with the defect BrokenRegistryTLS cannot apply. Without a
// client certificate, its registry controller crashes. Without a CA, it trusts no certificate.
func (c *registryChecker) release(talos version.Talos) {
	if !talos.Has(version.BrokenRegistryTLS) {
		return
	}

	for _, document := range merge.FindAll[*cri.RegistryTLSConfigV1Alpha1](c.documents) {
		crashes := document.TLSClientIdentity == nil

		if crashes || document.TLSCA == "" {
			c.add(address{id: merge.IDOf(document)}, crashes, "Talos %s cannot pull with a RegistryTLSConfig that lacks a client certificate or a CA: "+
				"use v1.12.2 or later, or set machine.registries.config in a patch (https://github.com/siderolabs/talos/issues/12571)", talos)
		}
	}
}

func (c *registryChecker) onSystemRoute(host string) bool {
	return slices.ContainsFunc(c.systemHosts, func(system string) bool { return registries.Contacts(c.Route(system), host) })
}

func (c *registryChecker) add(at address, enforced bool, format string, args ...any) {
	c.findings = append(c.findings, at.findingf(format, args...).enforcedIf(enforced))
}

// legacyRegistries has the place of each kind's content in the legacy document.
var legacyRegistries = map[string]string{
	cri.RegistryMirrorConfig: "/machine/registries/mirrors/%s",
	cri.RegistryAuthConfig:   "/machine/registries/config/%s/auth",
	cri.RegistryTLSConfig:    "/machine/registries/config/%s/tls",
}

// locate returns the place of a host's field, in the form that takes effect.
func (c *registryChecker) locate(kind, host, field string) address {
	if id := (merge.ID{Kind: kind, Name: host}); hasDocument(c.documents, id) {
		return address{id, field}
	}

	return address{legacyID, fmt.Sprintf(legacyRegistries[kind], jsonpointer.Escape(host)) + field}
}

func (c *registryChecker) locateEndpoint(mirror string, index int) address {
	at := c.locate(cri.RegistryMirrorConfig, mirror, fmt.Sprintf("/endpoints/%d", index))
	if at.id != legacyID {
		at.pointer += "/url"
	}

	return at
}
