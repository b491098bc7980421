// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos/nodeaddress"
)

// maxLastKnownAddresses bounds the record of a node whose addresses keep changing.
const maxLastKnownAddresses = 16

// lastKnown is the value of LastKnownNodeAnnotation. It copies the identity, because a move drops the Machine's status.
type lastKnown struct {
	NodeName   string                     `json:"nodeName"`
	SystemUUID string                     `json:"systemUUID,omitempty"`
	Addresses  []clusterv1.MachineAddress `json:"addresses"`
}

func isIP(address clusterv1.MachineAddress) bool { return nodeaddress.IsIPType(address.Type) }

// ReportsIP reports whether the infrastructure provider lists an IP address. vSphere's lists the VM's name even if it knows none.
func (m *Machine) ReportsIP() bool { return slices.ContainsFunc(m.Addresses, isIP) }

// KnownAddresses returns the reported addresses and, while they have no IP address, the last known ones.
func (m *Machine) KnownAddresses() []clusterv1.MachineAddress {
	return append(slices.Clip(m.Addresses), m.fallback().Addresses...)
}

// fallback returns the node that LastKnownNodeAnnotation records, for a Machine whose infrastructure provider reports
// no IP address. It is empty for any other Machine, and if the annotation names no Node.
func (m *Machine) fallback() lastKnown {
	if m.ReportsIP() {
		return lastKnown{}
	}

	return m.recorded()
}

// LastKnownNodeName returns the name of the Node that the Machine has had, or "".
func (m *Machine) LastKnownNodeName() string { return m.recorded().NodeName }

func (m *Machine) recorded() lastKnown {
	if m.LastKnown == "" {
		return lastKnown{}
	}

	var known lastKnown
	if err := json.Unmarshal([]byte(m.LastKnown), &known); err != nil || known.NodeName == "" {
		return lastKnown{}
	}

	return known
}

// NextLastKnown returns the new value of LastKnownNodeAnnotation, given the Node's addresses. The recorded identity is
// replaced only while the provider reports an IP: a machine that takes over an address may take the Node's name too.
func (m *Machine) NextLastKnown(ofNode []corev1.NodeAddress) string {
	known := m.fallback()
	if known.NodeName == "" {
		known.NodeName = m.NodeName
		known.SystemUUID = m.SystemUUID
	}

	all := slices.Clone(m.Addresses)
	for _, address := range ofNode {
		all = append(all, clusterv1.MachineAddress{Type: clusterv1.MachineAddressType(address.Type), Address: address.Address})
	}

	all = append(all, known.Addresses...)
	known.Addresses = nil

	for _, address := range all {
		if isIP(address) && !slices.Contains(known.Addresses, address) && len(known.Addresses) < maxLastKnownAddresses {
			known.Addresses = append(known.Addresses, address)
		}
	}

	if known.NodeName == "" || len(known.Addresses) == 0 {
		return m.LastKnown
	}

	encoded, _ := json.Marshal(known) // strings always encode

	return string(encoded)
}

func (k lastKnown) has(route candidate) bool {
	return slices.ContainsFunc(k.Addresses, func(a clusterv1.MachineAddress) bool { return nodeaddress.Canonical(a.Address) == route.host() })
}

// verify checks that the node is the recorded one: its name or system UUID must match, and neither may differ.
func (k lastKnown) verify(f facts) error {
	sameName := strings.EqualFold(k.NodeName, f.nodeName)
	sameSystem := SameUUID(k.SystemUUID, f.uuid)
	// SameUUID is false for a missing or invalid UUID, even against itself.
	bothHaveUUID := SameUUID(k.SystemUUID, k.SystemUUID) && SameUUID(f.uuid, f.uuid)

	switch {
	case f.nodeName != "" && !sameName:
		return &nodeError{ErrAnotherNode, fmt.Sprintf("Node %q responded instead of %q", f.nodeName, k.NodeName)}
	case bothHaveUUID && !sameSystem:
		return &nodeError{ErrAnotherNode, fmt.Sprintf("system %s responded instead of %s (if that is the same machine, remove the Machine's annotation %s)",
			f.uuid, k.SystemUUID, controlplanev1.LastKnownNodeAnnotation)}
	case !sameName && !sameSystem:
		return &nodeError{ErrNotReady, fmt.Sprintf("the responding node has not reported its name yet; expected %q", k.NodeName)}
	default:
		return nil
	}
}

// explainFallback rewords a failure at a last known address, which may now belong to a machine other than the node.
func explainFallback(err error, route candidate) error {
	failed, ok := errors.AsType[*nodeError](err)
	if !ok {
		return err
	}

	if isUntrusted(err) {
		failed = &nodeError{ErrNoAddress, "the server at " + route.dial + " has no certificate of this cluster for that address"}
	}

	return &nodeError{failed.class, "its infrastructure machine reports no IP address in status.addresses, and the last known one failed: " + failed.message}
}
