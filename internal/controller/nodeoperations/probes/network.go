// SPDX-License-Identifier: Apache-2.0

package probes

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// The port probes evaluate the node's firewall for the addresses of its peers. A connection from the manager would
// prove nothing, because a firewall may rightly admit only nodes.

func anyMachine(*clusterv1.Machine) bool { return true }

func (p *Prober) etcdPorts(ctx context.Context) (health.Check, error) {
	return p.admits(ctx, "etcd", util.IsControlPlaneMachine, talos.Port{Number: constants.EtcdPeerPort}, talos.Port{Number: constants.EtcdClientPort})
}

func (p *Prober) trustdPort(ctx context.Context) (health.Check, error) {
	isWorker := func(m *clusterv1.Machine) bool { return !util.IsControlPlaneMachine(m) }

	return p.admits(ctx, "trustd", isWorker, talos.Port{Number: constants.TrustdPort})
}

func (p *Prober) apiPort(ctx context.Context) (health.Check, error) {
	if p.Node.Err != nil {
		return health.Check{}, p.Node.Err
	}

	return p.admits(ctx, "the API server", anyMachine, talos.Port{Number: p.Node.APIServerPort})
}

func (p *Prober) kubeletPort(ctx context.Context) (health.Check, error) {
	return p.admits(ctx, "the kubelet", util.IsControlPlaneMachine, talos.Port{Number: constants.KubeletPort})
}

func (p *Prober) flannelPort(ctx context.Context) (health.Check, error) {
	server, err := p.apiServer(ctx, "")
	if err != nil {
		return health.Check{}, err
	}

	port, err := server.FlannelPort(ctx)
	if port == 0 { // the cluster does not use Flannel's VXLAN backend, or err is set
		return health.Check{}, err
	}

	return p.admits(ctx, "Flannel", anyMachine, talos.Port{Number: port, UDP: true})
}

// admits checks that the node's firewall lets each peer connect to the ports from at least one of its addresses.
func (p *Prober) admits(ctx context.Context, service string, isPeer func(*clusterv1.Machine) bool, ports ...talos.Port) (health.Check, error) {
	firewall, err := p.firewall()
	if err != nil {
		return health.Check{}, err
	}

	if firewall.KubeSpan {
		return health.Skips("other nodes connect through KubeSpan, which the firewall trusts"), nil
	}

	peers, err := p.peerAddresses(ctx, isPeer)
	if err != nil {
		return health.Check{}, err
	}

	for _, peer := range slices.Sorted(maps.Keys(peers)) {
		for _, port := range ports {
			if !slices.ContainsFunc(peers[peer], func(source netip.Addr) bool { return firewall.Admits(source, port) }) {
				return health.Fails("its firewall blocks new connections from Machine %s to %s at %s", peer, service, port), nil
			}
		}
	}

	return health.Check{}, nil
}

// peerAddresses returns the IP addresses of each peer by Machine name. It skips a peer unless its Node or its Talos API
// reports some, because the Machine's status alone may lack the private addresses.
func (p *Prober) peerAddresses(ctx context.Context, isPeer func(*clusterv1.Machine) bool) (map[string][]netip.Addr, error) {
	machines, err := p.scope.Machines(ctx)
	if err != nil {
		return nil, err
	}

	nodes, err := p.scope.WorkloadNodes(ctx)
	nodesUnreadable := err != nil
	ofNode := map[string][]netip.Addr{}

	for i := range nodes {
		for _, address := range nodes[i].Status.Addresses {
			ofNode[nodes[i].Name] = appendIP(ofNode[nodes[i].Name], address.Address)
		}
	}

	peers := map[string][]netip.Addr{}

	for i := range machines {
		m := &machines[i]

		addresses := slices.Concat(ofNode[m.Status.NodeRef.Name], p.ControlPlanes[m.Name].Addresses())
		if len(addresses) == 0 || m.Name == p.Machine.Name || !isPeer(m) {
			continue
		}

		for _, address := range m.Status.Addresses {
			addresses = appendIP(addresses, address.Address)
		}

		peers[m.Name] = addresses
	}

	if len(peers) == 0 && nodesUnreadable {
		return nil, errors.New("failed to read the addresses of the other Nodes")
	}

	return peers, nil
}

