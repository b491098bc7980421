// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"reflect"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// publishInterval limits how often the plan is written while only its details change. A large plan gets publishPerNode for each row.
	publishInterval = time.Second
	publishPerNode  = 10 * time.Millisecond

	// maxEventNote is the API server's limit.
	maxEventNote = 1024
)

// uncovered names the MachinePools and Machines that node operations do not cover.
func (s *scope) uncovered(ctx context.Context, v *clusterView) ([]string, error) {
	pools := &clusterv1.MachinePoolList{}
	if err := s.Client.List(ctx, pools, client.InNamespace(s.key.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: s.key.Name}); err != nil {
		return nil, err
	}

	var uncovered []string

	for i := range pools.Items {
		uncovered = append(uncovered, "MachinePool "+pools.Items[i].Name)
	}

	for i := range v.all {
		if m := &v.all[i]; !covered(m) && m.Labels[clusterv1.MachinePoolNameLabel] == "" {
			uncovered = append(uncovered, "Machine "+m.Name)
		}
	}

	return uncovered, nil
}

// report adds what concerns the whole cluster to the plan, and publishes it.
func (s *scope) report(ctx context.Context, v *clusterView, plan schedule.Plan) error {
	uncovered, err := s.uncovered(ctx, v)
	if err != nil {
		return err
	}

	plan = plan.WithPath(&s.path, v.Machines)
	plan.Warnings = append(plan.Warnings, s.unprotectedData(ctx)...)
	plan.Settings = s.settingsRevision

	if v.heldDeletion.Blocks() {
		plan.Reason, plan.Message = v.heldDeletion.Reason, v.heldDeletion.Message
	}

	if plan.Reason != controlplanev1.NodeOperationsDisabledReason && !s.tcp.NodeOperationsEnabled() {
		plan.Message += "; " + nodeops.ActivationHint(s.tcp)
	}

	if len(uncovered) > 0 {
		plan.Message += ". Node operations do not cover " + prose.Names(uncovered)
	}

	return s.publish(ctx, plan)
}

// untilPublishing returns how long a plan with that many rows must wait if only its details have changed.
func (s *scope) untilPublishing(rows int) time.Duration {
	return max(publishInterval, time.Duration(rows)*publishPerNode) - s.Clock.Since(s.shared.published)
}

func (s *scope) publish(ctx context.Context, plan schedule.Plan) error {
	plan.Leader = s.LeaderLease

	summary, err := disruption.ReadSummary(ctx, s.Client, s.cluster)
	if err != nil {
		return err
	}

	if wait := s.untilPublishing(len(plan.Nodes)); wait > 0 && summary.Reason == plan.Reason {
		s.scheduler.add(s.key, wait)

		return nil
	}

	recordPlan(s.key, plan)

	if reflect.DeepEqual(summary, plan.Summary) && s.isPublished(ctx, plan) {
		return nil
	}

	if err := disruption.WritePlan(ctx, s.Client, s.cluster, plan); err != nil {
		return err
	}

	s.shared.published = s.Clock.Now()

	// The executor reports progress on the Machines.
	if row := reasons.Of(plan.Reason); !row.Routine() && summary.Message != plan.Message {
		s.Recorder.Eventf(s.tcp, nil, row.EventType(), plan.Reason, "Schedule", "%s", prose.ShortenTo(plan.Message, maxEventNote))
	}

	return nil
}

// reportProblem publishes a plan without rows. The metric still counts the nodes, because no deadline runs and an alert has to.
func (s *scope) reportProblem(ctx context.Context, v *clusterView) error {
	err := s.publish(ctx, schedule.Plan{Nodes: []schedule.Row{}, Summary: schedule.Summary{
		Reason: controlplanev1.NodesUnknownReason, Message: "Cannot assess the nodes: " + v.problem.Error(),
	}})

	nodesGauge.WithLabelValues(s.key.Namespace, s.key.Name, "", controlplanev1.NodesUnknownReason).Set(float64(len(v.all)))

	return err
}

// isPublished is false if the stored plan cannot be decoded, so that it is overwritten.
func (s *scope) isPublished(ctx context.Context, plan schedule.Plan) bool {
	stored, err := disruption.ReadPlan(ctx, s.Client, s.cluster)

	return err == nil && reflect.DeepEqual(stored, plan)
}
