// SPDX-License-Identifier: Apache-2.0

package validation

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/schematic"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const maxPort = 65535

// TalosClusterConfig validates a TalosClusterConfig without reading the Secrets that it references.
func TalosClusterConfig(object *bootstrapv1.TalosClusterConfig) Report {
	report := &Report{}
	spec := &object.Spec

	report.clusterTargets(spec.ClusterTargeting)
	report.talosSpec(&spec.Talos)

	warnings, err := machineconfig.CheckClusterConfig(object)
	report.addConfigErrors(err)
	report.Rendered = warnings

	path := field.NewPath("spec")
	report.registryHosts(path.Child("registries"), spec.Registries)
	report.secretReference(path.Child("acceptedCAsSecretRef"), spec.AcceptedCAsSecretRef)
	report.secretReference(path.Child("keyDocumentsSecretRef"), spec.KeyDocumentsSecretRef)
	report.secretReference(path.Child("secretsRef"), spec.SecretsRef)

	for i, name := range spec.CertSANs {
		if !rules.IsHost(name) {
			report.fail(path.Child("certSANs").Index(i), `must be an address or a DNS name, for example "talos.example.com"`)
		}
	}

	report.talosAPI(path.Child("talosAPI"), &spec.TalosAPI)

	return report.done()
}

// talosSpec checks that versions are supported and compatible. Talos reads older config contracts, but not newer ones.
func (r *Report) talosSpec(spec *bootstrapv1.TalosSpec) {
	path := field.NewPath("spec", "talos")
	talos := r.talosVersion(path.Child("version"), spec.Version, spec)
	contract := parseOptional(r, path.Child("configContract"), spec.ConfigContract, version.ParseContract)

	if !talos.IsZero() && !contract.IsZero() {
		if err := version.CheckContract(contract, talos); err != nil {
			r.fail(path.Child("configContract"), err.Error())
		}
	}

	quoted := schematic.QuotedOptions(spec)
	for _, option := range slices.Sorted(maps.Keys(quoted)) {
		r.Warnings = append(r.Warnings, Warning{option, quoted[option]})
	}

	r.imageRegistry(path.Child("installer"), spec.Installer)
	r.bootVersion(path.Child("bootVersion"), spec.BootVersion, spec.Version, spec)
	r.exemptions(path, spec)

	for i := range spec.Pools {
		pool := &spec.Pools[i]
		at := path.Child("pools").Key(pool.Name)

		r.pool(at, pool, spec, talos, contract)
		r.bootVersion(at.Child("bootVersion"), pool.BootVersion, cmp.Or(pool.Version, spec.Version), spec)
	}
}

// bootVersion warns if new Machines could not upgrade to desired. An error would block the upgrade of existing ones.
func (r *Report) bootVersion(path *field.Path, bootVersion, desired string, spec *bootstrapv1.TalosSpec) {
	boot := r.talosVersion(path, bootVersion, spec)

	if target, err := version.ParseTalos(desired); err == nil && !boot.IsZero() && version.CheckTalosUpgrade(boot, target) != nil {
		r.warn(path, fmt.Sprintf("new Machines cannot be upgraded directly from %s to %s; use an image of the same or the previous minor version", boot, target))
	}
}

// pool validates a Talos pool, whose Talos must read the config contract. If spec.talos sets no contract, that is only
// a warning, because the cluster may have been pinned to an older one than that of clusterTalos.
func (r *Report) pool(path *field.Path, pool *bootstrapv1.TalosPool, spec *bootstrapv1.TalosSpec, clusterTalos version.Talos, contract version.Contract) {
	r.selector(path.Child("machineSelector"), pool.MachineSelector)
	r.imageRegistry(path.Child("installer"), pool.Installer)

	talos := r.talosVersion(path.Child("version"), pool.Version, spec)
	if talos.IsZero() {
		return
	}

	if !contract.IsZero() {
		if err := version.CheckContract(contract, talos); err != nil {
			r.fail(path.Child("version"), err.Error())
		}

		return
	}

	if clusterTalos.IsZero() || !talos.Contract().Less(clusterTalos.Contract()) {
		return
	}

	r.warn(path.Child("version"), fmt.Sprintf(
		"Talos %s cannot read config contract %s, which a cluster gets at its first render from spec.talos.version: unless its contract is older already, set spec.talos.configContract to %s",
		talos, clusterTalos.Contract(), talos.Contract()))
}

func (r *Report) imageRegistry(path *field.Path, installer bootstrapv1.InstallerSpec) {
	host, _, _ := strings.Cut(installer.Registry, "/")
	if host != "" && !isHostPort(host) {
		r.fail(path.Child("registry"), fmt.Sprintf("must begin with a host name or host:port, with a port of at most %d", maxPort))
	}
}

func (r *Report) registryHosts(path *field.Path, registries []bootstrapv1.Registry) {
	for i := range registries {
		registry := &registries[i]
		at := path.Key(registry.Host)

		if registry.Host != "*" && !isHostPort(registry.Host) {
			r.fail(at.Child("host"), fmt.Sprintf("must be a host name or host:port, with a port of at most %d", maxPort))
		}

		r.secretReference(at.Child("authSecretRef"), registry.AuthSecretRef)
		r.secretReference(at.Child("tls", "caSecretRef"), registry.TLS.CASecretRef)
		r.secretReference(at.Child("tls", "clientCertificateSecretRef"), registry.TLS.ClientCertificateSecretRef)

		if ptr.Deref(registry.TLS.InsecureSkipVerify, false) {
			r.warn(at.Child("tls", "insecureSkipVerify"), "an attacker between a node and this registry can serve any image: use tls.caSecretRef if the host has a private CA")
		}
	}
}

func (r *Report) secretReference(path *field.Path, ref *corev1.LocalObjectReference) {
	if ref != nil {
		r.objectName(path.Child("name"), "Secret", ref.Name)
	}
}

func (r *Report) talosAPI(path *field.Path, spec *bootstrapv1.TalosAPISpec) {
	for i, endpoint := range spec.Endpoints {
		if !rules.IsHost(endpoint) && !isHostPort(endpoint) {
			r.fail(path.Child("endpoints").Index(i), `must be a host or host:port, for example "lb.example.com:50000"`)
		}
	}

	for i, cidr := range spec.CIDRs {
		if _, err := netip.ParsePrefix(cidr); err != nil {
			r.fail(path.Child("cidrs").Index(i), `must be a network, for example "10.0.0.0/8" or "fd00::/8"`)
		}
	}
}

// isHostPort reports whether text is a host with an optional port. IPv6 addresses use brackets.
func isHostPort(text string) bool {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host = strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")
		port = "443"
	}

	number, err := strconv.ParseUint(port, 10, 16)

	return err == nil && number > 0 && rules.IsHost(host)
}

// NotCreatable returns the reason why an existing TalosClusterConfig would be rejected if recreated, or "". Schema
// rules exempt values that were stored before the rule was added.
func NotCreatable(object *bootstrapv1.TalosClusterConfig) string {
	if object.Spec.SecretsRef == nil || object.Spec.ClusterName != "" {
		return ""
	}

	return "spec.secretsRef: needs spec.clusterName instead of spec.clusterSelector. This existing object is still accepted, but `clusterctl " +
		"move` and backup restores will fail on it: set clusterName, or remove secretsRef, since the bundle is copied only once"
}
