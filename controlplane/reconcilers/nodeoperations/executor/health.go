// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/probes"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/ineffective"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// readHealth checks the node's services, its etcd member, its static pods and its Node, and runs the probes.
func (o *observer) readHealth(ctx context.Context, seen *observation) health.Checks {
	s, machine := o.scope, o.stored.machine
	facts := &seen.facts
	controlPlanes := seen.safety.ControlPlanes
	record := &facts.State.Record
	// For light work on a worker, the readiness from the poll suffices. The services only explain a loss of it.
	pollSuffices := facts.NeedsOnlyPoll(record.Work)
	lostReadiness := record.Before.Ready && facts.Node.NotReady != ""
	needsDetails := !pollSuffices || lostReadiness

	if facts.Unreachable != "" || !needsDetails {
		return nil
	}

	node, observed := controlPlanes[machine.Name]
	if !observed {
		node = s.Talos.Inspect(ctx, machine.Name)
	}

	checks := node.Checks()

	if facts.Disruption.ControlPlane {
		if !facts.Disruption.APIServers.GivenEndpointFails(facts.Verdict.EndpointFails).ServedBy(machine.Name) { // its API server is down
			checks = withAPIServerCrash(ctx, s.Talos, machine.Name, checks)
		}

		checks = append(checks, etcdCheck(facts.Disruption.Etcd, machine.Name))
	}

	if pollSuffices {
		return checks
	}

	// Only these steps expect the images of a Kubernetes upgrade. The others run before it, or after an undo.
	var work nodeops.Work
	if record.Step == nodeops.StepTry || record.Step == nodeops.StepVerify {
		work = record.Work
	}

	var (
		probed  health.Checks
		probing sync.WaitGroup
	)

	prober := probes.New(s, probes.Subject{
		Machine: machine, Record: *record, Active: facts.Node.Active, Now: facts.Now, Node: node, ControlPlanes: controlPlanes,
		Attribute: func(ctx context.Context, found ineffective.Settings) (ineffective.Settings, error) {
			return newAssessor(s, o.inputs, o.stored, facts).attribute(ctx, &seen.poll, found)
		},
	})
	probing.Go(func() { probed = prober.Run(ctx, o.baselines) })
	kubernetes := readKubernetes(ctx, s, s.NodeName(machine), slices.Collect(maps.Keys(node.WantedPods)))
	probing.Wait()

	return slices.Concat(checks, kubernetes.Checks(facts.Node.BootID, node.WantedPods, work.UpgradedImages()), probed)
}

// withAPIServerCrash replaces the API server's check if the container runtime shows it crashing: its pod may be stale.
func withAPIServerCrash(ctx context.Context, nodes *talos.Nodes, machine string, checks health.Checks) health.Checks {
	i := slices.IndexFunc(checks, func(check health.Check) bool { return check.Name == health.CheckAPIServer })
	if i < 0 || checks[i].Severity == health.Crashing {
		return checks
	}

	if crash, crashes := nodes.APIServerCrash(ctx, machine); crashes {
		checks[i] = crash
	}

	return checks
}

func etcdCheck(members etcd.Cluster, machine string) health.Check {
	check := health.Check{Name: "etcd member"}
	if !slices.ContainsFunc(members.MembersOf(machine), etcd.MemberState.Healthy) {
		check.Problem = "its etcd member is not healthy or has not caught up"
	}

	return check
}

// readKubernetes reads the Node and its mirror pods through the control-plane endpoint, so that a change that breaks
// the endpoint does not pass.
func readKubernetes(ctx context.Context, s *scope.Scope, node string, staticPods []string) health.Kubernetes {
	ctx, cancel := context.WithTimeout(ctx, scope.KubernetesTimeout)
	defer cancel()

	const unreadable = "the control-plane endpoint does not respond, or rejects the request"

	live, err := connectToEndpoint(ctx, s)
	if err != nil {
		return health.Kubernetes{Unreadable: unreadable}
	}

	found, err := workload.ReadNode(ctx, live, node, staticPods)
	if err != nil {
		found.Unreadable = unreadable

		return found
	}

	// A Node and its mirror pods stay ready for a while after their kubelet has lost the API.
	found.Heartbeat = workload.Heartbeat(ctx, live, node)

	return found
}

// holdsVIP reports whether the work would interrupt a virtual IP that the node holds and another node can take over. It
// is true after an error, because a needless move of the address is harmless.
func holdsVIP(ctx context.Context, nodes *talos.Nodes, machine string, facts *steps.Operation) bool {
	if !facts.Disruption.ControlPlane || !facts.State.Record.Work.InterruptsAPIServer() || facts.Unreachable != "" {
		return false
	}

	own, err := nodes.VIPs(ctx, machine)
	if err != nil {
		return true
	}

	if len(own.Held) == 0 {
		return false
	}

	for _, server := range facts.Disruption.APIServers {
		if server.Machine == machine || !server.PodReady {
			continue
		}

		other, err := nodes.VIPs(ctx, server.Machine)

		canTakeOver := slices.ContainsFunc(own.Held, func(ip netip.Addr) bool { return slices.Contains(other.Configured, ip) })
		if err != nil || canTakeOver {
			return true
		}
	}

	return false
}

// readEtcdVersions returns each etcd member's server and storage version, which decide whether a rollback is safe.
func readEtcdVersions(ctx context.Context, nodes *talos.Nodes, machine string, controlPlanes map[string]talos.Node) (facts steps.EtcdFacts) {
	for name, node := range controlPlanes {
		versions := steps.EtcdVersions{Server: node.EtcdServer, Storage: node.EtcdStorage}
		if name == machine {
			facts.Etcd = versions
			facts.EtcdWrites = nodes.EtcdWrites(ctx, node)
		} else {
			facts.EtcdPeers = append(facts.EtcdPeers, versions)
		}
	}

	return facts
}

// connectToEndpoint returns a client for the workload cluster. During a Kubernetes CA rotation or a move, it avoids the
// ClusterCache, whose kubeconfig is outdated for 50 seconds. Those failures would count against the checked node.
func connectToEndpoint(ctx context.Context, s *scope.Scope) (client.Client, error) {
	if s.Rotation.Rotates(secrets.KubernetesCA) || apiendpoint.Of(s.Cluster).Running() {
		return workload.ConnectDirectly(ctx, s.Client, s.Key)
	}

	return workload.Connect(ctx, s.Client, s.ClusterCache, s.Key)
}
