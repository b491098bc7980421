// SPDX-License-Identifier: Apache-2.0

package scope

import (
	"cmp"
	"context"
	"sync"

	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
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

// Safety is a reading of what the disruption of a node could endanger.
type Safety struct {
	Etcd          etcd.Cluster
	ControlPlanes map[string]talos.Node
	APIServers    health.APIServers

	// Unused is true if no API server of the cluster has ever responded. SingleNode is true if the cluster has only one Node.
	Unused, SingleNode bool

	// FreshStorage makes ReadWorkload list Longhorn's objects instead of using the cache.
	FreshStorage bool

	// ManagerNode is the node that the manager runs on in a self-hosted cluster. SoleHost is true if it can run on no other.
	ManagerNode string
	SoleHost    bool

	storages     []bootstrapv1.TalosStorage
	longhorn     *longhorn.State
	otherStorage storage.Systems
}

// ReadWorkload reads the workload cluster's storage and finds the manager's Pod. An unreachable cluster is no error: Longhorn is Unreadable.
func (r *Safety) ReadWorkload(ctx context.Context, s *Scope, machine *clusterv1.Machine) error {
	list := &bootstrapv1.TalosStorageList{}
	if err := s.Client.List(ctx, list, client.InNamespace(s.Key.Namespace)); err != nil {
		return err
	}

	r.storages = list.Items

	live, err := s.WorkloadClient(ctx)
	if err == nil {
		err = r.findManager(ctx, s, live)
	}

	policy, _ := r.policy(s, machine) // DisruptionOf reports the error

	reader := workload.Storage{Management: s.Client, Clients: s.ClusterCache, Cluster: s.Key}
	r.otherStorage = checks.Enforced(s.TCP).Open(reader.Source(ctx), s.Clock.Now())

	switch {
	case err != nil:
		r.longhorn = longhorn.Unreadable(err)
	case s.TCP.Spec.NodeOperations.StorageSafety == controlplanev1.StorageSafetyOff: // Longhorn is not read
	case r.FreshStorage:
		r.longhorn = reader.Fresh(ctx, policy.Namespace)
	default:
		r.longhorn = reader.Cached(ctx, policy.Namespace)
	}

	return nil
}

// findManager finds out whether the cluster has only one Node, where the manager's Pod runs, and whether it could run anywhere else.
func (r *Safety) findManager(ctx context.Context, s *Scope, live client.Reader) error {
	// Two Nodes suffice to tell whether there is only one. A list of all is large, and each running operation would hold its own.
	nodes, err := s.WorkloadNodes(ctx, client.Limit(2))
	if err != nil {
		return err
	}

	r.SingleNode = len(nodes) == 1

	pod, err := workload.FindPod(ctx, live, s.Pod)
	if pod == nil {
		return err
	}

	nodes, err = s.WorkloadNodes(ctx)
	r.ManagerNode = pod.Spec.NodeName
	r.SoleHost = !workload.CanMove(pod, nodes)

	return err
}

func (r *Safety) policy(s *Scope, machine *clusterv1.Machine) (storage.Policy, error) {
	governing, err := storage.Select(s.Cluster, r.storages, machine.Labels)

	return storage.PolicyOf(governing), err
}

// DisruptionOf describes some work on a Machine for the safety check. disrupted names the Nodes that are already disrupted.
func (r *Safety) DisruptionOf(s *Scope, machine *clusterv1.Machine, work *nodeops.Work, disrupted []string) safety.Disruption {
	node := s.NodeName(machine)
	policy, err := r.policy(s, machine)

	d := safety.Disruption{
		Machine: machine.Name, ControlPlane: util.IsControlPlaneMachine(machine), Work: work, Unused: r.Unused, APIServers: r.APIServers,
		SoleHost: r.SoleHost && r.ManagerNode == node, Etcd: r.Etcd, Longhorn: r.longhorn, OtherStorage: r.otherStorage,
		EndpointDown: s.Memory.Verdict().EndpointDown != "",
		Request: storage.Request{
			Node: node, Disrupted: disrupted, Policy: policy, AllowDowntime: ptr.Deref(s.TCP.Spec.NodeOperations.AllowDowntime, false),
		}.WithAnnotations(machine.Annotations),
	}

	if err != nil {
		d.Longhorn = longhorn.Unreadable(err)
	}

	return d
}

// ReadControlPlane reads etcd, and queries the API server of each control-plane node.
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

func queryAPIServer(ctx context.Context, s *Scope, node talos.Node) health.APIServer {
	pod, _ := node.StaticPod(health.CheckAPIServer)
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
