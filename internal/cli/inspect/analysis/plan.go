// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// ClusterPlan is the output of the plan command.
type ClusterPlan struct {
	Cluster   string `json:"cluster"`
	Namespace string `json:"namespace"`
	Paused    bool   `json:"paused"`

	// Stale is why the plan may be out of date. See Staleness.
	Stale string `json:"stale,omitempty"`

	schedule.Plan

	// ControlPlane is the TalosControlPlane's status.plan, which also covers scaling, rollouts and remediation.
	ControlPlane nodeops.Blocker `json:"controlPlane"`
}

// ReadPlan reads the plan that the control-plane manager has published for a Cluster.
func ReadPlan(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) (*ClusterPlan, error) {
	plan, err := disruption.PlanOf(ctx, c, cluster, tcp)

	if conditions.IsFalse(tcp, controlplanev1.EtcdSnapshotsCurrentCondition) {
		plan.Warnings = append(plan.Warnings, conditions.GetMessage(tcp, controlplanev1.EtcdSnapshotsCurrentCondition))
	}

	return &ClusterPlan{
		Cluster: cluster.Name, Namespace: cluster.Namespace, Paused: annotations.IsPaused(cluster, tcp), Plan: plan.ForCluster(cluster.Namespace, cluster.Name),
		ControlPlane: nodeops.Blocker{Reason: tcp.Status.Plan.Reason, Message: prose.ForCluster(tcp.Status.Plan.Message, cluster.Namespace, cluster.Name)},
	}, err
}

// Headline returns what happens next or what blocks it.
func (p *ClusterPlan) Headline() string {
	if p.Stale != "" {
		return p.Stale + ". The last plan was: " + p.Message
	}

	return cmp.Or(p.Message, "The nodes have not been assessed yet")
}

// Remark returns what else holds up the cluster: a pause, or the control plane's own plan. It is empty if nothing does.
func (p *ClusterPlan) Remark() string {
	tcpPlan := p.ControlPlane

	// A maintenance window can block both the nodes and a Machine's replacement, so there the messages must match too.
	repeatsNodes := tcpPlan.Reason == p.Reason && (tcpPlan.Reason != controlplanev1.OutsideWindowReason || tcpPlan.Message == p.Message)

	switch {
	case tcpPlan.Reason == controlplanev1.PlanHeldElsewhereReason:
		return tcpPlan.Message
	case p.Paused:
		return "The Cluster is paused. This is the last plan before the pause; unpause it to continue"
	case tcpPlan.Blocks() && !repeatsNodes && tcpPlan.Reason != controlplanev1.PlanUpToDateReason:
		return "The TalosControlPlane reports: " + tcpPlan.Message
	default:
		return ""
	}
}

// Watch returns a sentence about the period in which the last config change can still be reverted, or "" outside it.
func (p *ClusterPlan) Watch(now time.Time) string {
	if !now.Before(p.WatchedUntil) || p.Stale != "" || p.Paused {
		return ""
	}

	return "Watching the last config change until " + p.WatchedUntil.UTC().Format(time.TimeOnly) + " UTC, to take it back if the cluster suffers"
}

// leaseMargin allows for this computer's clock, and for the restart of an API server.
const leaseMargin = 45 * time.Second

// Staleness returns a message if the manager that published a plan no longer runs, or "". leader is NAMESPACE/NAME of
// its leader election Lease, which is all that an idle manager writes. It is empty without leader election.
func Staleness(ctx context.Context, c client.Reader, leader string, now time.Time) (string, error) {
	namespace, name, elected := strings.Cut(leader, "/")
	if !elected {
		return "", nil
	}

	lease := &coordinationv1.Lease{}
	if err := c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, lease); client.IgnoreNotFound(err) != nil {
		return "", outsideNamespace(err)
	}

	when := "lately"

	if renewed := lease.Spec.RenewTime; renewed != nil {
		duration := time.Duration(ptr.Deref(lease.Spec.LeaseDurationSeconds, 0)) * time.Second
		if held := ptr.Deref(lease.Spec.HolderIdentity, "") != ""; held && now.Sub(renewed.Time) < duration+leaseMargin {
			return "", nil
		}

		when = "since " + renewed.UTC().Format(time.RFC3339)
	}

	return "No manager has looked at this cluster " + when + ", so nothing is applied or taken back. Check the Pods in namespace " + namespace +
		"; docs/how-to/self-managed.md repairs a node without them", nil
}

// outsideNamespace replaces the denial of a read that no RoleBinding in the Cluster's namespace can allow with its remedy.
func outsideNamespace(err error) error {
	if apierrors.IsForbidden(err) {
		return errors.New("that needs a ClusterRoleBinding of the ClusterRole ichor-controlplane-installation-reader")
	}

	return err
}
