// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"cmp"
	"context"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// ClusterPlan is the output of the plan command.
type ClusterPlan struct {
	Cluster   string `json:"cluster"`
	Namespace string `json:"namespace"`
	Paused    bool   `json:"paused"`

	schedule.Plan

	// ControlPlane is the TalosControlPlane's status.plan, which also covers scaling, rollouts and remediation.
	ControlPlane nodeops.Blocker `json:"controlPlane"`
}

// ReadPlan reads the plan that the control-plane manager has published for a Cluster.
func ReadPlan(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) (*ClusterPlan, error) {
	plan, err := disruption.ReadPlan(ctx, c, cluster)

	return &ClusterPlan{
		Cluster: cluster.Name, Namespace: cluster.Namespace, Paused: annotations.IsPaused(cluster, tcp), Plan: plan,
		ControlPlane: nodeops.Blocker{Reason: tcp.Status.Plan.Reason, Message: tcp.Status.Plan.Message},
	}, err
}

// Headline returns what happens next or what blocks it.
func (p *ClusterPlan) Headline() string {
	return cmp.Or(p.Message, "The nodes have not been assessed yet")
}

// Remark returns what else holds up the cluster: a pause, or the control plane's own plan. It is empty if nothing does.
func (p *ClusterPlan) Remark() string {
	switch own := p.ControlPlane; {
	case own.Reason == controlplanev1.PlanHeldElsewhereReason:
		return own.Message
	case p.Paused:
		return "The Cluster is paused. This is the last plan before the pause; unpause it to continue"
	case own.Blocks() && own.Reason != p.Reason && own.Reason != controlplanev1.PlanUpToDateReason:
		return "Control plane: " + own.Message
	default:
		return ""
	}
}
