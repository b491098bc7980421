// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/maesh-dev/ichor/internal/core/etcd"
)

// proof ranks the evidence that a node belongs to a Machine. It suffices only while no other Machine's is stronger.
type proof int

const (
	// byDialling means only that a node of the cluster responds at the Machine's address, as is usual behind NAT.
	byDialling proof = iota

	// byAddress means that the node reports one of the Machine's addresses.
	byAddress

	// byUUID means that it has the system UUID of the machine's Node.
	byUUID

	// byNodeName means that it has the name of the machine's Node.
	byNodeName
)

// identify verifies that the responding node is the Machine's. An address can lead to another node, because virtual IPs
// move and released addresses are reused. The Node name is decisive once it is known.
func (n *Nodes) identify(m *Machine, f facts) (proof, error) {
	switch {
	case f.controlPlane != m.ControlPlane:
		return 0, &nodeError{ErrAnotherNode, fmt.Sprintf("the responding node is %s, but the Machine is %s", kindOf(f.controlPlane), kindOf(m.ControlPlane))}
	case m.NodeName != "" && f.nodeName != "" && strings.EqualFold(m.NodeName, f.nodeName):
		return byNodeName, nil
	case m.NodeName != "" && f.nodeName != "":
		return 0, &nodeError{ErrAnotherNode, fmt.Sprintf(
			"Node %q responded, but the Machine's Node is %q: either another machine now has the address, or the hostname was changed and must be "+
				"changed back, because Kubernetes treats it as a different Node",
			f.nodeName, m.NodeName)}
	case SameUUID(m.SystemUUID, f.uuid):
		return byUUID, nil
	case m.NodeName != "":
		// It has just booted, and does not know its name yet.
		return 0, &nodeError{ErrNotReady, fmt.Sprintf("the responding node has not reported its name yet; expected %q", m.NodeName)}
	}

	return n.identifyByAddress(m, f)
}

// identifyByAddress identifies a machine without a Node name. It passes if the node reports an address that only this
// Machine has. With weaker evidence, it also passes if nothing points to another Machine, as behind NAT.
func (n *Nodes) identifyByAddress(m *Machine, f facts) (proof, error) {
	var others []string

	for _, address := range f.addresses {
		owners := n.shared[address.String()]

		switch {
		case slices.Equal(owners, []string{m.Name}):
			return byAddress, nil
		case len(owners) == 1:
			others = append(others, owners[0])
		}
	}

	if len(others) > 0 {
		return 0, &nodeError{ErrAnotherNode, fmt.Sprintf("the responding node has the addresses of Machine %s instead", slices.Min(others))}
	}

	if owner := n.ownerOfName(f, m.Name); owner != "" {
		return 0, &nodeError{ErrAnotherNode, fmt.Sprintf("the node of Machine %s responded", owner)}
	}

	return byDialling, nil
}

// ownerOfName returns another Machine with the responding node's Node name, if any.
func (n *Nodes) ownerOfName(f facts, except string) string {
	for name, m := range n.machines {
		if name != except && f.nodeName != "" && strings.EqualFold(m.NodeName, f.nodeName) {
			return name
		}
	}

	return ""
}

// ownerOfMember returns another Machine for which this etcd member is recorded, if any.
func (n *Nodes) ownerOfMember(m *Machine, member etcd.MemberID) string {
	if member == 0 || slices.Contains(m.Recorded, member) {
		return ""
	}

	for name, other := range n.machines {
		if name != m.Name && slices.Contains(other.Recorded, member) {
			return name
		}
	}

	return ""
}

// SameUUID reports whether two valid system UUIDs match. Firmware and kernel may byte-swap the first three groups.
func SameUUID(a, b string) bool {
	one, errOne := uuid.Parse(a)
	two, errTwo := uuid.Parse(b)

	if errOne != nil || errTwo != nil || one == uuid.Nil || one == uuid.Max {
		return false
	}

	return one == two || swapped(one) == two
}

func swapped(id uuid.UUID) uuid.UUID {
	slices.Reverse(id[0:4])
	slices.Reverse(id[4:6])
	slices.Reverse(id[6:8])

	return id
}

func kindOf(controlPlane bool) string {
	if controlPlane {
		return "a control-plane node"
	}

	return "a worker"
}

// facts holds a node's self-reported identity and status.
type facts struct {
	details

	version, platform, nodeName, bootID string

	controlPlane bool
	stage        string
	ready        bool
	unmet        []Unmet

	// booted is when Talos started, by the node's clock.
	booted time.Time
}

// details are the facts that few operations need if the node's name identifies it. See readDetails.
type details struct {
	known bool

	hostname, uuid string
	addresses      []netip.Addr
	timeSynced     *bool
}
