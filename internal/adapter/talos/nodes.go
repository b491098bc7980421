// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// Machine holds the Cluster API state needed to reach and identify a node.
type Machine struct {
	// Name of the Machine. It must be unique.
	Name string

	// Addresses are from the Machine's status.
	Addresses []clusterv1.MachineAddress

	// LastKnown is the value of its LastKnownNodeAnnotation.
	LastKnown string

	// NodeName is empty until Cluster API links a Node. Being unique in a cluster, it is the best evidence of identity.
	NodeName string

	// SystemUUID is that of its Node, or empty.
	SystemUUID string

	// Recorded lists the etcd member IDs that the node reported earlier.
	Recorded []etcd.MemberID

	// ControlPlane is set for control-plane Machines.
	ControlPlane bool

	// OtherProvider is set if another provider has bootstrapped the Machine, which may then not run Talos.
	OtherProvider bool
}

// MachineOf converts a Cluster API Machine. The caller sets Recorded.
func MachineOf(machine *clusterv1.Machine) Machine {
	m := Machine{
		Name: machine.Name, Addresses: machine.Status.Addresses, NodeName: machine.Status.NodeRef.Name,
		ControlPlane: util.IsControlPlaneMachine(machine), LastKnown: machine.Annotations[controlplanev1.LastKnownNodeAnnotation],
		OtherProvider: !nodeops.Covers(machine),
	}

	if machine.Status.NodeInfo != nil {
		m.SystemUUID = machine.Status.NodeInfo.SystemUUID
	}

	return m
}

// maxConcurrentQueries limits concurrent node queries. Each unreachable node holds a socket and a few goroutines.
const maxConcurrentQueries = 64

// Nodes is a client for a cluster's current Machines, valid for one reconcile.
type Nodes struct {
	cluster  *Cluster
	reach    Reach
	machines map[string]*Machine
	shared   map[string][]string

	// behindEndpoints are the addresses of the control-plane Machines, if the cluster is reached through endpoints.
	behindEndpoints []string

	// secretValues, if set, reads further values to conceal.
	secretValues func(context.Context) ([]string, error)

	// idle is set by Sharing.
	idle *idleSession
}

// Nodes returns a client for the given Machines and closes connections to addresses no longer in use. Pass all Machines
// of the Cluster, including workers: an address shared by two Machines is ambiguous and must not be dialed.
func (c *Cluster) Nodes(reach Reach, machines []Machine) *Nodes {
	n := &Nodes{cluster: c, reach: reach, machines: make(map[string]*Machine, len(machines)), shared: sharedAddresses(machines)}

	used := map[string]bool{}

	for i := range machines {
		n.machines[machines[i].Name] = &machines[i]

		routes, _ := reach.candidates(&machines[i], n.shared)
		for _, route := range routes {
			used[route.dial] = true

			if route.node != "" && machines[i].ControlPlane {
				n.behindEndpoints = append(n.behindEndpoints, route.node)
			}
		}
	}

	c.keep(used, n.machines)

	return n
}

// Machines returns the names of all Machines, in order.
func (n *Nodes) Machines() []string { return slices.Sorted(maps.Keys(n.machines)) }

// Observe queries the named Machines' nodes concurrently, by default the whole control plane. Failures are in Node.Err.
// It waits at most the pool's timeout, and gives up on a recently unreachable node shortly after the others respond.
func (n *Nodes) Observe(ctx context.Context, names ...string) map[string]Node {
	if len(names) == 0 {
		names = xslices.Filter(n.Machines(), func(name string) bool { return n.machines[name].ControlPlane })
	}

	ctx, cancel := context.WithTimeout(ctx, n.cluster.timeout)
	defer cancel()

	found := n.queryAll(ctx, names, n.observe)
	n.resolveSharedNodes(found)

	return found
}

func (n *Nodes) observe(ctx context.Context, name string) Node {
	m := n.machines[name]
	if m == nil {
		return unobserved(name, &nodeError{ErrNotFound, "is not a Machine of the cluster"})
	}

	s, err := n.open(ctx, m, reader)
	if err != nil {
		return unobserved(name, err)
	}
	defer s.close()

	return s.observe(ctx)
}

// resolveSharedNodes handles one node responding for several Machines, as behind a floating address. The Machine with
// the strongest evidence keeps the observation; in a tie, none does.
func (n *Nodes) resolveSharedNodes(found map[string]Node) {
	same := map[string][]string{}

	for name, node := range found {
		if node.Err == nil {
			same[node.identity()] = append(same[node.identity()], name)
		}
	}

	for _, names := range same {
		if len(names) == 1 {
			continue
		}

		slices.SortFunc(names, func(a, b string) int {
			return cmp.Or(cmp.Compare(found[b].proof, found[a].proof), strings.Compare(a, b))
		})

		owner := names[0]
		if found[owner].proof <= found[names[1]].proof {
			owner = ""
		}

		for _, name := range names {
			if name != owner {
				found[name] = unobserved(name, sharedNode(found[name], owner, names))
			}
		}
	}
}

func sharedNode(node Node, owner string, names []string) *nodeError {
	if owner != "" {
		return &nodeError{ErrAnotherNode, fmt.Sprintf("the node of Machine %s responded at %s", owner, node.Address)}
	}

	slices.Sort(names)

	return &nodeError{ErrAnotherNode, fmt.Sprintf("one node (%s) responds for the Machines %s, and its owner cannot be determined", node.Hostname, strings.Join(names, ", "))}
}
