// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/adapter/workload/restconfig"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// userAgent names the command in the workload cluster's audit log.
	userAgent = "ichor-etcd-restore"

	// nodesTimeout limits the attempts to reach the Kubernetes API, to which this computer may have no route.
	nodesTimeout = time.Minute

	// publishTimeout lets a controller manager start, and wait for the lease in the snapshot to expire.
	publishTimeout = 2 * time.Minute
)

// updateNodes deletes the old control-plane Nodes, waits for the current CA and restarts the workers' kubelets. Etcd is
// already restored, so failures are only printed. The exception is an old Node on a TalosHost: it has the provider ID
// of a new Machine, so the restore is unfinished until it is deleted.
func (r *restoration) updateNodes(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, nodesTimeout)
	defer cancel()

	if err := r.poll(limited, r.deleteOldNodes); err != nil {
		if r.onHosts() {
			return fmt.Errorf("etcd is restored, but the Nodes of the old control plane remain; check that you can reach %s, and run the command again: %w",
				apiendpoint.InUse(r.etcd.Cluster), err)
		}

		r.etcd.report("Failed to delete the Nodes of the old control-plane Machines; delete them with kubectl")
	}

	if err := r.revokeLeftovers(ctx); err != nil {
		r.etcd.report("The snapshot may have brought a replaced bootstrap token back; delete the old one in kube-system: %v", err)
	}

	if err := r.awaitCurrentCA(ctx); err != nil {
		r.etcd.report("Pods may start with a Kubernetes CA that has been replaced; restart those that use the Kubernetes API: %v", err)
	}

	if err := r.restartKubelets(ctx); err != nil {
		r.etcd.report("Failed to restart kubelets: %v", err)
	}

	return nil
}

// deleteOldNodes deletes the control-plane Nodes that no Machine runs. It is done after a pass that finds none, because
// Cluster API may still link one while it is deleted.
func (r *restoration) deleteOldNodes(ctx context.Context) (done bool, _ error) {
	config, err := restconfig.Read(ctx, r.etcd.Client, client.ObjectKeyFromObject(r.etcd.Cluster))
	if err != nil {
		return false, err
	}

	config.UserAgent = userAgent

	core, err := corev1client.NewForConfig(config)
	if err != nil {
		return false, err
	}

	// The Nodes are listed before the Machines, so that the Machine of each new Node is known.
	list, listErr := core.Nodes().List(ctx, metav1.ListOptions{LabelSelector: constants.LabelNodeRoleControlPlane})
	current, linkErr := r.linkControlPlane(ctx)
	workers, err := r.workerNodes(ctx)

	if err := errors.Join(listErr, linkErr, err); err != nil {
		return false, err
	}

	done = true

	for _, node := range list.Items {
		if slices.Contains(current, node.Name) || slices.Contains(workers, node.Name) {
			continue
		}

		if err := core.Nodes().Delete(ctx, node.Name, *metav1.NewPreconditionDeleteOptions(string(node.UID))); client.IgnoreNotFound(err) != nil {
			return false, fmt.Errorf("delete Node %s: %w", node.Name, err)
		}

		r.etcd.report("Deleted Node %s of the old control plane", node.Name)

		done = false
	}

	return done, nil
}

// linkControlPlane returns the control-plane Machines' Node names, and corrects status.nodeRef, as Cluster API never
// does. A reinstalled host keeps its provider ID but may be renamed, so its Machine can point to an outdated Node.
func (r *restoration) linkControlPlane(ctx context.Context) ([]string, error) {
	machines, err := r.etcd.controlPlaneMachines(ctx)
	if err != nil {
		return nil, err
	}

	located := analysis.Locate(ctx, r.etcd.Client, machines)
	for i, m := range located {
		located[i] = talos.Machine{Name: m.Name, Addresses: m.KnownAddresses(), ControlPlane: true}
	}

	names, err := r.nodeNames(ctx, located)

	for i, name := range names {
		// The control plane scales up only once its first Machine has a Node. Later ones may still be installing.
		switch m := &machines[i]; {
		case name == "" && (m.Status.NodeRef.IsDefined() || len(machines) == 1):
			return nil, fmt.Errorf("the node of Machine %s has not reported its name", m.Name)
		case m.Status.NodeRef.IsDefined() && m.Status.NodeRef.Name != name:
			before := m.DeepCopy()
			m.Status.NodeRef.Name = name
			m.Status.NodeInfo = nil

			if err := r.etcd.Client.Status().Patch(ctx, m, client.MergeFrom(before)); err != nil {
				return nil, fmt.Errorf("set status.nodeRef of Machine %s to %s: %w", m.Name, name, err)
			}
		}
	}

	return names, err
}

// awaitCurrentCA waits until the controller manager has replaced the CA of a snapshot from before a rotation. The
// rotation has restarted kube-proxy, the CNI and CoreDNS, so the kubelets are about to start the snapshot's pods in
// their place, which read the CA only once. Source: Kubernetes, pkg/controller/certificates/rootcacertpublisher.
func (r *restoration) awaitCurrentCA(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()

	_, rotation, err := analysis.ReadBundle(ctx, r.etcd.Client, r.etcd.Cluster)
	if err != nil || len(rotation.FormerKubernetesCAs) == 0 {
		return err
	}

	server, err := workload.NewAPIServer(ctx, r.etcd.Client, client.ObjectKeyFromObject(r.etcd.Cluster), "")
	if err != nil {
		return err
	}

	r.etcd.report("Waiting for the controller manager to publish the current Kubernetes CA")

	return r.poll(ctx, func(ctx context.Context) (bool, error) {
		pods := server.SystemPods(ctx)

		return pods.Unreadable == "" && !rotation.HasReplaced(pods.Published), nil
	})
}

// restartKubelets makes the workers read the restored state. A running kubelet waits for revisions that are newer than
// its cache, and never registers its Node again.
func (r *restoration) restartKubelets(ctx context.Context) error {
	machines, err := analysis.ListMachines(ctx, r.etcd.Client, r.etcd.Cluster)
	if err != nil {
		return err
	}

	machines = slices.DeleteFunc(machines, func(m clusterv1.Machine) bool {
		return slices.ContainsFunc(r.survivors, func(s talos.Machine) bool { return s.Name == m.Labels[infrastructurev1.HostLabel] })
	})
	located := append(analysis.Locate(ctx, r.etcd.Client, machines), r.survivors...)

	nodes, err := analysis.Connect(ctx, r.etcd.Client, r.pool, r.etcd.Cluster, located)
	if err != nil {
		return err
	}

	var calls sync.WaitGroup

	errs := make([]error, len(located))

	for i, m := range located {
		if !m.ControlPlane && len(m.KnownAddresses()) > 0 {
			calls.Go(func() {
				if err := nodes.RestartKubelet(ctx, m.Name); err != nil {
					errs[i] = fmt.Errorf("%w; run %s", err, prose.Talosctl(m.KnownAddresses()[0].Address, "service", "kubelet", "restart"))
				}
			})
		}
	}

	calls.Wait()

	return errors.Join(errs...)
}
