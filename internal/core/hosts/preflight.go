// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	"net/netip"
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
)

// The subnets that Talos uses if the Cluster specifies none.
const (
	defaultPodSubnet     = "10.244.0.0/16"
	defaultServiceSubnet = "10.96.0.0/12"
)

// ClusterSubnet is a pod or service subnet.
type ClusterSubnet struct {
	netip.Prefix

	// Kind is "pod" or "service".
	Kind string
}

// Field returns the field of the Cluster that sets the subnet.
func (s ClusterSubnet) Field() string { return "spec.clusterNetwork." + s.Kind + "s.cidrBlocks" }

// ClusterSubnets returns the pod and service subnets of a Cluster, with Talos' defaults. It skips malformed blocks.
func ClusterSubnets(cluster *clusterv1.Cluster) []ClusterSubnet {
	var subnets []ClusterSubnet

	add := func(kind string, blocks []string, fallback string) {
		if len(blocks) == 0 {
			blocks = []string{fallback}
		}

		for _, block := range blocks {
			if prefix, err := netip.ParsePrefix(block); err == nil {
				subnets = append(subnets, ClusterSubnet{prefix, kind})
			}
		}
	}

	add("pod", cluster.Spec.ClusterNetwork.Pods.CIDRBlocks, defaultPodSubnet)
	add("service", cluster.Spec.ClusterNetwork.Services.CIDRBlocks, defaultServiceSubnet)

	return subnets
}

// SubnetContaining returns the pod or service subnet that contains the address. Talos gives such an address neither to
// etcd nor to the kubelet, and leaves it out of the node's certificates.
func SubnetContaining(cluster *clusterv1.Cluster, address string) (ClusterSubnet, bool) {
	ip, err := netip.ParseAddr(address)

	for _, subnet := range ClusterSubnets(cluster) {
		if err == nil && subnet.Contains(ip) {
			return subnet, true
		}
	}

	return ClusterSubnet{}, false
}

// HasServiceFamily reports whether a service subnet has the address' IP family, as the kubelet's node IP must. It is
// true for a DNS name, whose family is unknown.
func HasServiceFamily(cluster *clusterv1.Cluster, address string) bool {
	ip, err := netip.ParseAddr(address)

	return slices.ContainsFunc(ClusterSubnets(cluster), func(subnet ClusterSubnet) bool {
		return err != nil || (subnet.Kind == "service" && subnet.Addr().Is4() == ip.Is4())
	})
}

// IsPlaceholderUUID reports whether Talos refuses to derive a nodeID encryption key from a system UUID: it is empty, or
// one character fills more than half of it.
func IsPlaceholderUUID(uuid string) bool {
	uuid = strings.ToLower(uuid)

	return uuid == "" || strings.ContainsFunc(uuid, func(r rune) bool { return strings.Count(uuid, string(r)) > len(uuid)/2 })
}

// Duplicate is a value of a host that another host has too.
type Duplicate struct {
	// Field is spec.address, spec.maintenanceAddress or spec.systemUUID.
	Field string
	Value string

	// Other is the other host, as namespace/name.
	Other string
}

// Duplicates returns the addresses and the system UUID that a host shares with others, in any namespace. Hosts may
// share a placeholder UUID, which their firmware dictates.
func Duplicates(host *infrastructurev1.TalosHost, all []*infrastructurev1.TalosHost) []Duplicate {
	var duplicates []Duplicate

	spec := &host.Spec

	for _, other := range all {
		if other.Namespace == host.Namespace && other.Name == host.Name {
			continue
		}

		add := func(field, value string, others ...string) {
			if value != "" && slices.ContainsFunc(others, func(each string) bool { return strings.EqualFold(each, value) }) {
				duplicates = append(duplicates, Duplicate{field, value, other.Namespace + "/" + other.Name})
			}
		}

		add("spec.address", spec.Address, other.Spec.Address, other.Spec.MaintenanceAddress)
		add("spec.maintenanceAddress", spec.MaintenanceAddress, other.Spec.Address, other.Spec.MaintenanceAddress)

		if !IsPlaceholderUUID(spec.SystemUUID) {
			add("spec.systemUUID", spec.SystemUUID, other.Spec.SystemUUID)
		}
	}

	return duplicates
}
