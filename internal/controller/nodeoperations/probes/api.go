// SPDX-License-Identifier: Apache-2.0

package probes

import (
	"context"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// endpointSamples is how many connections a load balancer gets to pick the changed node.
const endpointSamples = 10

// otherControlPlanes returns the other control-plane nodes that responded, sorted by name.
func (p *Prober) otherControlPlanes() []talos.Node {
	var others []talos.Node

	for _, name := range slices.Sorted(maps.Keys(p.ControlPlanes)) {
		if node := p.ControlPlanes[name]; name != p.Machine.Name && node.Err == nil {
			others = append(others, node)
		}
	}

	return others
}

func (p *Prober) ownAPIServer(ctx context.Context) (*workload.APIServer, error) {
	if p.Node.Err != nil {
		return nil, p.Node.Err
	}

	return p.apiServer(ctx, p.Node.APIServerAddress())
}

// isEndpoint returns a test for whether an address is that of the control-plane endpoint.
func (p *Prober) isEndpoint(ctx context.Context) func(netip.Addr) bool {
	// A name that the manager cannot resolve matches no address.
	addresses, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", apiendpoint.InUse(p.scope.Cluster).Host)

	return func(address netip.Addr) bool {
		return slices.ContainsFunc(addresses, func(each netip.Addr) bool { return each.Unmap() == address })
	}
}

// virtualIP checks that the node still competes for the virtual IP of the control-plane endpoint, if the cluster has
// one. The endpoint itself would not show that loss while an unchanged node holds the address.
func (p *Prober) virtualIP(ctx context.Context) (health.Check, error) {
	isEndpoint := p.isEndpoint(ctx)

	own, err := p.scope.Talos.VIPs(ctx, p.Machine.Name)
	if err != nil {
		return health.Check{}, err
	}

	if slices.ContainsFunc(own.Campaigning, isEndpoint) {
		return health.Check{}, nil
	}

	configuresIt := func(other talos.Node) bool {
		vips, _ := p.scope.Talos.VIPs(ctx, other.Machine) // an unreadable node counts as having none

		return slices.ContainsFunc(vips.Configured, isEndpoint)
	}

	if slices.ContainsFunc(own.Configured, isEndpoint) || slices.ContainsFunc(p.otherControlPlanes(), configuresIt) {
		return health.Fails("the node can no longer hold the virtual IP %s, which is the control-plane endpoint", apiendpoint.InUse(p.scope.Cluster).Host), nil
	}

	return health.Check{}, nil
}

// endpoint checks that the certificate and the port of the node's API server fit the control-plane endpoint.
func (p *Prober) endpoint(ctx context.Context) (health.Check, error) {
	server, err := p.ownAPIServer(ctx)
	if err != nil {
		return health.Check{}, err
	}

	endpoint := apiendpoint.InUse(p.scope.Cluster)
	port := p.Node.APIServerPort
	others := p.otherControlPlanes()

	// A load balancer may forward to another port than it listens on, so a port that another API server uses counts as right too.
	usualPort := port == int(endpoint.Port) || len(others) == 0 || slices.ContainsFunc(others, func(n talos.Node) bool { return n.APIServerPort == port })
	wrongPort := health.Fails("its API server listens on port %d, but the control-plane endpoint %s does not forward to that port", port, endpoint.String())

	own, valid, err := server.Certificate(ctx, p.Node.APIServerAddress(), endpoint.Host)

	switch {
	case err != nil && usualPort:
		return health.Check{}, err
	case err != nil:
		return wrongPort, nil //nolint:nilerr // Nothing answers at an unusual port: that is the result.
	case !valid:
		return health.Fails("its API server's certificate is not valid for the control-plane endpoint %s", endpoint.Host), nil
	case usualPort:
		return health.Check{}, nil
	}

	for range endpointSamples { // the port is unusual, so see whether the endpoint ever presents this node's certificate
		if served, _, _ := server.Certificate(ctx, endpoint.String(), endpoint.Host); own.Equal(served) {
			return health.Check{}, nil
		}
	}

	return wrongPort, nil
}

// writes checks that the node's API server accepts a write, which /readyz does not show.
func (p *Prober) writes(ctx context.Context) (health.Check, error) {
	server, err := p.ownAPIServer(ctx)
	if err != nil {
		return health.Check{}, err
	}

	status, err := server.WriteStatus(ctx)
	if status == 0 { // the write was accepted, or err is why there was no response
		return health.Check{}, err
	}

	check := health.Fails("its API server rejects writes with status %d %s", status, http.StatusText(status))

	// A denial fails the change at once. It also keeps the node's own kubelet from reporting, so the other checks may never pass.
	if status == http.StatusForbidden || status == http.StatusUnauthorized {
		check.Severity = health.Crashing
	}

	return check, nil
}

// kubeletAccess checks that the node's API server still authorizes its kubelet.
func (p *Prober) kubeletAccess(ctx context.Context) (health.Check, error) {
	server, err := p.ownAPIServer(ctx)
	if err != nil {
		return health.Check{}, err
	}

	if allowed, err := server.AuthorizesKubelet(ctx, p.scope.NodeName(p.Machine)); !allowed {
		// A denial fails the change at once, because the node's kubelet can no longer report. If err is set, run ignores this check.
		return health.Check{Problem: "its API server no longer authorizes kubelets", Severity: health.Crashing}, err
	}

	return health.Check{}, nil
}

// token checks that the node's API server accepts a service account token from before the change. Running pods use
// those until they are renewed.
func (p *Prober) token(ctx context.Context) (health.Check, error) {
	server, err := p.ownAPIServer(ctx)
	if err != nil {
		return health.Check{}, err
	}

	if p.before {
		p.baseline.token, err = server.IssueToken(ctx)
		if err != nil {
			return health.Check{}, err
		}
	}

	if p.baseline.token.Expires.Before(p.Now.Add(time.Minute)) {
		return health.Skips("the manager has no unexpired service account token from before the change to test with"), nil
	}

	if accepted, err := server.Accepts(ctx, p.baseline.token); !accepted {
		return health.Fails("its API server rejects the service account tokens that pods already have; keep the previous issuer and audiences as accepted ones"), err
	}

	return health.Check{}, nil
}

// kubePrism checks that KubePrism still serves the port that DaemonSets use, because Talos does not update them.
func (p *Prober) kubePrism(ctx context.Context) (health.Check, error) {
	server, err := p.apiServer(ctx, "")
	if err != nil {
		return health.Check{}, err
	}

	users, err := server.LocalAPIUsers(ctx)
	if err != nil {
		return health.Check{}, err
	}

	port, err := p.scope.Talos.KubePrismPort(ctx, p.Machine.Name) // every return below passes err on, and run then ignores the check

	for _, name := range slices.Sorted(maps.Keys(users)) {
		if users[name] != port && users[name] != p.Node.APIServerPort {
			return health.Fails("DaemonSet %s reaches the Kubernetes API through KubePrism on port %d, which the node no longer serves", name, users[name]), err
		}
	}

	return health.Check{}, err
}