func appendIP(addresses []netip.Addr, text string) []netip.Addr {
	if ip, err := netip.ParseAddr(text); err == nil {
		return append(addresses, ip)
	}

	return addresses
}

// maxPodsPerSide limits how many pods are tested on the changed node, and how many on all other nodes together.
const maxPodsPerSide = 4

// podRoute leads from an API server to a pod on another node. One of its ends is the changed node.
type podRoute struct {
	// from is the address of the API server, or empty for the control-plane endpoint.
	from string
	to   workload.PodTarget
}

// podTraffic checks that the pod network still connects the node with another. Before the change, it records some
// routes from an API server to a pod that work. Afterwards, at least one of those that still exist must work.
func (p *Prober) podTraffic(ctx context.Context) (health.Check, error) {
	inbound, outbound, err := p.podRoutes(ctx)
	if err != nil {
		return health.Check{}, err
	}

	if p.before {
		first := func(routes []podRoute) []podRoute { return routes[:min(len(routes), maxPodsPerSide)] }
		p.baseline.routes = p.respondingRoutes(ctx, slices.Concat(first(inbound), first(outbound)))
	}

	workedBefore := slices.DeleteFunc(slices.Concat(inbound, outbound), func(route podRoute) bool { return !slices.Contains(p.baseline.routes, route) })

	switch {
	case len(workedBefore) == 0:
		return health.Skips("there is no pod to test with: none with an HTTP health check was reached from another node before the change"), nil
	case p.before || len(p.respondingRoutes(ctx, workedBefore)) > 0: // before the change, they were tested above
		return health.Check{}, nil
	default:
		return health.Fails("Pod %s/%s no longer responds to traffic between this node and another", workedBefore[0].to.Namespace, workedBefore[0].to.Name), nil
	}
}

// podRoutes returns routes from an API server on another node to this node's pods (inbound), and for a control-plane
// node, from its own API server to system pods elsewhere (outbound). An empty address is the control-plane endpoint.
func (p *Prober) podRoutes(ctx context.Context) (inbound, outbound []podRoute, err error) {
	onNode := "spec.nodeName=" + p.scope.NodeName(p.Machine)
	elsewhere := "spec.nodeName!=" + p.scope.NodeName(p.Machine)

	if !util.IsControlPlaneMachine(p.Machine) {
		inbound, err = p.routesTo(ctx, "", metav1.NamespaceAll, onNode)

		return inbound, nil, err
	}

	if others := p.otherControlPlanes(); len(others) > 0 {
		inbound, err = p.routesTo(ctx, others[0].APIServerAddress(), metav1.NamespaceAll, onNode)
		if err != nil {
			return nil, nil, err
		}
	}

	outbound, err = p.routesTo(ctx, p.Node.APIServerAddress(), metav1.NamespaceSystem, elsewhere)

	return inbound, outbound, err
}

// routesTo returns a route from the API server at from to each testable pod that namespace and fields select.
func (p *Prober) routesTo(ctx context.Context, from, namespace, fields string) ([]podRoute, error) {
	server, err := p.apiServer(ctx, from)
	if err != nil {
		return nil, err
	}

	var routes []podRoute

	targets, err := server.PodTargets(ctx, namespace, fields)
	for _, target := range targets {
		routes = append(routes, podRoute{from, target})
	}

	return routes, err
}

// respondingRoutes tries all routes at once, through the API servers' pod proxy, and returns those that work.
func (p *Prober) respondingRoutes(ctx context.Context, routes []podRoute) []podRoute {
	var requests sync.WaitGroup

	working := make([]podRoute, len(routes))

	for i, route := range routes {
		requests.Go(func() {
			if server, err := p.apiServer(ctx, route.from); err == nil && server.Reaches(ctx, route.to) {
				working[i] = route
			}
		})
	}

	requests.Wait()

	return slices.DeleteFunc(working, func(route podRoute) bool { return route == podRoute{} })
}
