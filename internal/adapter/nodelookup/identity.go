// SPDX-License-Identifier: Apache-2.0

// Package nodelookup finds the Node of a Machine by every identity that the Machine and its host have. Cluster API
// links a Node only by its provider ID, so a Machine without status.nodeRef may still have a Node, with pods and data.
//
// Of and Find are pure. The reconcilers and the CLI import the package.
package nodelookup

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// Identity is what the Node of one Machine can be recognized by.
type Identity struct {
	// Configured is true if the machine may have received its config, and so may have started a kubelet.
	Configured bool

	// NodeName is the name that the machine itself reports for its Node, if that is known.
	NodeName string

	linked, providerID, systemUUID string

	// lastKnown is the name that its Node has had. Unlike linked, it survives a move.
	lastKnown string

	// names and addresses are those that the Node is likely to have.
	names, addresses []string

	// taken holds the names and provider IDs of the Nodes of other Machines.
	taken map[string]bool
}

// Of returns the identity of a Machine. Its host and the Machines of its Cluster may be nil.
func Of(machine *clusterv1.Machine, host *infrastructurev1.TalosHost, machines []clusterv1.Machine) Identity {
	i := Identity{linked: machine.Status.NodeRef.Name, providerID: machine.Spec.ProviderID, names: []string{machine.Name}, taken: map[string]bool{}}
	i.addAddresses(machine.Status.Addresses)
	i.lastKnown = new(talos.MachineOf(machine)).LastKnownNodeName()

	// A TalosHost records when it is sent a config. Any other machine may boot once it has bootstrap data.
	usesHost := machine.Spec.InfrastructureRef.APIGroup == infrastructurev1.GroupVersion.Group
	mayHaveBooted := !usesHost && machine.Spec.Bootstrap.DataSecretName != nil
	i.Configured = i.linked != "" || i.providerID != "" || mayHaveBooted

	if host != nil {
		i.addHost(host, machine.Name)
	}

	for j := range machines {
		if other := &machines[j]; other.Name != machine.Name {
			i.taken[other.Status.NodeRef.Name] = true
			i.taken[other.Spec.ProviderID] = true
		}
	}

	delete(i.taken, "")

	return i
}

func (i *Identity) addAddresses(addresses clusterv1.MachineAddresses) {
	for _, address := range addresses {
		if address.Type == clusterv1.MachineInternalIP || address.Type == clusterv1.MachineExternalIP {
			i.addresses = append(i.addresses, canonical(address.Address))
		} else {
			i.addHostname(address.Address)
		}
	}
}

// addHostname adds the full and the short hostname, because a kubelet may register with either.
func (i *Identity) addHostname(hostname string) {
	full := strings.ToLower(hostname)
	short, _, _ := strings.Cut(full, ".")
	i.names = append(i.names, full, short)
}

// addHost adds what a host knows about its Node, unless the host has not been sent this Machine's config: its Node is
// then from an earlier Machine. A host with an invalid record counts as configured.
func (i *Identity) addHost(host *infrastructurev1.TalosHost, machine string) {
	record, err := hosts.RecordOf(host)

	configured := record.Claim.MachineName == machine && (record.Adopted || record.Phase != infrastructurev1.HostClaimed)
	if err == nil && !configured {
		return
	}

	i.Configured = true
	i.NodeName = record.NodeName
	i.providerID = cmp.Or(i.providerID, hosts.ProviderID(host))
	i.systemUUID = cmp.Or(host.Spec.SystemUUID, record.SystemUUID)
	i.addresses = append(i.addresses, canonical(host.Spec.Address))
	i.addHostname(record.Hostname)
}

// Find returns the name of the Machine's Node, or "" if none of the nodes can be it.
func (i Identity) Find(nodes []corev1.Node) string {
	if i.linked != "" {
		return i.linked
	}

	name := ""
	best := 0

	for j := range nodes {
		if evidence := i.evidence(&nodes[j]); evidence > best {
			name = nodes[j].Name
			best = evidence
		}
	}

	// A Node that was deleted cannot be linked again, but volumes still name it.
	if name == "" && !slices.ContainsFunc(nodes, func(node corev1.Node) bool { return node.Name == i.lastKnown }) {
		return i.lastKnown
	}

	return name
}

// evidence ranks how well a Node matches the Machine. It is 0 if nothing matches, or the Node is another machine's.
func (i Identity) evidence(node *corev1.Node) int {
	sameProviderID := i.providerID != "" && node.Spec.ProviderID == i.providerID
	reportedName := i.NodeName != "" && node.Name == i.NodeName
	likelyName := node.Name != "" && slices.Contains(i.names, node.Name)
	sameAddress := slices.ContainsFunc(node.Status.Addresses, func(a corev1.NodeAddress) bool { return slices.Contains(i.addresses, canonical(a.Address)) })

	// Cloned machines share a UUID, so it counts only while the name is unknown.
	sameSystem := i.NodeName == "" && !hosts.IsPlaceholderUUID(i.systemUUID) && talos.SameUUID(node.Status.NodeInfo.SystemUUID, i.systemUUID)
	ready := health.NodeReady(node)

	switch {
	case sameProviderID: // overrides the exclusions below
	case i.taken[node.Name], i.taken[node.Spec.ProviderID]:
		return 0
	case OtherSystem(node, i.systemUUID) && !sameAddress:
		return 0
	case !reportedName && !likelyName && !sameAddress && !sameSystem:
		return 0
	}

	return rankOf(reportedName, sameProviderID, likelyName, sameAddress, sameSystem, ready)
}

// rankOf reads facts as the digits of a binary number, so that each outweighs all later ones.
func rankOf(facts ...bool) (rank int) {
	for _, fact := range facts {
		rank *= 2
		if fact {
			rank++
		}
	}

	return rank
}

// OtherSystem reports whether a Node has another system UUID than the expected one. It is false if either is unknown.
func OtherSystem(node *corev1.Node, expected string) bool {
	reported := node.Status.NodeInfo.SystemUUID
	if reported == "" || expected == "" {
		return false
	}

	return !strings.EqualFold(reported, expected) && !talos.SameUUID(reported, expected)
}

func canonical(address string) string {
	if parsed, err := netip.ParseAddr(address); err == nil {
		return parsed.Unmap().String()
	}

	return address
}
