// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// kubernetesTimeout keeps an unreachable endpoint from delaying an undo.
const kubernetesTimeout = 5 * time.Second

// observeHealth checks the node's services, its etcd member, its static pods and its Node.
func (o *operation) observeHealth(ctx context.Context) {
	record := &o.State.Record
	pollSuffices := o.NeedsOnlyPoll(record.Work)
	lostReadiness := record.Before.Ready && o.Node.NotReady != ""
	needsDetails := !pollSuffices || lostReadiness

	if o.Unreachable != "" || !needsDetails {
		return
	}

	node, observed := o.safety.controlPlanes[o.machine.Name]
	if !observed {
		node = o.nodes.Inspect(ctx, o.machine.Name)
	}

	o.Health = node.Checks()

	if o.Disruption.ControlPlane {
		o.Health = append(o.withAPIServerCrash(ctx, o.Health), o.etcdCheck())
	}

	if pollSuffices {
		return
	}

	// Only these steps expect the new images.
	var work nodeops.Work
	if record.Step == nodeops.StepTry || record.Step == nodeops.StepVerify {
		work = record.Work
	}

	var (
		probed  health.Checks
		probing sync.WaitGroup
	)

	probing.Go(func() { probed = o.runProbes(ctx, node) })
	kubernetes := o.readKubernetes(ctx, node)
	probing.Wait()

	o.Health = slices.Concat(o.Health, kubernetes.Checks(o.Node.BootID, node.WantedPods, work.Upgraded()), probed)
}

// withAPIServerCrash asks the container runtime about an API server that does not serve, because its pod's status may be stale then.
func (o *operation) withAPIServerCrash(ctx context.Context, checks health.Checks) health.Checks {
	i := slices.IndexFunc(checks, func(check health.Check) bool { return check.Name == health.CheckAPIServer })
	serves := o.Disruption.APIServers.Given(o.Verdict.EndpointFails).ServedBy(o.machine.Name)

	if i < 0 || serves || checks[i].Severity == health.Crashing {
		return checks
	}

	if crash, crashes := o.nodes.APIServerCrash(ctx, o.machine.Name); crashes {
		checks[i] = crash
	}

	return checks
}

func (o *operation) etcdCheck() health.Check {
	check := health.Check{Name: "etcd member"}
	if !slices.ContainsFunc(o.safety.etcd.MembersOf(o.machine.Name), etcd.MemberState.Healthy) {
		check.Problem = "its etcd member is not healthy or has not caught up"
	}

	return check
}

// readKubernetes goes through the control-plane endpoint, so a change that breaks the endpoint does not pass.
func (o *operation) readKubernetes(ctx context.Context, node talos.Node) health.Kubernetes {
	ctx, cancel := context.WithTimeout(ctx, kubernetesTimeout)
	defer cancel()

	const unreadable = "the control-plane endpoint does not respond, or rejects the request"

	live, err := o.connectToEndpoint(ctx)
	if err != nil {
		return health.Kubernetes{Unreadable: unreadable}
	}

	found, err := workload.ReadNode(ctx, live, o.nodeName(o.machine), slices.Collect(maps.Keys(node.WantedPods)))
	if err != nil {
		found.Unreadable = unreadable

		return found
	}

	// A Node and its mirror pods stay ready for a while after their kubelet has lost the API.
	found.Heartbeat = workload.Heartbeat(ctx, live, o.nodeName(o.machine))

	return found
}

// holdsVIP errs on the side of true, because the next attempt only costs a kubelet restart.
func (o *operation) holdsVIP(ctx context.Context) bool {
	if !o.Disruption.ControlPlane || !o.State.Record.Work.InterruptsAPIServer() || o.Unreachable != "" {
		return false
	}

	own, err := o.nodes.VIPs(ctx, o.machine.Name)
	if err != nil {
		return true
	}

	if len(own.Held) == 0 {
		return false
	}

	for _, server := range o.Disruption.APIServers {
		if server.Machine == o.machine.Name || !server.PodReady {
			continue
		}

		other, err := o.nodes.VIPs(ctx, server.Machine)

		canTakeOver := slices.ContainsFunc(own.Held, func(ip netip.Addr) bool { return slices.Contains(other.Configured, ip) })
		if err != nil || canTakeOver {
			return true
		}
	}

	return false
}

// observeEtcdVersions reads what decides whether the previous Talos can still read etcd's data.
func (o *operation) observeEtcdVersions(ctx context.Context) {
	if !o.VerifiesEtcdUpgrade() {
		return
	}

	for machine, node := range o.safety.controlPlanes {
		versions := steps.EtcdVersions{Server: node.EtcdServer, Storage: node.EtcdStorage}
		if machine == o.machine.Name {
			o.Etcd, o.EtcdWrites = versions, o.nodes.EtcdWrites(ctx, node)
		} else {
			o.EtcdPeers = append(o.EtcdPeers, versions)
		}
	}
}
