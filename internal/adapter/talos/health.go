// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"

	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// crashingExits is the number of failed runs in a row after which a service is not expected to recover.
const crashingExits = 3

// Inspect observes one node. Unlike Observe it keeps no connection, which a large fleet of workers could not afford.
func (n *Nodes) Inspect(ctx context.Context, machine string) Node {
	var node Node

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if err := s.readDetails(ctx, &s.facts.details); err != nil {
			return err
		}

		node = s.observe(ctx)

		return nil
	})
	if err != nil {
		return Node{Machine: machine, Err: err}
	}

	return node
}

// ServiceError describes the first service that has an error to quote, or returns "".
func (n Node) ServiceError() string {
	for _, service := range n.Services {
		if service.Error != "" {
			return service.Problem()
		}
	}

	return ""
}

// NotReady is why Talos does not consider the node ready, or empty.
func (n Node) NotReady() string {
	if n.Err != nil {
		return "its Talos API is unreachable"
	}

	return facts{stage: n.Stage, ready: n.Ready, unmet: n.Unmet}.notReady()
}

// Checks returns the health of the required services and the control-plane components.
func (n Node) Checks() health.Checks {
	if n.Err != nil || len(n.Gaps) > 0 {
		return health.Checks{{Name: "Talos API", Problem: "failed to read its services and static pods", Severity: health.Unreadable}}
	}

	var checks health.Checks

	if n.TimeSynced != nil && !*n.TimeSynced {
		checks = append(checks, health.Check{Name: health.CheckTime, Problem: "its clock is not synchronized; check its time servers, and TCP port 4460 for NTS"})
	}

	for _, service := range n.Services {
		if service.Required() {
			checks = append(checks, service.check())
		}
	}

	if n.ControlPlane && len(n.WantedPods) == 0 {
		return append(checks, health.ChecksWithoutPods(components)...)
	}

	// The mirror pods have the status that Talos lacks.
	if !n.ControlPlane || n.PodStatusUnavailable() {
		return checks
	}

	for _, component := range components {
		if _, wanted := n.WantedPods[component]; wanted {
			checks = append(checks, n.podCheck(component))
		}
	}

	return checks
}

func (s Service) check() health.Check {
	check := health.Check{Name: s.ID, Problem: s.Problem(), Run: s.run, GivenUp: s.State == serviceFailed}

	switch {
	case s.Error != "" && s.exits >= crashingExits:
		check.Severity = health.Crashing
	case check.Problem == "" && (!s.Running() || s.ID == health.CheckKubelet && s.Healthy == nil):
		check.Problem = "service " + s.ID + " has not started"
	}

	return check
}

// apiServerStart is how long an API server may need to serve after its pod is ready, which before contract v1.14 only means that it runs.
const apiServerStart = 30 * time.Second

// exitedBesideAPIServer reports whether a component has exited although the API server had been up. Until then, the others exit too.
func (n Node) exitedBesideAPIServer(pod StaticPod) bool {
	server, _ := n.StaticPod(k8s.APIServerID)

	return server.Ready && !server.readySince.IsZero() && pod.lastStarted.Sub(server.readySince) > apiServerStart
}

// podCheck waits for a crashing component's error, which is gone once the change is undone.
func (n Node) podCheck(component string) health.Check {
	check := health.Check{Name: component}

	switch pod, running := n.StaticPod(component); {
	case !running:
		check.Problem = component + " is not running"
	case pod.Ended:
		check.Problem, check.Severity = component+" has failed: "+pod.Problem, health.Crashing
		check.Ended = true
	case pod.lastError != "":
		check.Problem = component + " keeps exiting: " + pod.lastError
		check.Severity = health.Restarting

		if component == k8s.APIServerID || n.exitedBesideAPIServer(pod) {
			check.Severity = health.Crashing
		}
	case !pod.Ready:
		check.Problem = component + " is not ready: " + pod.Problem
	}

	return check
}
