// SPDX-License-Identifier: Apache-2.0

// Package resetguard applies the storage guard right before the reset of a host. A Machine's deletion hooks do not
// suffice: it may have none, and its node may have joined or received replicas since they were removed. Every
// reconciler that resets a host imports it.
package resetguard

import (
	"cmp"
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/conditions"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/storageguard"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/expiry"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Peers reaches the Talos API of a cluster's nodes.
type Peers interface {
	// Silent returns those of the Kubernetes nodes that do not respond.
	Silent(ctx context.Context, nodes []string) []string
}

// Obstacle returns why the host of a deleted Machine must not be reset now, or "". nodeName is the name that the host
// reports for its Node, if that is known. The storage is read live, and age is how old that state is on return.
func Obstacle(ctx context.Context, cached, live client.Reader, peers Peers, cluster *clusterv1.Cluster, machine *clusterv1.Machine, nodeName string,
) (obstacle string, age time.Duration) {
	if cluster == nil || cluster.Name == "" || !cluster.DeletionTimestamp.IsZero() {
		return "", 0
	}

	r := reset{cluster: cluster, machine: machine, rollCall: func(nodes []string) []string { return peers.Silent(ctx, nodes) }}
	if err := r.read(ctx, cached, live); err != nil {
		return "failed to check its volumes: " + err.Error(), 0
	}

	if r.waived() {
		return "", 0
	}

	if metav1.HasAnnotation(r.controlPlane.ObjectMeta, controlplanev1.SecondClusterAnnotation) {
		return "the volumes cannot be checked while a second cluster serves", 0
	}

	r.identity.NodeName = cmp.Or(nodeName, r.identity.NodeName)
	state := workload.ReadStorage(ctx, cached, client.ObjectKeyFromObject(cluster))

	if reason, message := state.Unavailable(); reason != "" {
		ctrl.LoggerFrom(ctx).V(4).Info(message)
	}

	readAt := time.Now().Add(-state.Age())
	obstacle = r.obstacle(state, workload.ConnectStorage(ctx, cached, client.ObjectKeyFromObject(cluster)))

	return obstacle, expiry.Age(readAt, time.Now())
}

// ObstacleOfNode is Obstacle for a node whose Machine is gone. It may have had data, so unreadable storage blocks it.
func ObstacleOfNode(ctx context.Context, cached, live client.Reader, peers Peers, cluster *clusterv1.Cluster, nodeName string) (obstacle string, age time.Duration) {
	machine := &clusterv1.Machine{}
	machine.Namespace = cluster.Namespace
	machine.Spec.ClusterName = cluster.Name
	machine.Status.NodeRef.Name = nodeName
	machine.Status.Conditions = []metav1.Condition{{Type: controlplanev1.MachineStorageEvacuatedCondition}} // This marks the node as having had data.

	return Obstacle(ctx, cached, live, peers, cluster, machine, nodeName)
}

// reset holds the objects of the management cluster that one reset depends on.
type reset struct {
	cluster  *clusterv1.Cluster
	machine  *clusterv1.Machine
	identity nodelookup.Identity
	rollCall storage.RollCall

	// controlPlane is empty without a TalosControlPlane, and governing is nil if no TalosStorage governs the Machine.
	controlPlane *controlplanev1.TalosControlPlane
	governing    *bootstrapv1.TalosStorage

	// released identifies the other Machines that no hook holds any more.
	released []nodelookup.Identity
}

func (r *reset) read(ctx context.Context, cached, live client.Reader) (err error) {
	if r.controlPlane, err = storageguard.ControlPlaneOf(ctx, live, r.cluster); err != nil {
		return err
	}

	storages, err := storageguard.Storages(ctx, cached, r.cluster)
	if err != nil {
		return err
	}

	if r.governing, err = storage.Select(r.cluster, storages, r.machine.Labels); err != nil {
		return err
	}

	machines := &clusterv1.MachineList{}
	if err := cached.List(ctx, machines, client.InNamespace(r.cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: r.cluster.Name}); err != nil {
		return fmt.Errorf("list Machines: %w", err)
	}

	for i := range machines.Items {
		other := &machines.Items[i]
		if conditions.GetReason(other, clusterv1.MachineDeletingCondition) != clusterv1.MachineDeletingWaitingForInfrastructureDeletionReason {
			continue
		}

		identity, err := nodelookup.Read(ctx, cached, live, other)
		if err != nil {
			return err
		}

		r.released = append(r.released, identity)
	}

	r.identity, err = nodelookup.Read(ctx, cached, live, r.machine)

	return err
}

// waived reports whether no check is needed: the user gave up the node's data, or an etcd restore checks the volumes.
func (r *reset) waived() bool {
	restoring := controlplane.IsRestoreHold(r.controlPlane.Annotations[controlplanev1.EtcdRestoreAnnotation])
	discarded := util.IsControlPlaneMachine(r.machine) && (restoring || !r.controlPlane.DeletionTimestamp.IsZero())
	unprotected := r.governing == nil && r.controlPlane.Spec.NodeOperations.StorageSafety == controlplanev1.StorageSafetyOff
	skipsLonghorn := storage.PolicyOf(r.governing).Delete.Strategy == bootstrapv1.StorageStrategyNone

	return discarded || unprotected || (skipsLonghorn && len(checks.Enforced(r.controlPlane).OfDeletions().Configurable()) == 0)
}

// obstacle returns why erasing the node now would put a volume at risk, or "".
func (r *reset) obstacle(state *longhorn.State, source storage.Source) string {
	policy := storage.PolicyOf(r.governing)
	if policy.Delete.Strategy == bootstrapv1.StorageStrategyNone {
		state = longhorn.NotInstalled()
	}

	cluster := checks.Enforced(r.controlPlane).Cluster(checks.Inputs{Longhorn: state, Source: source, Now: time.Now(), RollCall: r.rollCall})
	guards := cluster.Guards(policy)

	switch {
	case len(guards) == 0:
		return ""
	case !cluster.NodesKnown:
		return r.unreadable(state)
	}

	request := storage.Request{Node: r.identity.Find(cluster.Nodes)}.WithAnnotations(r.machine.Annotations)

	for _, identity := range r.released {
		request.Disrupted = append(request.Disrupted, identity.Find(cluster.Nodes))
	}

	switch verdict := guards.Erase(request); {
	case request.Node == "" || verdict.OK():
		return ""
	case r.machine.Name == "": // No Machine could hold a consent.
		return verdict.Message()
	default:
		return prose.JoinNonEmpty(". ", verdict.Message(), storage.OfferLoss(consents.DataLoss, r.machine.Name, guards.Erase, request))
	}
}

// unreadable returns why the host must not be reset while the storage state cannot be read. It returns "" if nothing
// indicates that the cluster has data, so that the broken node of an unreachable cluster stays replaceable.
func (r *reset) unreadable(state *longhorn.State) string {
	reason, _ := state.Unavailable()
	hadHooks := conditions.Has(r.machine, controlplanev1.MachineStorageEvacuatedCondition)
	protected := hadHooks || r.governing != nil || reason == storage.ReasonUnknownVersion

	if !protected || !ptr.Deref(r.cluster.Status.Initialization.ControlPlaneInitialized, false) {
		return ""
	}

	// The cause is only logged, because a network error would change the host's record with every attempt.
	return "the state of the volumes cannot be read; restore access to the workload cluster, and to Longhorn's objects if it has any"
}
