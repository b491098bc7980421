// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"

	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// safetyReading is a reading of what a disruption could endanger.
type safetyReading struct {
	etcd          etcd.Cluster
	controlPlanes map[string]talos.Node
	apiServers    health.APIServers

	// unused is true if the cluster has never served.
	unused bool

	storages     []bootstrapv1.TalosStorage
	longhorn     *longhorn.State
	otherStorage storage.Systems

	// freshStorage makes readWorkload list Longhorn's objects instead of using the cache.
	freshStorage bool

	// managerNode is the node that the manager runs on in a self-hosted cluster. soleHost is true if it can run on no other.
	managerNode string
	soleHost    bool
	singleNode  bool
}

// readWorkload reads the storage and finds the manager's Pod. An unreachable cluster gives an unreadable storage state.
func (s *scope) readWorkload(ctx context.Context, into *safetyReading, machine *clusterv1.Machine) error {
	list := &bootstrapv1.TalosStorageList{}
	if err := s.Client.List(ctx, list, client.InNamespace(s.key.Namespace)); err != nil {
		return err
	}

	into.storages = list.Items

	live, err := s.ClusterCache.GetUncachedClient(ctx, s.key)
	if err == nil {
		err = s.findManager(ctx, into, live)
	}

	policy, _ := s.policy(into, machine) // disruptionOf reports the error

	reader := workload.Storage{Management: s.Client, Clients: s.ClusterCache, Cluster: s.key}
	into.otherStorage = checks.Enforced(s.tcp).Open(reader.Source(ctx), s.Clock.Now())

	switch {
	case err != nil:
		into.longhorn = longhorn.Unreadable(err)
	case s.tcp.Spec.NodeOperations.StorageSafety == controlplanev1.StorageSafetyOff:
	case into.freshStorage:
		into.longhorn = reader.Fresh(ctx, policy.Namespace)
	default:
		into.longhorn = reader.Cached(ctx, policy.Namespace)
	}

	return nil
}

// decide returns the next decision. If the cached storage state would let the operation advance, it observes again with a fresh one.
func (o *operation) decide(ctx context.Context) (steps.Decision, error) {
	decision := steps.Next(o.Operation)
	if !o.NeedsFreshStorage(decision, o.pending.Evicts()) {
		return decision, nil
	}

	o.safety.freshStorage = true
	err := o.observe(ctx)

	return steps.Next(o.Operation), err
}

func (s *scope) findManager(ctx context.Context, into *safetyReading, live client.Reader) error {
	// A list of all Nodes is large, and each running operation would hold one.
	nodes, err := s.workloadNodes(ctx, client.Limit(2))
	if err != nil {
		return err
	}

	into.singleNode = len(nodes) == 1

	pod, err := workload.FindPod(ctx, live, s.Pod)
	if pod == nil {
		return err
	}

	nodes, err = s.workloadNodes(ctx)
	into.managerNode = pod.Spec.NodeName
	into.soleHost = !workload.CanMove(pod, nodes)

	return err
}

func (s *scope) policy(from *safetyReading, machine *clusterv1.Machine) (storage.Policy, error) {
	governing, err := storage.Select(s.cluster, from.storages, machine.Labels)

	return storage.PolicyOf(governing), err
}

func (s *scope) disruptionOf(from *safetyReading, machine *clusterv1.Machine, work *nodeops.Work, disrupted []string) safety.Disruption {
	node := s.nodeName(machine)
	policy, err := s.policy(from, machine)

	d := safety.Disruption{
		Machine: machine.Name, ControlPlane: util.IsControlPlaneMachine(machine), Work: work, Unused: from.unused, APIServers: from.apiServers,
		SoleHost: from.soleHost && from.managerNode == node, Etcd: from.etcd, Longhorn: from.longhorn, OtherStorage: from.otherStorage,
		EndpointDown: s.shared.verdict().EndpointDown != "",
		Request: storage.Request{
			Node: node, Disrupted: disrupted, Policy: policy, AllowDowntime: ptr.Deref(s.tcp.Spec.NodeOperations.AllowDowntime, false),
		}.WithAnnotations(machine.Annotations),
	}

	if err != nil {
		d.Longhorn = longhorn.Unreadable(err)
	}

	return d
}
