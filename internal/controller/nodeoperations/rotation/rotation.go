// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/carotation"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// restartPollInterval is how often the system's workloads are read while they restart.
	restartPollInterval = 5 * time.Second

	// nextPhaseDelay lets the cache catch up with the bundle Secret.
	nextPhaseDelay = 250 * time.Millisecond
)

// Rotator advances the CA rotation of one Cluster.
type Rotator struct {
	*scope.Scope

	keeper   *clustersecrets.Keeper
	machines []clusterv1.Machine
}

// New returns a Rotator for a Cluster with the given Machines. The keeper stores the phases in the secrets bundle.
func New(s *scope.Scope, keeper *clustersecrets.Keeper, machines []clusterv1.Machine) *Rotator {
	return &Rotator{s, keeper, machines}
}

// Advance starts a requested rotation, or moves a running one to its next phase if the cluster is ready for that.
func (s *Rotator) Advance(ctx context.Context, cluster *schedule.Input) (carotation.Decision, error) {
	rotation := carotation.Next(s.CARotation, s.TCP)
	if rotation == nil {
		return carotation.Decision{}, nil
	}

	if err := s.observeRotation(ctx, cluster, rotation); err != nil {
		return carotation.Decision{}, err
	}

	decision := carotation.Decide(cluster, rotation)
	if !decision.Advance {
		return retrying(decision, s.restartWorkloads(ctx, decision.Restart)), nil
	}

	step, err := s.nextCAStep(ctx, rotation)
	if err != nil {
		return retrying(decision, err), nil
	}

	stored, err := s.keeper.AdvanceCARotation(ctx, s.BundleSecret, step)
	if err != nil {
		return decision, err
	}

	clear(s.Memory.RestartsFailing)
	ctrl.LoggerFrom(ctx).Info("Advanced the CA rotation", "ca", stored.CA.String(), "phase", stored.Phase, "finished", !stored.Running())

	if stored.CA == secrets.KubernetesCA {
		s.Event(s.TCP, corev1.EventTypeNormal, "KubernetesCARotation", "RotateCA", carotation.Describe(stored))
	} else {
		s.Event(s.TCP, corev1.EventTypeNormal, "TalosCARotation", "RotateCA", carotation.Describe(stored))
	}

	// The scheduler does not watch the bundle Secret.
	s.WakeScheduler(nextPhaseDelay)

	return decision, nil
}

// retrying appends err, if any, to the decision's message. It does not block: an API server may only be restarting.
func retrying(decision carotation.Decision, err error) carotation.Decision {
	if err != nil {
		decision.Message += "; retrying: " + err.Error()
	}

	return decision
}

// observeRotation fills in the fields of rotation that carotation.Decide needs.
func (s *Rotator) observeRotation(ctx context.Context, cluster *schedule.Input, rotation *carotation.Rotation) (err error) {
	rotation.Trust = func() map[string]carotation.Trust { return s.Talos.Trust(ctx, rotation.CA) }
	rotation.OnDelete = s.TCP.Spec.Rollout.Strategy.Type == controlplanev1.OnDeleteRollout

	rotation.Uncovered, err = s.Uncovered(ctx, s.machines)
	if err != nil {
		return err
	}

	if rotation.CA == secrets.KubernetesCA {
		err = s.observeKubernetesRotation(ctx, cluster, rotation)
	} else {
		rotation.TalosconfigDue, err = s.keeper.TalosconfigIsDue(ctx, s.Cluster, s.Bundle, s.CARotation)
	}

	// The obstacles below only keep a rotation from starting.
	if err != nil || rotation.State.Running() || rotation.BundleObstacle != "" {
		return err
	}

	nodes, err := s.WorkloadNodes(ctx)
	if err != nil && !cluster.Disconnected { // Decide already waits for a disconnected cluster
		return err
	}

	rotation.Unmanaged = unmanagedNodes(nodes, s.machines)
	rotation.BundleObstacle, err = s.keeper.BundleObstacle(ctx, s.Cluster)

	return err
}

// observeKubernetesRotation adds what only a rotation of the Kubernetes CA needs. Until the API servers switch to the
// new CA, that includes two obstacles: a manager that runs in the cluster, and a kubeconfig that Ichor cannot renew.
func (s *Rotator) observeKubernetesRotation(ctx context.Context, cluster *schedule.Input, rotation *carotation.Rotation) (err error) {
	rotation.Pods = func() carotation.Pods {
		server, err := workload.NewAPIServer(ctx, s.Client, s.Key, "")
		if err != nil {
			return carotation.Pods{Unreadable: err.Error()}
		}

		// No watch reports changes of the workloads, so they are polled.
		s.WakeScheduler(restartPollInterval)

		pods := server.SystemPods(ctx)
		pods.FailingSince = s.Memory.RestartsFailing

		return pods
	}

	rotation.KubeconfigDue, err = s.keeper.KubeconfigIsDue(ctx, s.Cluster, s.CARotation)
	if err != nil || !rotation.BeforeSwitch() {
		return err
	}

	managerNode, readErr := s.ReadManagerNode(ctx)
	rotation.SelfHosted = managerNode != ""
	cluster.Disconnected = cluster.Disconnected || readErr != nil
	rotation.BundleObstacle, err = s.keeper.KubeconfigObstacle(ctx, s.Cluster)

	return err
}

// nextCAStep returns the next step to store in the bundle Secret. When the Kubernetes CA leaves the phase CAIssue, the
// step lists the pods that started before the switch to the new CA, for a warning.
func (s *Rotator) nextCAStep(ctx context.Context, rotation *carotation.Rotation) (step secrets.CAStep, err error) {
	step = secrets.CAStep{CA: rotation.CA, Request: rotation.Request}

	if state := rotation.State; rotation.CA == secrets.KubernetesCA && state.Phase == secrets.CAIssue && !state.AwaitsSwitch() {
		var pods []string

		pods, err = workload.StalePods(ctx, s.Client, s.Key, state.Switched)
		step.StalePods = prose.Names(pods)
	}

	return step, err
}

// restartWorkloads restarts all workloads, and returns the first error. It remembers when each first failed to restart.
func (s *Rotator) restartWorkloads(ctx context.Context, workloads []nodeops.Workload) error {
	if len(workloads) == 0 {
		return nil
	}

	server, err := workload.NewAPIServer(ctx, s.Client, s.Key, "")
	if err != nil {
		return err
	}

	// Never date a restart before the switch to the new CA, which a manager with a faster clock may have recorded.
	now := slices.MaxFunc([]time.Time{s.Clock.Now(), s.CARotation.Switched}, time.Time.Compare)

	for _, w := range workloads {
		ctrl.LoggerFrom(ctx).Info("Restarting a workload for the new Kubernetes CA", "workload", w.String())

		if failure := server.Restart(ctx, w, now); failure != nil {
			err = cmp.Or(err, failure)
			s.Memory.RestartsFailing[w] = cmp.Or(s.Memory.RestartsFailing[w], now)
		}
	}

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
