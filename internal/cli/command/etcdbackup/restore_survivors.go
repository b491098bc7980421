// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"context"
	"fmt"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// findSurvivors sets r.recreated, and collects in r.survivors the unclaimed TalosHosts that still respond as workers or
// have SurvivorAnnotation. Unless the Cluster was recreated, a host without that annotation was removed on purpose.
func (r *restoration) findSurvivors(ctx context.Context) error {
	machines, err := analysis.ListMachines(ctx, r.etcd.Client, r.etcd.Cluster)
	r.recreated = r.progress() == "" && !slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return m.Status.NodeRef.IsDefined() })

	if err != nil || !r.onHosts() {
		return err
	}

	list := &infrastructurev1.TalosHostList{}
	if err := r.etcd.Client.List(ctx, list, client.InNamespace(r.etcd.Cluster.Namespace)); err != nil {
		return fmt.Errorf("list TalosHosts: %w", err)
	}

	var free []talos.Machine

	marked := map[string]bool{}

	for _, host := range list.Items {
		marked[host.Name] = host.Annotations[infrastructurev1.SurvivorAnnotation] == r.etcd.Cluster.Name

		if hosts.MayHaveSurvived(&host) && (r.recreated || marked[host.Name]) {
			free = append(free, talos.Machine{Name: host.Name, Addresses: []clusterv1.MachineAddress{{Type: clusterv1.MachineInternalIP, Address: host.Spec.Address}}})
		}
	}

	names, err := r.nodeNames(ctx, free)

	for i, name := range names {
		if free[i].NodeName = name; name != "" || marked[free[i].Name] {
			r.survivors = append(r.survivors, free[i])
		}
	}

	return err
}

func (r *restoration) onHosts() bool {
	return r.etcd.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef.Kind == infrastructurev1.TalosHostMachineTemplateKind
}

// nodeNames returns the Node name that each node reports, or "" unless it responds with the cluster's CA, in its role.
func (r *restoration) nodeNames(ctx context.Context, known []talos.Machine) ([]string, error) {
	nodes, err := analysis.Connect(ctx, r.etcd.Client, r.pool, r.etcd.Cluster, known)
	if err != nil {
		return nil, err
	}

	var probes sync.WaitGroup

	names := make([]string, len(known))
	for i := range known {
		probes.Go(func() { names[i] = nodes.InspectHost(ctx, known[i].Name).NodeName })
	}

	probes.Wait()

	return names, nil
}

// markSurvivors annotates the surviving workers' TalosHosts, before new worker Machines could claim spare hosts.
func (r *restoration) markSurvivors(ctx context.Context) error {
	for _, survivor := range r.survivors {
		host := &infrastructurev1.TalosHost{ObjectMeta: metav1.ObjectMeta{Namespace: r.etcd.Cluster.Namespace, Name: survivor.Name}}
		if err := r.annotate(ctx, host, infrastructurev1.SurvivorAnnotation, r.etcd.Cluster.Name); err != nil {
			return fmt.Errorf("annotate TalosHost %s: %w", host.Name, err)
		}

		r.etcd.report("TalosHost %s still runs a worker of the cluster. The next worker Machine that selects it adopts it, without a reset", host.Name)
	}

	return nil
}
