// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Member is a Machine of a cluster. Its contents are read-only.
type Member struct {
	Machine *clusterv1.Machine

	// TalosConfig is empty if the Machine has none.
	TalosConfig *bootstrapv1.TalosConfig
}

// IndexControlPlanes adds an index to the Reader's cache, without which Observe visits every Machine of the namespace.
// Call it before the Reader is used.
func (r *Reader) IndexControlPlanes(ctx context.Context, indexer client.FieldIndexer) error {
	const index, indexed = "ichor.controlPlane", "true"

	r.controlPlanes = client.MatchingFields{index: indexed}

	return indexer.IndexField(ctx, &clusterv1.Machine{}, index, func(machine client.Object) []string {
		if _, controlPlane := machine.GetLabels()[clusterv1.MachineControlPlaneLabel]; controlPlane {
			return []string{indexed}
		}

		return nil
	})
}

// ControlPlaneVersion returns the oldest Kubernetes version of a cluster's control-plane Machines, or "" if they have
// none. A worker without a version boots it, because a kubelet must not be newer than any API server.
func (r *Reader) ControlPlaneVersion(ctx context.Context, cluster *clusterv1.Cluster) (string, error) {
	members, err := r.members(ctx, cluster, r.controlPlanes)

	var oldest version.Kubernetes

	for _, member := range members {
		own, parseErr := version.ParseKubernetes(member.Machine.Spec.Version)
		counts := parseErr == nil && util.IsControlPlaneMachine(member.Machine)

		if counts && (oldest.IsZero() || own.Compare(oldest) < 0) {
			oldest = own
		}
	}

	return oldest.String(), err
}

func (r *Reader) members(ctx context.Context, cluster *clusterv1.Cluster, options ...client.ListOption) ([]Member, error) {
	list := &clusterv1.MachineList{}
	options = append(options, client.InNamespace(cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}, client.UnsafeDisableDeepCopy)

	if err := r.cache.List(ctx, list, options...); err != nil {
		return nil, fmt.Errorf("list Machines: %w", err)
	}

	members := make([]Member, len(list.Items))

	for i := range list.Items {
		members[i] = Member{&list.Items[i], &bootstrapv1.TalosConfig{}}

		if ref := list.Items[i].Spec.Bootstrap.ConfigRef; ref.Kind == machineconfig.KindTalosConfig {
			err := r.cache.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: ref.Name}, members[i].TalosConfig, client.UnsafeDisableDeepCopy)
			if client.IgnoreNotFound(err) != nil {
				return nil, err
			}
		}
	}

	return members, nil
}

// peersOf returns the members that are not being deleted, by name. A Machine without a version gets its kubelet's.
func peersOf(members []Member) []machineconfig.Peer {
	var peers []machineconfig.Peer

	for _, member := range members {
		machine := machineconfig.NewMachine(member.Machine)
		if node := member.Machine.Status.NodeInfo; node != nil {
			machine.KubernetesVersion = cmp.Or(machine.KubernetesVersion, node.KubeletVersion)
		}

		if member.Machine.DeletionTimestamp.IsZero() {
			peers = append(peers, machineconfig.Peer{Machine: machine, TalosConfig: member.TalosConfig})
		}
	}

	slices.SortFunc(peers, func(a, b machineconfig.Peer) int { return cmp.Compare(a.Machine.Name, b.Machine.Name) })

	return peers
}
