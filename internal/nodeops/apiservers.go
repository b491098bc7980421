// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"cmp"
	"slices"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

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

// direct reports whether the manager has a route to the API servers. Without one, only their pods can be checked.
func (a APIServers) direct() bool {
	return slices.ContainsFunc(a, func(server APIServer) bool { return server.Responded })
}

func (a APIServers) serves(server APIServer) bool {
	if a.direct() {
		return server.NotReady == ""
	}

	return server.PodReady
}

// given returns the servers in the light of the endpoint. While that fails too, a ready pod is no sign that its server serves.
func (a APIServers) given(endpointFails bool) APIServers {
	if !endpointFails {
		return a
	}

	a = slices.Clone(a)
	for i := range a {
		a[i].Responded = true
	}

	return a
}

func (a APIServers) servedBy(machine string) bool {
	own, _ := a.split(machine)

	return a.serves(own)
}

func (a APIServers) split(machine string) (own APIServer, others APIServers) {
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

// check returns the /readyz check of one Machine. wasDirect keeps the check in force if the change itself has cut the route.
func (a APIServers) check(machine string, wasDirect bool) Check {
	check := Check{Name: CheckReadyz}

	if own, _ := a.split(machine); own.NotReady != "" && (wasDirect || !a.serves(own)) {
		check.Problem = "its API server is not ready: " + own.NotReady
	}

	return check
}

// mayRestart decides whether a Machine's API server can be spared. A healthy node needs all others to be healthy. A node that needs a
// repair goes as soon as that would not stop the last API server.
func (a APIServers) mayRestart(machine string) Blocker {
	own, others := a.split(machine)
	repair := own.NodeProblem != ""

	if !a.serves(own) || repair && slices.ContainsFunc(others, a.serves) {
		return Blocker{}
	}

	for _, other := range others {
		problem := other.NodeProblem
		if !a.serves(other) {
			problem = cmp.Or(problem, "its API server is not ready: "+other.NotReady)
		}

		if problem != "" {
			return Blocked(controlplanev1.NodesUnavailableReason, "control-plane Machine %s is unavailable (%s); repair or delete it", other.Machine, problem)
		}
	}

	return Blocker{}
}

// mayRevert decides whether a Machine's API server can be spared for urgent work. Only the last of several cannot.
func (a APIServers) mayRevert(machine string) Blocker {
	own, others := a.split(machine)

	if a.serves(own) && len(others) > 0 && !slices.ContainsFunc(others, a.serves) {
		return Blocked(controlplanev1.NodesUnavailableReason, "it runs the last API server that serves; repair another control-plane Machine first")
	}

	return Blocker{}
}
