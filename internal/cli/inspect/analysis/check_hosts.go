// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// checkCopiedHosts reports TalosHosts with the same address or UUID, as after copying a host's manifest.
func (fs *Findings) checkCopiedHosts() {
	for _, host := range fs.set.TalosHosts {
		for _, each := range hosts.Duplicates(host, fs.set.TalosHosts) {
			finding := Finding{Severity: SeverityError, Object: new(manifest.RefTo(infrastructurev1.TalosHostKind, host)), Path: each.Field}
			effect := "neither host gets a config: correct one of them"

			// Some firmware gives every board the same UUID.
			if each.Field == "spec.systemUUID" {
				finding.Severity = SeverityWarning
				effect = "a mix-up of the two would go unnoticed: correct one of them if it was copied"
			}

			finding.Message = fmt.Sprintf("TalosHost %s also has %s, so %s", each.Other, each.Value, effect)
			fs.Add(finding, "")
		}
	}
}

// checkHost compares a machine's config with the TalosHost that it runs or would run on.
func (fs *Findings) checkHost(subject *inventory.Subject, rendered inventory.Result) {
	host := subject.Host(fs.set)
	if host == nil {
		return
	}

	ref := manifest.RefTo(infrastructurev1.TalosHostKind, host)
	address := host.Spec.Address
	cluster := subject.Cluster

	if subnet, inside := hosts.SubnetContaining(cluster, address); inside {
		fs.Add(Finding{Severity: SeverityError, Object: &ref, Path: "spec.address", Message: fmt.Sprintf(
			"%s is inside %s subnet %s, so Talos gives it neither to etcd nor to the kubelet: change %s of Cluster %s before it is created",
			address, subnet.Kind, subnet.Prefix, subnet.Field(), cluster.Name)}, "")
	}

	if !hosts.HasServiceFamily(cluster, address) {
		fs.warnByRule(subject, rendered, rules.HostAddress, ref, "spec.address", fmt.Sprintf("no service subnet of Cluster %s has the IP family of %s, so the kubelet needs another address: "+
			"set spec.clusterNetwork to subnets of this family", cluster.Name, address))
	}

	if rendered.LacksAddress(address) {
		fs.warnByRule(subject, rendered, rules.HostAddress, ref, "spec.address", fmt.Sprintf("the config has neither DHCP nor the static address %s, so the host would not respond at it: "+
			"correct the address, or add a DHCPv4Config for its link", address))
	}

	fs.checkStaticAddresses(host, rendered)

	if uuid := host.Spec.SystemUUID; uuid != "" && hosts.IsPlaceholderUUID(uuid) && rendered.UsesNodeIDKey() {
		fs.Add(Finding{Severity: SeverityError, Object: &ref, Path: "spec.systemUUID", Message: fmt.Sprintf(
			"%s is a placeholder, from which Talos derives no nodeID encryption key: use a TPM, KMS or static key on this host", uuid)}, "")
	}
}

func (fs *Findings) checkStaticAddresses(host *infrastructurev1.TalosHost, rendered inventory.Result) {
	for _, static := range rendered.StaticAddresses() {
		address := static.String()

		for _, other := range fs.set.TalosHosts {
			if other.Spec.Address == address && other.Namespace == host.Namespace && host.Spec.Address != address {
				fs.Add(Finding{Severity: SeverityError, Object: new(manifest.RefTo(infrastructurev1.TalosHostKind, host)), Message: fmt.Sprintf(
					"the config has the static address %s, which belongs to TalosHost %s: correct the patch that sets it", address, other.Name)}, "")
			}
		}
	}
}
