// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/machineconfig"
)

// controlPlanes returns the cluster's control-plane Machines.
func (r *Reader) controlPlanes(ctx context.Context, subject Subject) ([]machineconfig.Peer, error) {
	machines, err := r.machines(ctx, subject.Cluster, client.HasLabels{clusterv1.MachineControlPlaneLabel})
	if err != nil {
		return nil, err
	}

	peers, err := r.peers(ctx, machines)

	// The Machines of a control plane converge on one spec, which their own TalosConfigs may not have yet.
	if subject.Machine.ControlPlane {
		for i := range peers {
			peers[i].TalosConfig = subject.TalosConfig
		}
	}

	return peers, err
}

// Machines returns the cluster's Machines that could share the subject's hostname: none, unless a patch sets one.
func (r *Reader) Machines(ctx context.Context, seen Observed) ([]machineconfig.Peer, error) {
	// The render reports a selection error.
	if applied, _ := seen.Applied(); !slices.ContainsFunc(applied, parsedTouchesHostname) {
		return nil, nil
	}

	machines, err := r.machines(ctx, seen.Cluster)
	if err != nil {
		return nil, err
	}

	return r.peers(ctx, machines)
}

// Joined returns the cluster's Machines that have a Node. One without a version has that of its kubelet.
func (r *Reader) Joined(ctx context.Context, seen Observed) ([]machineconfig.Peer, error) {
	machines, err := r.machines(ctx, seen.Cluster)
	if err != nil {
		return nil, err
	}

	var joined []clusterv1.Machine

	for _, machine := range machines {
		if node := machine.Status.NodeInfo; node != nil {
			machine.Spec.Version = cmp.Or(machine.Spec.Version, node.KubeletVersion)
		}

		if machine.Status.NodeRef.IsDefined() {
			joined = append(joined, machine)
		}
	}

	return r.peers(ctx, joined)
}

// peers skips the Machines that are being deleted, and sorts the others by name.
func (r *Reader) peers(ctx context.Context, machines []clusterv1.Machine) ([]machineconfig.Peer, error) {
	var peers []machineconfig.Peer

	for i := range machines {
		config, err := r.configOf(ctx, &machines[i])
		if err != nil {
			return nil, err
		}

		if machines[i].DeletionTimestamp.IsZero() {
			peers = append(peers, machineconfig.Peer{Machine: machineconfig.NewMachine(&machines[i]), TalosConfig: config})
		}
	}

	slices.SortFunc(peers, func(a, b machineconfig.Peer) int { return cmp.Compare(a.Machine.Name, b.Machine.Name) })

	return peers, nil
}

// InUse returns the inputs that a node of the cluster runs in their current generation. The Cluster is in use once it has any node.
func (r *Reader) InUse(ctx context.Context, seen Observed) (map[machineconfig.ObjectKey]bool, error) {
	machines, err := r.machines(ctx, seen.Cluster)
	if err != nil {
		return nil, err
	}

	inUse := map[machineconfig.ObjectKey]bool{}

	for i := range machines {
		if !machines[i].Status.NodeRef.IsDefined() {
			continue
		}

		running, err := r.runningInputs(ctx, &machines[i])
		if err != nil {
			return nil, err
		}

		inUse[machineconfig.ObjectKey{Kind: machineconfig.KindCluster, Name: seen.Cluster.Name}] = true

		for _, input := range running {
			key := machineconfig.ObjectKey{Kind: input.Kind, Name: input.Name}
			if input.Generation == nil || *input.Generation == seen.Generations[key] {
				inUse[key] = true
			}
		}
	}

	return inUse, nil
}

// runningInputs falls back to the inputs of the bootstrap data if the control-plane provider has recorded none.
func (r *Reader) runningInputs(ctx context.Context, machine *clusterv1.Machine) ([]bootstrapv1.RenderedInput, error) {
	var running []bootstrapv1.RenderedInput

	if json.Unmarshal([]byte(machine.Annotations[bootstrapv1.RunningInputsAnnotation]), &running) == nil {
		return running, nil
	}

	config, err := r.configOf(ctx, machine)

	return config.Status.Inputs, err
}

// machines returns Machines of the cluster. They must not be changed.
func (r *Reader) machines(ctx context.Context, cluster *clusterv1.Cluster, options ...client.ListOption) ([]clusterv1.Machine, error) {
	list := &clusterv1.MachineList{}
	options = append(options, client.InNamespace(cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}, client.UnsafeDisableDeepCopy)

	if err := r.cache.List(ctx, list, options...); err != nil {
		return nil, fmt.Errorf("list Machines: %w", err)
	}

	return list.Items, nil
}

// configOf returns an empty TalosConfig if the Machine has none. It must not be changed.
func (r *Reader) configOf(ctx context.Context, machine *clusterv1.Machine) (*bootstrapv1.TalosConfig, error) {
	config, ref := &bootstrapv1.TalosConfig{}, machine.Spec.Bootstrap.ConfigRef
	if ref.Kind != machineconfig.KindTalosConfig {
		return config, nil
	}

	return config, client.IgnoreNotFound(r.cache.Get(ctx, client.ObjectKey{Namespace: machine.Namespace, Name: ref.Name}, config, client.UnsafeDisableDeepCopy))
}
