// SPDX-License-Identifier: Apache-2.0

package rotator

import (
	"context"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// observeCommon returns what is known without a request to the API server or a node.
func (s *Rotator) observeCommon(ctx context.Context) (rotation.Rotation, error) {
	config, err := talos.ClusterConfig(ctx, s.Client, s.Cluster)

	return rotation.Rotation{
		State: s.Rotation, Move: apiendpoint.Of(s.Cluster), Wanted: s.Cluster.Spec.ControlPlaneEndpoint,
		OnDelete:       s.TCP.Spec.Rollout.Strategy.Type == controlplanev1.OnDeleteRollout,
		KeyDocuments:   config != nil && config.Spec.KeyDocumentsSecretRef != nil,
		Infrastructure: s.Cluster.Spec.InfrastructureRef.Kind,
		Retained:       retainedHosts(s.BundleSecret, s.Machines),
	}, err
}

// observe fills in the fields of one candidate that rotation.Decide needs.
func (s *Rotator) observe(ctx context.Context, cluster *schedule.Input, r *rotation.Rotation) (err error) {
	r.Trust = func() map[string]rotation.Trust { return s.Talos.Trust(ctx, r.Subjects[0]) }

	if r.Uncovered, err = s.Uncovered(ctx, s.Machines); err != nil {
		return err
	}

	switch {
	case r.Has(secrets.KubernetesCA):
		err = s.observeKubernetesRotation(ctx, cluster, r)
	case r.Has(secrets.TalosCA):
		r.TalosconfigDue, err = s.Keeper.TalosconfigIsDue(ctx, s.Cluster, s.Bundle, s.Rotation)
	case r.Has(secrets.Endpoint):
		err = s.observeMove(ctx, r)
	}

	// The obstacles below only keep a rotation from starting.
	if running := r.State.Running() || (r.Has(secrets.Endpoint) && r.Move.Running()); err != nil || running || r.BundleObstacle != "" {
		return err
	}

	nodes, err := s.WorkloadNodes(ctx)
	if err != nil && !cluster.Disconnected { // Decide already waits for a disconnected cluster
		return err
	}

	r.Unmanaged = unmanagedNodes(nodes, s.Machines)

	if r.Has(secrets.Endpoint) { // it leaves the bundle alone
		return nil
	}

	r.BundleObstacle, err = s.Keeper.BundleObstacle(ctx, s.Cluster)

	return err
}

// observeKubernetesRotation adds what only a rotation of the Kubernetes CA needs. Until the API servers switch to the
// new CA, that includes two obstacles: a manager that runs in the cluster, and a kubeconfig that Ichor cannot renew.
func (s *Rotator) observeKubernetesRotation(ctx context.Context, cluster *schedule.Input, r *rotation.Rotation) (err error) {
	r.Pods = func() rotation.Pods {
		server, err := workload.NewAPIServer(ctx, s.Client, s.Key, "")
		if err != nil {
			return rotation.Pods{Unreadable: err.Error()}
		}

		// No watch reports changes of the workloads, so they are polled.
		s.WakeScheduler(restartPollInterval)

		pods := server.SystemPods(ctx)
		pods.FailingSince = s.Memory.RestartsFailing

		return pods
	}

	r.KubeconfigDue, err = s.Keeper.KubeconfigIsDue(ctx, s.Cluster, s.Rotation)
	if err != nil || !r.BeforeSwitch() {
		return err
	}

	managerNode, readErr := s.ReadManagerNode(ctx)
	r.SelfHosted = managerNode != ""
	cluster.Disconnected = cluster.Disconnected || readErr != nil
	r.BundleObstacle, err = s.Keeper.KubeconfigObstacle(ctx, s.Cluster, true)

	return err
}

// unmanagedNodes names the Talos Nodes that have no Machine.
func unmanagedNodes(nodes []corev1.Node, machines []clusterv1.Machine) []string {
	names := sets.New[string]()

	for i := range nodes {
		if strings.HasPrefix(nodes[i].Status.NodeInfo.OSImage, "Talos") {
			names.Insert(nodes[i].Name)
		}
	}

	for i := range machines {
		names.Delete(machines[i].Status.NodeRef.Name)
	}

	return sets.List(names)
}

// retainedHosts names the TalosHosts without a Machine that own the bundle Secret, as each retained one does.
func retainedHosts(bundle *corev1.Secret, machines []clusterv1.Machine) []string {
	names := sets.New[string]()

	for _, owner := range bundle.OwnerReferences {
		if owner.Kind == "TalosHost" {
			names.Insert(owner.Name)
		}
	}

	for i := range machines {
		names.Delete(machines[i].Labels[infrastructurev1.HostLabel])
	}

	return sets.List(names)
}
