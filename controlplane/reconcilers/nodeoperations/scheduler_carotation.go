// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/carotation"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// restartPollInterval is how often the system's workloads are read while they restart.
const restartPollInterval = 5 * time.Second

// rotateAndReport advances a CA rotation if it is due, and publishes the plan.
func (s *scope) rotateAndReport(ctx context.Context, v *clusterView, plan schedule.Plan) error {
	decision, err := s.rotateCA(ctx, v)

	switch {
	case apierrors.IsConflict(err):
		return err
	case err != nil:
		decision.Blocker = nodeops.Blocked(controlplanev1.CARotationBlockedReason, "Failed to rotate the CA; retrying: %v", err)
	}

	return errors.Join(err, s.report(ctx, v, carotation.AddToPlan(plan, &v.Input, decision)))
}

func (s *scope) rotateCA(ctx context.Context, v *clusterView) (carotation.Decision, error) {
	rotation := carotation.Next(s.caRotation, s.tcp.Annotations)
	if rotation == nil {
		return carotation.Decision{}, nil
	}

	if err := s.observeRotation(ctx, v, rotation); err != nil {
		return carotation.Decision{}, err
	}

	decision := carotation.Decide(&v.Input, rotation)
	if !decision.Advance {
		return retrying(decision, s.restartWorkloads(ctx, decision.Restart)), nil
	}

	step, err := s.nextCAStep(ctx, rotation)
	if err != nil {
		return retrying(decision, err), nil
	}

	stored, err := s.Secrets.AdvanceCARotation(ctx, s.bundleSecret, step)
	if err != nil {
		return decision, err
	}

	clear(s.shared.restartsFailing)
	ctrl.LoggerFrom(ctx).Info("Advanced the CA rotation", "ca", stored.CA.String(), "phase", stored.Phase, "finished", !stored.Running())

	if stored.CA == secrets.KubernetesCA {
		s.Recorder.Eventf(s.tcp, nil, corev1.EventTypeNormal, "KubernetesCARotation", "RotateCA", "%s", carotation.Describe(stored))
	} else {
		s.Recorder.Eventf(s.tcp, nil, corev1.EventTypeNormal, "TalosCARotation", "RotateCA", "%s", carotation.Describe(stored))
	}

	// The scheduler does not watch the bundle Secret.
	s.scheduler.add(s.key, shortestInterval)

	return decision, nil
}

// retrying reports a failed request without blocking the rotation, because an API server may only be restarting.
func retrying(decision carotation.Decision, err error) carotation.Decision {
	if err != nil {
		decision.Message += "; retrying: " + err.Error()
	}

	return decision
}

func (s *scope) observeRotation(ctx context.Context, v *clusterView, rotation *carotation.Rotation) (err error) {
	rotation.Trust = func() map[string]carotation.Trust { return s.nodes.Trust(ctx, rotation.CA) }
	rotation.OnDelete = s.tcp.Spec.Rollout.Strategy.Type == controlplanev1.OnDeleteRollout

	rotation.Uncovered, err = s.uncovered(ctx, v)
	if err != nil {
		return err
	}

	if rotation.CA == secrets.KubernetesCA {
		err = s.observeKubernetesRotation(ctx, v, rotation)
	} else {
		rotation.TalosconfigDue, err = s.Secrets.TalosconfigIsDue(ctx, s.cluster, s.bundle, s.caRotation)
	}

	if err != nil || rotation.State.Running() || rotation.BundleObstacle != "" {
		return err
	}

	nodes, err := s.workloadNodes(ctx)
	if err != nil && !v.Disconnected {
		return err
	}

	rotation.Unmanaged = unmanagedNodes(nodes, v.all)
	rotation.BundleObstacle, err = s.Secrets.BundleObstacle(ctx, s.cluster)

	return err
}

func (s *scope) observeKubernetesRotation(ctx context.Context, v *clusterView, rotation *carotation.Rotation) (err error) {
	rotation.Pods = func() carotation.Pods {
		server, err := workload.NewAPIServer(ctx, s.Client, s.key, "")
		if err != nil {
			return carotation.Pods{Unreadable: err.Error()}
		}

		// Nothing watches the workloads.
		s.scheduler.add(s.key, restartPollInterval)

		pods := server.SystemPods(ctx)
		pods.FailingSince = s.shared.restartsFailing

		return pods
	}

	rotation.KubeconfigDue, err = s.Secrets.KubeconfigIsDue(ctx, s.cluster, s.caRotation)
	if err != nil || !rotation.BeforeSwitch() {
		return err
	}

	managerNode, unknown := s.readManagerNode(ctx)
	rotation.SelfHosted, v.Disconnected = managerNode != "", v.Disconnected || unknown != nil
	rotation.BundleObstacle, err = s.Secrets.KubeconfigObstacle(ctx, s.cluster)

	return err
}

// nextCAStep reads what the bundle Secret needs for its next step.
func (s *scope) nextCAStep(ctx context.Context, rotation *carotation.Rotation) (step secrets.CAStep, err error) {
	step = secrets.CAStep{CA: rotation.CA, Request: rotation.Request}

	switch state := rotation.State; {
	case rotation.CA != secrets.KubernetesCA:
	case !state.Running():
		step.StateKey, err = s.Secrets.StateKey(ctx, s.cluster)
	case state.Phase == secrets.CAIssue && !state.AwaitsSwitch():
		var pods []string

		pods, err = workload.StalePods(ctx, s.Client, s.key, state.Switched)
		step.StalePods = prose.Names(pods)
	}

	return step, err
}

func (s *scope) restartWorkloads(ctx context.Context, workloads []nodeops.Workload) error {
	if len(workloads) == 0 {
		return nil
	}

	server, err := workload.NewAPIServer(ctx, s.Client, s.key, "")
	if err != nil {
		return err
	}

	// Another computer, whose clock is ahead, may have recorded the switch.
	now := slices.MaxFunc([]time.Time{s.Clock.Now(), s.caRotation.Switched}, time.Time.Compare)

	for _, w := range workloads {
		ctrl.LoggerFrom(ctx).Info("Restarting a workload for the new Kubernetes CA", "workload", w.String())

		if failure := server.Restart(ctx, w, now); failure != nil {
			err = cmp.Or(err, failure)
			s.shared.restartsFailing[w] = cmp.Or(s.shared.restartsFailing[w], now)
		}
	}

	return err
}

// connectToEndpoint avoids the ClusterCache while the Kubernetes CA is rotated. That keeps the kubeconfig with which it has connected
// until its probes have failed for 50 seconds, which would count against a node that is being checked.
func (s *scope) connectToEndpoint(ctx context.Context) (client.Client, error) {
	if s.caRotation.Rotates(secrets.KubernetesCA) {
		return workload.ConnectDirectly(ctx, s.Client, s.key)
	}

	return workload.Connect(ctx, s.Client, s.ClusterCache, s.key)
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
