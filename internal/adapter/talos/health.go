// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"

	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// crashingExits is the number of failed runs in a row after which a service is not expected to recover.
const crashingExits = 3

// Names of Talos stages and readiness checks.
const (
	StageRunning   = "running"
	StageBooting   = "booting"
	servicesCheck  = "services"
	nodeReadyCheck = "nodeReady"
	podsCheck      = "staticPods"
)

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

// Steady reports whether the node responds, and is not shutting down, resetting or upgrading.
func (n Node) Steady() bool {
	return n.Err == nil && (n.Stage == StageRunning || n.Stage == StageBooting)
}

// KubernetesReady reports whether the node has booted and Talos finds its Kubernetes Node ready.
func (n Node) KubernetesReady() bool {
	return n.Err == nil && n.Stage == StageRunning &&
		!slices.ContainsFunc(n.Unmet, func(unmet Unmet) bool { return unmet.Name == nodeReadyCheck })
}

// ComponentsStarting reports whether the node only waits for its control-plane components. The controller manager and
// the scheduler exit a few times until the API server is up.
func (n Node) ComponentsStarting() bool {
	broken := slices.ContainsFunc(n.StaticPods, func(pod StaticPod) bool { return pod.Crashing || pod.ImageMissing })
	unready := slices.ContainsFunc(n.StaticPods, func(pod StaticPod) bool { return !pod.Ready })
	incomplete := len(n.StaticPods) > 0 && len(n.StaticPods) < len(n.WantedPods)
	unhealthy, _ := n.serviceProblems()

	return (unready || incomplete) && !broken && len(unhealthy) == 0
}

// serviceProblems returns the problems of running and required services, and those of optional ones that do not run.
func (n Node) serviceProblems() (unhealthy, waiting []string) {
	for _, service := range n.Services {
		switch problem := service.Problem(); {
		case problem == "":
		case service.Required() || service.Running():
			unhealthy = append(unhealthy, problem)
		default:
			waiting = append(waiting, problem)
		}
	}

	return unhealthy, waiting
}

// Problems returns why the node is unhealthy, and notes that are only informational. It follows Talos' readiness, but
// tolerates a NotReady Node unless othersReady: if no Node is ready, the CNI is missing or broken, and the control
// plane does not need it.
func (n Node) Problems(othersReady bool) (problems, notes []string) {
	unhealthy, waiting := n.serviceProblems()

	switch {
	case n.Stage == StageBooting && len(waiting) > 0:
		problems = append(problems, fmt.Sprintf("the node is still booting and waiting for services: %s. Provide what they need or remove them; "+
			"Talos reboots the node after waiting 70 minutes", prose.Named(waiting)))
	case n.Stage != "" && n.Stage != StageRunning:
		problems = append(problems, "the node is "+n.Stage)
	default:
		notes = waiting
	}

	if !n.Ready {
		unmet, note := n.unmetChecks(othersReady, len(unhealthy) > 0)
		problems = append(problems, unmet...)

		if note != "" {
			notes = append(notes, note)
		} else if len(problems) == 0 && len(unhealthy) == 0 {
			problems = append(problems, "the node is not ready")
		}
	}

	problems = append(problems, unhealthy...)

	if n.clockUnsynchronized() {
		problems = append(problems, "the time is not synchronized: check that the node can reach the time servers that "+prose.Talosctl(n.Host, "get", "timeservers")+" lists")
	}

	return problems, notes
}

func (n Node) clockUnsynchronized() bool { return n.TimeSynced != nil && !*n.TimeSynced }

// unmetChecks describes Talos' unmet readiness checks. It omits the services check if servicesReported is true. A Node
// that is not ready is only a note unless othersReady is true, which means that another control-plane Node is ready.
func (n Node) unmetChecks(othersReady, servicesReported bool) (problems []string, note string) {
	for _, each := range n.Unmet {
		if each.Name == servicesCheck && servicesReported {
			continue
		}

		if each.Name == nodeReadyCheck && !othersReady {
			note = prose.WithCause("no Node of the control plane is ready. Install a network plugin if the cluster has none (network.cni of its TalosClusterConfig)", each.Reason)

			continue
		}

		problems = append(problems, prose.WithCause(each.Name, each.Reason))
	}

	return problems, note
}

// Checks returns the health of the required services and the control-plane components.
func (n Node) Checks() health.Checks {
	if n.Err != nil || len(n.Gaps) > 0 {
		return health.Checks{{Name: "Talos API", Problem: "failed to read its services and static pods", Severity: health.Unreadable}}
	}

	var checks health.Checks

	if n.clockUnsynchronized() {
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

	// Workers have no components. If Talos lacks the pods' status, the mirror pods in Kubernetes have it.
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

// check evaluates a required service. The kubelet counts as started only once it has a health check result.
func (s Service) check() health.Check {
	check := health.Check{Name: s.ID, Problem: s.Problem(), Run: s.run, GivenUp: s.State == serviceFailed}

	switch {
	case s.Error != "" && s.exits >= crashingExits:
		check.Severity = health.Crashing
	case check.Problem == "" && (!s.Running() || (s.ID == health.CheckKubelet && s.Healthy == nil)):
		check.Problem = "service " + s.ID + " has not started"
	}

	return check
}

// apiServerStart is how long an API server may need once its pod is ready. Before contract v1.14, ready means running.
const apiServerStart = 30 * time.Second

// exitedAfterAPIServerUp reports whether a component exited after the API server was up. Before that, exits are normal.
func (n Node) exitedAfterAPIServerUp(pod StaticPod) bool {
	server, _ := n.StaticPod(k8s.APIServerID)

	return server.Ready && !server.readySince.IsZero() && pod.lastStarted.Sub(server.readySince) > apiServerStart
}

// podCheck evaluates a component's static pod. It reports a crash only once the component's last error has been read,
// because the report makes Ichor revert the config change, after which the error is lost.
func (n Node) podCheck(component string) health.Check {
	check := health.Check{Name: component}

	switch pod, running := n.StaticPod(component); {
	case !running:
		check.Problem = component + " is not running"
		check.Starting = true
	case pod.Ended:
		check.Problem = component + " has failed: " + pod.Problem
		check.Severity = health.Crashing
		check.PodRejected = true
	case pod.lastError != "":
		check.Problem = component + " keeps exiting: " + pod.lastError
		check.Severity = health.Restarting

		if component == k8s.APIServerID || n.exitedAfterAPIServerUp(pod) {
			check.Severity = health.Crashing
		}
	case !pod.Ready:
		check.Problem = component + " is not ready: " + pod.Problem
		check.Starting = !pod.Crashing && !pod.ImageMissing
	}

	return check
}
