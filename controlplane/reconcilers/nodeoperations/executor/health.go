// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/probes"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// observeHealth checks the node's services, its etcd member, its static pods and its Node.
func (o observer) observeHealth(ctx context.Context) {
	record := &o.facts.State.Record
	pollSuffices := o.facts.NeedsOnlyPoll(record.Work)
	lostReadiness := record.Before.Ready && o.facts.Node.NotReady != ""
	needsDetails := !pollSuffices || lostReadiness

	if o.facts.Unreachable != "" || !needsDetails {
		return
	}

	node, observed := o.safety.ControlPlanes[o.machine.Name]
	if !observed {
		node = o.scope.Talos.Inspect(ctx, o.machine.Name)
	}

	o.facts.Health = node.Checks()

	if o.facts.Disruption.ControlPlane {
		o.facts.Health = append(o.withAPIServerCrash(ctx, o.facts.Health), o.etcdCheck())
	}

	if pollSuffices {
		return
	}

	// In all other steps, work stays empty, so that the checks do not expect the upgraded images.
	var work nodeops.Work
	if record.Step == nodeops.StepTry || record.Step == nodeops.StepVerify {
		work = record.Work
	}

	var (
		probed  health.Checks
		probing sync.WaitGroup
	)

	prober := probes.New(o.scope, o.facts, o.machine, node, o.safety.ControlPlanes)
	probing.Go(func() { probed = prober.Run(ctx, &o.executor.baselines) })
	kubernetes := o.readKubernetes(ctx, node)
	probing.Wait()

	o.facts.Health = slices.Concat(o.facts.Health, kubernetes.Checks(o.facts.Node.BootID, node.WantedPods, work.Upgraded()), probed)
}

// withAPIServerCrash replaces the API server's check if the container runtime shows it crashing. Its pod's status may be stale by then.
func (o observer) withAPIServerCrash(ctx context.Context, checks health.Checks) health.Checks {
	i := slices.IndexFunc(checks, func(check health.Check) bool { return check.Name == health.CheckAPIServer })
	serves := o.facts.Disruption.APIServers.Given(o.facts.Verdict.EndpointFails).ServedBy(o.machine.Name)

	if i < 0 || serves || checks[i].Severity == health.Crashing {
		return checks
	}

	if crash, crashes := o.scope.Talos.APIServerCrash(ctx, o.machine.Name); crashes {
		checks[i] = crash
	}

	return checks
}

func (o observer) etcdCheck() health.Check {
	check := health.Check{Name: "etcd member"}
	if !slices.ContainsFunc(o.safety.Etcd.MembersOf(o.machine.Name), etcd.MemberState.Healthy) {
		check.Problem = "its etcd member is not healthy or has not caught up"
	}

	return check
}

// readKubernetes reads the Node and its mirror pods through the control-plane endpoint, so that a change that breaks the endpoint does not pass.
func (o observer) readKubernetes(ctx context.Context, node talos.Node) health.Kubernetes {
	ctx, cancel := context.WithTimeout(ctx, scope.KubernetesTimeout)
	defer cancel()

	const unreadable = "the control-plane endpoint does not respond, or rejects the request"

	live, err := o.connectToEndpoint(ctx)
	if err != nil {
		return health.Kubernetes{Unreadable: unreadable}
	}

	found, err := workload.ReadNode(ctx, live, o.nodeName(), slices.Collect(maps.Keys(node.WantedPods)))
	if err != nil {
		found.Unreadable = unreadable

		return found
	}

	// A Node and its mirror pods stay ready for a while after their kubelet has lost the API.
	found.Heartbeat = workload.Heartbeat(ctx, live, o.nodeName())

	return found
}

// holdsVIP reports whether the node holds a virtual IP that another node can take. It is true after an error, because a needless move is harmless.
func (o observer) holdsVIP(ctx context.Context) bool {
	if !o.facts.Disruption.ControlPlane || !o.facts.State.Record.Work.InterruptsAPIServer() || o.facts.Unreachable != "" {
		return false
	}

	own, err := o.scope.Talos.VIPs(ctx, o.machine.Name)
	if err != nil {
		return true
	}

	if len(own.Held) == 0 {
		return false
	}

	for _, server := range o.facts.Disruption.APIServers {
		if server.Machine == o.machine.Name || !server.PodReady {
			continue
		}

		other, err := o.scope.Talos.VIPs(ctx, server.Machine)

		canTakeOver := slices.ContainsFunc(own.Held, func(ip netip.Addr) bool { return slices.Contains(other.Configured, ip) })
		if err != nil || canTakeOver {
			return true
		}
	}

	return false
}

// observeEtcdVersions reads what decides whether the previous Talos can still read etcd's data.
func (o observer) observeEtcdVersions(ctx context.Context) {
	if !o.facts.VerifiesEtcdUpgrade() && !o.facts.RecordsEtcd() {
		return
	}

	o.facts.EtcdPeers = nil

	for machine, node := range o.safety.ControlPlanes {
		versions := steps.EtcdVersions{Server: node.EtcdServer, Storage: node.EtcdStorage}
		if machine == o.machine.Name {
			o.facts.Etcd, o.facts.EtcdWrites = versions, o.scope.Talos.EtcdWrites(ctx, node)
		} else {
			o.facts.EtcdPeers = append(o.facts.EtcdPeers, versions)
		}
	}
}

// connectToEndpoint returns a client for the workload cluster. While the Kubernetes CA is rotated, it avoids the ClusterCache, which keeps an
// outdated kubeconfig for 50 seconds. Those failures would count against the node that is being checked.
func (o observer) connectToEndpoint(ctx context.Context) (client.Client, error) {
	if o.scope.CARotation.Rotates(secrets.KubernetesCA) {
		return workload.ConnectDirectly(ctx, o.scope.Client, o.scope.Key)
	}

	return workload.Connect(ctx, o.scope.Client, o.scope.ClusterCache, o.scope.Key)
}
