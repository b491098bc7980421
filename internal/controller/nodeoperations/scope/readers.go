// SPDX-License-Identifier: Apache-2.0

package scope

import (
	"cmp"
	"context"
	"sync"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// reader sets the value of one fact in Safety. An error leaves the fact unread, which blocks its rules. The Reading is
// that of a live read that begins now: change it only if the fact is off, cached or more recent.
type reader struct {
	fact safety.Fact
	read func(*Safety, context.Context, *Scope, *safety.Reading) error
}

// readers has the reader of each fact. They run in this order: first those that can take long, and last etcd, whose
// verdict must be the most recent.
var readers = []reader{
	{safety.FactStorage, (*Safety).readStorage},
	{safety.FactManager, (*Safety).readManager},
	{safety.FactWorkers, (*Safety).readWorkers},
	{safety.FactControlPlane, (*Safety).readControlPlane},
}

// readStorage prepares the enforced storage checks. It reads Longhorn's state from a cache unless a live read is
// requested. The other systems read the cluster live, on first use.
func (r *Safety) readStorage(ctx context.Context, s *Scope, reading *safety.Reading) (err error) {
	if s.TCP.Spec.NodeOperations.StorageSafety == controlplanev1.StorageSafetyOff {
		reading.State = safety.Off

		return nil
	}

	policy, _ := r.policy(s, r.Machine) // DisruptionOf reports the error

	if r.Live.Has(safety.FactStorage) {
		r.Longhorn = s.Storage().Fresh(ctx, policy.Namespace)
	} else {
		r.Longhorn = s.Storage().Cached(ctx, policy.Namespace)
	}

	reading.Time = s.Clock.Now().Add(-r.Longhorn.Age())
	reading.Cached = r.Longhorn.Cached()

	// If the read failed because the API server is unreachable, name that cause instead of Longhorn. Do so in r.Longhorn
	// too, because the steps that wait for Longhorn show its problem to the user.
	if reason, _ := r.Longhorn.Unavailable(); reason == storage.ReasonUnreadable && !s.workloadResponds(ctx) {
		r.Longhorn = longhorn.Incomplete(errUnreachable.Error())
		err = errUnreachable
	}

	r.Storage = checks.Enforced(s.TCP).Open(checks.Inputs{
		Longhorn: r.Longhorn, Source: s.Storage().Source(ctx), Now: s.Clock.Now(),
		RollCall: func(nodes []string) []string { return s.Talos.Silent(ctx, nodes) },
	})

	return err
}

// readManager reads whether the cluster has only one Node. If the manager runs in the cluster, it also reads on which
// Node, and whether its Pod could move to another.
func (r *Safety) readManager(ctx context.Context, s *Scope, _ *safety.Reading) error {
	live, err := s.WorkloadClient(ctx)
	if err != nil {
		return err
	}

	// Two Nodes suffice to tell whether there is only one. A list of all is large, and each running operation would hold its own.
	nodes, err := s.WorkloadNodes(ctx, client.Limit(2))
	if err != nil {
		return err
	}

	r.Manager = safety.Manager{SingleNode: len(nodes) == 1}

	pod, err := workload.FindPod(ctx, live, s.Pod)
	if pod == nil { // the manager runs elsewhere, or the read has failed
		return err
	}

	nodes, err = s.Storage().Source(ctx).Nodes()
	r.Manager.Node = pod.Spec.NodeName
	r.Manager.Pinned = !workload.CanMove(pod, nodes)

	return err
}

// readWorkers counts the workers that are disrupted or unavailable, into r.Workers.
func (r *Safety) readWorkers(ctx context.Context, s *Scope, reading *safety.Reading) error {
	machines, err := s.Machines(ctx)
	if err != nil {
		return err
	}

	// Only a live read fails if the workload cluster is unreachable. A cached read then relies on the Talos polls
	// alone, so that Ichor can still correct the config of a worker that never joined.
	var nodes []corev1.Node
	if reading.Cached = !r.Live.Has(safety.FactWorkers); reading.Cached {
		nodes, err = s.WorkloadNodes(ctx)
	} else if nodes, err = s.Storage().Source(ctx).Nodes(); err != nil {
		return err
	}

	connected := err == nil
	available := make(map[string]bool, len(nodes))

	for i := range nodes {
		available[nodes[i].Name] = workload.NodeAvailable(&nodes[i])
	}

	r.Workers = safety.Workers{}
	r.unavailable = map[string]bool{}

	for i := range machines {
		if m := &machines[i]; !util.IsControlPlaneMachine(m) {
			r.countWorker(s, m, connected && !available[s.NodeName(m)])
		}
	}

	return nil
}

// countWorker adds a worker to r.Workers, unless node operations ignore it. The worker counts as disrupted if it has a
// lease entry for an unfinished operation or a deletion, and otherwise as unavailable if it is unhealthy.
func (r *Safety) countWorker(s *Scope, m *clusterv1.Machine, nodeUnavailable bool) {
	entry, leased := r.Lease.Entries[m.Name]
	if !nodeops.Covers(m) && !leased {
		return
	}

	state, _ := s.Memory.StateOf(m) // the scheduler reports an invalid annotation
	polled := s.Memory.Result(m.Name)

	work := &polled.Work
	if state.Running() {
		work = &state.Record.Work
	}

	pool := nodeops.SettingsFor(s.TCP, m).Pool
	deleted := !m.DeletionTimestamp.IsZero()
	leased = leased && entry.Operation != state.History.LastOperation // the entry of an ended operation is about to be released
	r.unavailable[m.Name] = nodeUnavailable || (polled.Unhealthy != "" && !deleted)

	if leased && (deleted || safety.CountsAgainstBudget(work)) {
		r.Workers.AddLeased(pool, m.Name, state.Record.Stuck)
	}

	// An operation's drain may make an autoscaler add a Machine. While that Machine joins, it must not count as
	// unavailable, or it would block the running operation.
	joinedMeanwhile := !m.Status.NodeRef.IsDefined() && r.granted()

	r.Workers.Add(pool, m.Name, r.unavailable[m.Name] && !leased && !joinedMeanwhile)
}

// granted reports whether these facts are for a Machine that already has a lease entry, and so for a running operation.
func (r *Safety) granted() bool {
	if r.Machine == nil {
		return false
	}

	_, leased := r.Lease.Entries[r.Machine.Name]

	return leased
}

func (r *Safety) readControlPlane(ctx context.Context, s *Scope, _ *safety.Reading) error {
	machines, err := s.Machines(ctx)
	if err == nil {
		r.ReadControlPlane(ctx, s, machines)
	}

	return err
}

// ReadControlPlane reads the state of etcd from all control-plane nodes, and queries the API server of each joined one.
func (r *Safety) ReadControlPlane(ctx context.Context, s *Scope, machines []clusterv1.Machine) {
	r.ControlPlanes = s.Talos.Observe(ctx)

	var hosts []etcd.Host

	for i := range machines {
		if m := &machines[i]; util.IsControlPlaneMachine(m) {
			// The TalosControlPlane reconciler reports an invalid annotation.
			recorded, _ := controlplane.ParseMembers(m.Annotations[controlplanev1.EtcdMembersAnnotation])
			hosts = append(hosts, etcd.Host{Name: m.Name, NodeName: m.Status.NodeRef.Name, Recorded: recorded, View: r.ControlPlanes[m.Name].Etcd})
		}
	}

	r.Etcd = etcd.Assess(hosts)
	r.APIServers = nil

	for i := range machines {
		m := &machines[i]
		node, controlPlane := r.ControlPlanes[m.Name]

		// After clusterctl move, a Machine lacks its nodeRef for a while, so static pods also show that the node has joined.
		joined := m.Status.NodeRef.IsDefined() || len(node.StaticPods) > 0

		if controlPlane && joined && m.DeletionTimestamp.IsZero() {
			r.APIServers = append(r.APIServers, health.APIServer{Machine: m.Name})
		}
	}

	var queries sync.WaitGroup

	for i, server := range r.APIServers {
		queries.Go(func() { r.APIServers[i] = queryAPIServer(ctx, s, r.ControlPlanes[server.Machine]) })
	}

	queries.Wait()
}

// queryAPIServer requests /readyz from a node's own API server. A pod whose status Talos cannot read counts as ready.
func queryAPIServer(ctx context.Context, s *Scope, node talos.Node) health.APIServer {
	pod, _ := node.StaticPod(health.CheckAPIServer) // a missing pod is not ready
	server := health.APIServer{
		Machine: node.Machine, PodReady: pod.Ready || node.PodStatusUnavailable(), NodeProblem: cmp.Or(node.ServiceError(), node.NotReady()),
	}

	if node.Err != nil {
		server.NotReady = server.NodeProblem
	} else {
		server.Responded, server.NotReady = workload.Readyz(ctx, s.Client, s.Key, node.APIServerAddress())
	}

	return server
}
