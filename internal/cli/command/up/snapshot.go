// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/delivery"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// snapshot is what the management cluster reports at one time.
type snapshot struct {
	// cluster is nil if it does not exist.
	cluster      *clusterv1.Cluster
	controlPlane controlplanev1.TalosControlPlane

	deployments []clusterv1.MachineDeployment
	machines    []clusterv1.Machine
	hosts       []infrastructurev1.TalosHost

	plan  schedule.Plan
	lease map[string]disruption.Entry

	// beganOff is true if the cluster has been off since before this run.
	beganOff bool
}

// observe reads the Cluster and its objects. If the Cluster does not exist, the snapshot is empty.
func (r *run) observe(ctx context.Context) (snapshot, error) {
	var (
		s           snapshot
		deployments clusterv1.MachineDeploymentList
		machines    clusterv1.MachineList
		nodes       controlplanev1.TalosNodeList
		hosts       infrastructurev1.TalosHostList
	)

	cluster := &clusterv1.Cluster{}
	if err := r.reader.Get(ctx, client.ObjectKeyFromObject(r.Folder.Cluster), cluster); err != nil {
		return s, client.IgnoreNotFound(err)
	}

	namespace := client.InNamespace(cluster.Namespace)
	err := errors.Join(
		client.IgnoreNotFound(r.reader.Get(ctx, client.ObjectKeyFromObject(r.Folder.controlPlane), &s.controlPlane)),
		r.reader.List(ctx, &deployments, namespace), r.reader.List(ctx, &machines, namespace), r.reader.List(ctx, &hosts, namespace),
		r.reader.List(ctx, &nodes, namespace))

	plan, planErr := disruption.PlanOf(ctx, r.reader, cluster, &s.controlPlane)
	lease, leaseErr := disruption.Read(ctx, r.reader, cluster)

	// A command may have stored a request while no manager ran.
	previewErr := delivery.Preview(machines.Items, nodes.Items)

	if err := cmp.Or(err, planErr, leaseErr, previewErr); err != nil {
		return s, fmt.Errorf("read Cluster %s: %w", cluster.Name, err)
	}

	s.cluster = cluster
	s.deployments = deployments.Items
	s.machines = machines.Items
	s.hosts = hosts.Items
	s.plan = plan
	s.lease = lease.Entries

	record := power.RecordOf(&s.controlPlane)
	s.beganOff = record.Step == power.StepOff && record.Since.Before(r.began)

	return s, nil
}

func (s snapshot) host(name string) *infrastructurev1.TalosHost {
	return consent.FindHost(s.hosts, name)
}

func (s snapshot) machineOn(host string) *clusterv1.Machine {
	return s.machineOf(manifest.Ref{Kind: kindHost, Name: host})
}

// machinesOf returns the Machines that an object stands for: those of a pool, the one on a host, or itself.
func (s snapshot) machinesOf(object manifest.Ref) []*clusterv1.Machine {
	var found []*clusterv1.Machine

	for i := range s.machines {
		m := &s.machines[i]

		if (object.Kind == kindControlPlane && util.IsControlPlaneMachine(m)) ||
			(object.Kind == kindDeployment && m.Labels[clusterv1.MachineDeploymentNameLabel] == object.Name) ||
			(object.Kind == kindHost && m.Labels[infrastructurev1.HostLabel] == object.Name) ||
			(object.Kind == machineconfig.KindMachine && m.Name == object.Name) {
			found = append(found, m)
		}
	}

	return found
}

// machineOf returns the Machine that object names, or the one on the host that it names. It returns nil for a pool.
func (s snapshot) machineOf(object manifest.Ref) *clusterv1.Machine {
	if found := s.machinesOf(object); len(found) > 0 && (object.Kind == kindHost || object.Kind == machineconfig.KindMachine) {
		return found[0]
	}

	return nil
}

func (s snapshot) row(m *clusterv1.Machine) schedule.Row {
	return lists.First(s.plan.Nodes, func(row schedule.Row) bool { return row.Machine == m.Name })
}

// adopted reports whether any host ran its node before Ichor claimed it.
func (s snapshot) adopted() bool {
	return slices.ContainsFunc(s.hosts, func(host infrastructurev1.TalosHost) bool {
		record, _ := hosts.RecordOf(&host) // The host's condition reports an invalid one.

		return record.Adopted
	})
}

func (s snapshot) deleting() bool { return s.cluster != nil && !s.cluster.DeletionTimestamp.IsZero() }

func (s snapshot) adoptionComplete() bool {
	return metav1.HasAnnotation(s.controlPlane.ObjectMeta, controlplanev1.AdoptedAnnotation)
}
