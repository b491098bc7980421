// SPDX-License-Identifier: Apache-2.0

package health

import "slices"

// APIServer is a fresh reading of one control-plane node's API server.
type APIServer struct {
	Machine string

	// Responded is true if the server responded at the node's own address. NotReady is why /readyz did not succeed there.
	Responded bool
	NotReady  string

	// PodReady is the readiness of its static pod. Before config contract v1.14, that only means that the process has started.
	PodReady bool

	// NodeProblem is why Talos does not consider the node ready.
	NodeProblem string
}

// APIServers are those of the control-plane Machines that have joined and are not being deleted.
type APIServers []APIServer

// Routable reports whether the manager has a route to the API servers. Without one, only their pods can be checked.
func (a APIServers) Routable() bool {
	return slices.ContainsFunc(a, func(server APIServer) bool { return server.Responded })
}

// Serves reports whether a server is ready, as far as the manager can tell.
func (a APIServers) Serves(server APIServer) bool {
	if a.Routable() {
		return server.NotReady == ""
	}

	return server.PodReady
}

// GivenEndpointFails marks all servers as having responded if the control-plane endpoint fails. Serves then requires
// /readyz of each, instead of falling back to the readiness of its pod, which may be stale in that outage.
func (a APIServers) GivenEndpointFails(endpointFails bool) APIServers {
	if !endpointFails {
		return a
	}

	a = slices.Clone(a)
	for i := range a {
		a[i].Responded = true
	}

	return a
}

// ServedBy reports whether a Machine's API server serves.
func (a APIServers) ServedBy(machine string) bool {
	own, _ := a.Split(machine)

	return a.Serves(own)
}

// OthersHealthy reports whether all servers but that of a Machine serve, on nodes that are ready.
func (a APIServers) OthersHealthy(machine string) bool {
	_, others := a.Split(machine)

	return !slices.ContainsFunc(others, func(server APIServer) bool { return server.NodeProblem != "" || !a.Serves(server) })
}

// Split separates a Machine's API server from the others. If the Machine has none, own is a server that is not ready.
func (a APIServers) Split(machine string) (own APIServer, others APIServers) {
	own.NotReady = "it has not joined"

	for _, server := range a {
		if server.Machine == machine {
			own = server
		} else {
			others = append(others, server)
		}
	}

	return own, others
}

// Check returns the /readyz check of one Machine. Without a route to the API servers, a ready pod passes instead,
// unless there was a route before the change (wasDirect), which the change may then have cut.
func (a APIServers) Check(machine string, wasDirect bool) Check {
	check := Check{Name: CheckReadyz}

	if own, _ := a.Split(machine); own.NotReady != "" && (wasDirect || !a.Serves(own)) {
		check.Problem = "its API server is not ready: " + own.NotReady
	}

	return check
}
