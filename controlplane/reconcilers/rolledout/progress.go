// SPDX-License-Identifier: Apache-2.0

package rolledout

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/targeting"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// progress is how far one Cluster is with the current settings.
type progress struct {
	cluster *clusterv1.Cluster
	reason  string

	// referenced has the names in the spec.patchRefs of its TalosConfigs.
	referenced map[string]bool
}

// observe returns the Clusters that have a TalosControlPlane, by name.
func (r *Reconciler) observe(ctx context.Context, namespace string) (map[string]progress, error) {
	revision, _, err := r.Inputs.Revision(ctx, namespace)
	if err != nil {
		return nil, err
	}

	clusters, configs := &clusterv1.ClusterList{}, &bootstrapv1.TalosConfigList{}
	if err := r.list(ctx, namespace, clusters, configs); err != nil {
		return nil, err
	}

	found := map[string]progress{}

	for i := range clusters.Items {
		cluster := &clusters.Items[i]

		tcp, err := objects.Find[controlplanev1.TalosControlPlane](ctx, r.Client, namespace, cluster.Spec.ControlPlaneRef.Name)
		if err != nil {
			return nil, err
		}

		if tcp == nil || cluster.Spec.ControlPlaneRef.APIGroup != controlplanev1.GroupVersion.Group {
			continue
		}

		plan, err := disruption.ReadSummary(ctx, r.Client, cluster)
		if err != nil {
			return nil, err
		}

		found[cluster.Name] = progress{cluster, reasonOf(cluster, tcp, plan, revision), map[string]bool{}}
	}

	for i := range configs.Items {
		for _, ref := range configs.Items[i].Spec.PatchRefs {
			if p, ok := found[configs.Items[i].Labels[clusterv1.ClusterNameLabel]]; ok {
				p.referenced[ref.Name] = true
			}
		}
	}

	return found, nil
}

// reasonOf returns RolloutPendingReason only for a state that ends without another change, because Argo CD's next sync wave waits for it.
func reasonOf(cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, plan schedule.Summary, revision string) string {
	reason := controlplanev1.RolloutInProgressReason
	if plan.Settings == revision {
		reason = controlplane.RolledOut(plan.Reason, "").Reason
	}

	if reason != controlplanev1.RolledOutReason && conditions.IsTrue(tcp, controlplanev1.RolledOutCondition) && !annotations.IsPaused(cluster, tcp) {
		return controlplanev1.RolloutPendingReason
	}

	return reason
}

// conditionOf is true without a Cluster, so that a GitOps tool can go on to create it. Its message has no details, which change with each step.
func conditionOf(s setting, clusters map[string]progress) metav1.Condition {
	_, isPatch := s.object.(*bootstrapv1.TalosConfigPatch)
	names := map[string][]string{}

	for name, p := range clusters {
		if targeting.Matches(s.target, s.object.GetNamespace(), p.cluster) || isPatch && p.referenced[s.object.GetName()] {
			names[p.reason] = append(names[p.reason], name)
		}
	}

	for _, reason := range []string{controlplanev1.RolloutStoppedReason, controlplanev1.RolloutPendingReason, controlplanev1.RolloutInProgressReason} {
		if len(names[reason]) > 0 {
			return metav1.Condition{
				Type: controlplanev1.RolledOutCondition, Status: metav1.ConditionFalse, Reason: reason,
				Message: "The rollout in Cluster " + prose.Names(names[reason]) + " has not finished; see " + prose.Command("plan"),
			}
		}
	}

	return controlplane.RolledOut(controlplanev1.PlanUpToDateReason, "")
}
