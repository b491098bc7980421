// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/carotation"
	"github.com/maesh-dev/ichor/internal/nodeops/schedule"
)

// rotateAndReport advances a rotation of the Talos CA if it is due, and publishes the plan.
func (s *scope) rotateAndReport(ctx context.Context, v *clusterView, plan schedule.Plan) error {
	decision, err := s.rotateCA(ctx, v)

	switch {
	case apierrors.IsConflict(err):
		return err
	case err != nil:
		decision.Blocker = nodeops.Blocked(controlplanev1.CARotationBlockedReason, "Failed to rotate the Talos CA; retrying: %v", err)
	}

	return errors.Join(err, s.report(ctx, v, carotation.AddToPlan(plan, &v.Input, decision)))
}

func (s *scope) rotateCA(ctx context.Context, v *clusterView) (carotation.Decision, error) {
	rotation := &carotation.Rotation{State: s.caRotation, Request: s.tcp.Annotations[controlplanev1.RotateTalosCAAnnotation]}
	if !rotation.Pending() {
		return carotation.Decision{}, nil
	}

	if err := s.observeRotation(ctx, v, rotation); err != nil {
		return carotation.Decision{}, err
	}

	decision := carotation.Decide(&v.Input, rotation)
	if !decision.Advance {
		return decision, nil
	}

	stored, err := s.Secrets.AdvanceCARotation(ctx, s.bundleSecret, rotation.Request)
	if err != nil {
		return decision, err
	}

	ctrl.LoggerFrom(ctx).Info("Advanced the rotation of the Talos CA", "phase", stored.Phase, "finished", !stored.Running())
	s.Recorder.Eventf(s.tcp, nil, corev1.EventTypeNormal, "TalosCARotation", "RotateCA", "%s", carotation.Describe(stored))

	// The scheduler does not watch the bundle Secret.
	s.scheduler.add(s.key, shortestInterval)

	return decision, nil
}

func (s *scope) observeRotation(ctx context.Context, v *clusterView, rotation *carotation.Rotation) (err error) {
	rotation.Trust = func() map[string]carotation.Trust { return s.nodes.Trust(ctx) }
	rotation.OnDelete = s.tcp.Spec.Rollout.Strategy.Type == controlplanev1.OnDeleteRollout

	rotation.Uncovered, err = s.uncovered(ctx, v)
	if err != nil {
		return err
	}

	rotation.TalosconfigDue, err = s.Secrets.TalosconfigIsDue(ctx, s.cluster, s.bundle, s.caRotation)
	if err != nil || rotation.State.Running() {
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
