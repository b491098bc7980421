// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/disruption"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

// snapshot is what the management cluster reports at one time.
type snapshot struct {
	// cluster is nil if it does not exist.
	cluster      *clusterv1.Cluster
	controlPlane controlplanev1.TalosControlPlane

	deployments []clusterv1.MachineDeployment
	machines    []clusterv1.Machine
	hosts       []infrastructurev1.TalosHost

	plan  nodeops.Plan
	lease map[string]disruption.Entry
}

func (r *run) observe(ctx context.Context) (snapshot, error) {
	var (
		s           snapshot
		deployments clusterv1.MachineDeploymentList
		machines    clusterv1.MachineList
		hosts       infrastructurev1.TalosHostList
	)

	cluster := &clusterv1.Cluster{}
	if err := r.client.Get(ctx, client.ObjectKeyFromObject(r.Folder.Cluster), cluster); err != nil {
		return s, client.IgnoreNotFound(err)
	}

	namespace := client.InNamespace(cluster.Namespace)
	err := errors.Join(
		client.IgnoreNotFound(r.client.Get(ctx, client.ObjectKeyFromObject(r.Folder.controlPlane), &s.controlPlane)),
		r.client.List(ctx, &deployments, namespace), r.client.List(ctx, &machines, namespace), r.client.List(ctx, &hosts, namespace))

	plan, planErr := disruption.ReadPlan(ctx, r.client, cluster)
	lease, leaseErr := disruption.Read(ctx, r.client, cluster)

	if err := cmp.Or(err, planErr, leaseErr); err != nil {
		return s, fmt.Errorf("read Cluster %s: %w", cluster.Name, err)
	}

	s.cluster, s.deployments, s.machines, s.hosts, s.plan, s.lease = cluster, deployments.Items, machines.Items, hosts.Items, plan, lease.Entries

	return s, nil
}

func (s snapshot) host(name string) *infrastructurev1.TalosHost {
	if i := slices.IndexFunc(s.hosts, func(host infrastructurev1.TalosHost) bool { return host.Name == name }); i >= 0 {
		return &s.hosts[i]
	}

	return nil
}

func (s snapshot) machineOn(host string) *clusterv1.Machine {
	if i := slices.IndexFunc(s.machines, func(m clusterv1.Machine) bool { return m.Labels[infrastructurev1.HostLabel] == host }); i >= 0 {
		return &s.machines[i]
	}

	return nil
}

// displayName returns the name that the user knows from the folder.
func displayName(m *clusterv1.Machine) string {
	return cmp.Or(m.Labels[infrastructurev1.HostLabel], m.Name)
}
