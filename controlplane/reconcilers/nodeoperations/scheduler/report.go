// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/promotion"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/power"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/reasons"
	"github.com/maesh-dev/ichor/internal/core/stages"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// publishInterval limits how often a plan is written for new details. A large one gets publishPerNode per row.
	publishInterval = time.Second
	publishPerNode  = 10 * time.Millisecond

	// A slow API server is to spend its time on the operations rather than on reports of their steps. So the interval is
	// also publishPerWrite times the duration of the last write, up to slowPublishInterval.
	publishPerWrite     = 20
	slowPublishInterval = 15 * time.Second
)

var (
	nodesGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_nodes",
		Help: "Nodes of a Cluster, by Talos version and by their reason in the plan.",
	}, []string{"namespace", "cluster", "talos_version", "reason"})

	endpointGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ichor_control_plane_endpoint_up",
		Help: "0 while a Cluster's control-plane endpoint is down and no running operation explains that, otherwise 1.",
	}, []string{"namespace", "cluster"})
)

func init() { ctrlmetrics.Registry.MustRegister(nodesGauge, endpointGauge) }

type reporter struct {
	*scope.Scope

	remembered  *memory
	leaderLease string
	fleet       *promotion.Fleet
}

// report adds what concerns the whole cluster to the plan, and publishes it.
func (s reporter) report(ctx context.Context, v *clusterView, plan schedule.Plan) error {
	uncovered, err := s.Uncovered(ctx, v.allMachines)
	if err != nil {
		return err
	}

	plan = plan.WithRollouts(&v.Input).WithPath(&s.Path, v.Machines, v.unblocked.Waits)
	plan.Runs = v.promoter.Runs(&v.promotion.Given, plan.Health(&v.Input), plan.WatchedUntil)
	plan = plan.WithStage(v.promotion.Stage, v.promotion.Decision)
	plan.Warnings = slices.Concat(plan.Warnings, v.unblocked.Warnings, s.unprotectedData(ctx))
	plan.Settings = s.SettingsRevision

	if warning := power.RecordOf(s.TCP).Warning(s.TCP.Spec.Shutdown, v.Now); warning != "" {
		plan.Warnings = append(plan.Warnings, warning)
	}

	if blocker := cmp.Or(v.rejectedShutdown, v.heldDeletion); blocker.Blocks() {
		plan.Reason = blocker.Reason
		plan.Message = blocker.Message
	}

	if plan.Reason != controlplanev1.NodeOperationsDisabledReason && !s.TCP.NodeOperationsEnabled() {
		plan.Message += "; " + nodeops.ActivationHint(s.TCP)
	}

	if len(uncovered) > 0 {
		plan.Message += ". Node operations do not cover " + prose.Names(uncovered)
	}

	return s.publish(ctx, v, plan)
}

// untilPublishing returns how long until a plan with that many rows may be written again. Larger plans wait longer.
func (s reporter) untilPublishing(rows int) time.Duration {
	forSize := time.Duration(rows) * publishPerNode
	forLoad := min(s.remembered.writeTime*publishPerWrite, slowPublishInterval)

	return max(publishInterval, forSize, forLoad) - s.Clock.Since(s.remembered.published)
}

// publish writes what has changed in the plan. A new reason is written at once, and other changes at a limited rate.
func (s reporter) publish(ctx context.Context, v *clusterView, plan schedule.Plan) error {
	plan = plan.ForCluster(s.Key.Namespace, s.Key.Name)
	plan.Leader = s.leaderLease

	if plan.Runs == nil { // the cluster is shut down, or its nodes cannot be assessed
		plan.Runs = stages.Interrupt(s.TCP.Status.NodeOperations.Runs)
		plan.Stage.Number = s.TCP.Status.NodeOperations.Stage.Number
	}

	sameReason := s.TCP.Status.NodeOperations.Reason == plan.Reason
	if wait := s.untilPublishing(len(plan.Nodes)); wait > 0 && sameReason && !s.remembered.unpublished {
		s.WakeScheduler(wait)

		return nil
	}

	setNodesGauge(s.Key, plan)

	nodesErr := errors.Join(s.announceRollout(ctx, &plan), s.publishNodes(ctx, v, plan.Nodes))

	err := s.publishSummary(ctx, plan.Summary)
	if err == nil {
		s.fleet.NoteChecked(s.Key)
	}

	return errors.Join(nodesErr, err)
}

// publishNodes writes the TalosNodes and the Machines' conditions, or as many as one pass may.
func (s reporter) publishNodes(ctx context.Context, v *clusterView, rows []schedule.Row) error {
	s.remembered.unpublished = false

	writes, err := nodeWriter{s.Scope}.writesFor(ctx, v, rows)
	if len(writes) == 0 {
		return err
	}

	rollingOut := v.queue != nil
	limit := writesPerPass

	if rollingOut {
		limit = writesDuringRollout
	}

	unfinished, err := perform(ctx, writes, limit)
	s.remembered.published = s.Clock.Now()

	if unfinished && err == nil && !rollingOut {
		s.remembered.unpublished = true
		s.WakeScheduler(scope.BatchDelay)
	}

	return err
}

// publishSummary reads the TalosControlPlane again, because its own controller may have written it during this pass.
func (s reporter) publishSummary(ctx context.Context, summary schedule.Summary) error {
	tcp, err := objects.Find[controlplanev1.TalosControlPlane](ctx, s.Client, s.Key.Namespace, s.TCP.Name)
	if tcp == nil || equality.Semantic.DeepEqual(tcp.Status.NodeOperations, summary.Status()) {
		return err
	}

	began := s.Clock.Now()

	if err := disruption.WriteSummary(ctx, s.Client, tcp, summary); err != nil {
		return err
	}

	s.remembered.published = s.Clock.Now()
	s.remembered.writeTime = s.Clock.Since(began)

	// Routine reasons get no event here, because the executor reports progress in events of the Machines.
	if row := reasons.Of(summary.Reason); !row.Routine() && tcp.Status.NodeOperations.Message != prose.Message(summary.Message) {
		s.Event(s.TCP, row.EventType(), summary.Reason, "Schedule", summary.Message)
	}

	return nil
}

// reportProblem publishes why no node can be assessed.
func (s reporter) reportProblem(ctx context.Context, v *clusterView) error {
	unknown := nodeops.Blocked(controlplanev1.NodesUnknownReason, "Cannot assess the nodes: %v", v.problem)
	plan := schedule.Plan{Summary: schedule.Summary{Reason: unknown.Reason, Message: unknown.Message}}

	for i := range v.allMachines {
		if m := &v.allMachines[i]; nodeops.Covers(m) {
			plan.Nodes = append(plan.Nodes, schedule.Row{Machine: m.Name, Node: m.Status.NodeRef.Name, ControlPlane: util.IsControlPlaneMachine(m), Blocker: unknown})
		}
	}

	plan.Total = len(plan.Nodes)

	return s.publish(ctx, v, plan)
}

// storageWarningIntervals is the number of health intervals between two searches of all PersistentVolumes.
const storageWarningIntervals = 5

// storageWarnings is the result of the last search, for one generation of the TalosControlPlane.
type storageWarnings struct {
	messages   []string
	generation int64
	expires    time.Time
}

// unprotectedData returns warnings about volumes that a reboot could endanger, from the storage checks that only warn.
// The search is costly, so it returns the last result until that expires or the spec changes, and after an error.
func (s reporter) unprotectedData(ctx context.Context) []string {
	last := &s.remembered.storageWarnings
	now := s.Clock.Now()
	if last.generation == s.TCP.Generation && now.Before(last.expires) {
		return last.messages
	}

	if _, err := s.WorkloadClient(ctx); err != nil {
		return last.messages
	}

	last.generation = s.TCP.Generation
	last.expires = now.Add(storageWarningIntervals * s.HealthInterval)

	ctx, cancel := context.WithTimeout(ctx, scope.KubernetesTimeout)
	defer cancel()

	reader := workload.Storage{Management: s.Client, Clients: s.ClusterCache, Cluster: s.Key}

	messages, err := checks.Advisory(s.TCP).AtStake(reader.Source(ctx), now)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(3).Info("Failed to check for unprotected data", "err", err)

		return last.messages
	}

	for _, message := range messages {
		if !slices.Contains(last.messages, message) {
			s.Event(s.TCP, corev1.EventTypeWarning, "StorageUnprotected", "Schedule", message)
		}
	}

	last.messages = messages

	return messages
}

func setNodesGauge(cluster client.ObjectKey, plan schedule.Plan) {
	counts := map[[2]string]float64{}
	for _, row := range plan.Nodes {
		counts[[2]string{row.Current.Version, row.Reason}]++
	}

	deleteSeries(cluster, nodesGauge)

	for labels, count := range counts {
		nodesGauge.WithLabelValues(cluster.Namespace, cluster.Name, labels[0], labels[1]).Set(count)
	}
}

func setEndpointGauge(cluster client.ObjectKey, up bool) {
	var value float64
	if up {
		value = 1
	}

	endpointGauge.WithLabelValues(cluster.Namespace, cluster.Name).Set(value)
}

func deleteSeries(cluster client.ObjectKey, gauge *prometheus.GaugeVec) {
	gauge.DeletePartialMatch(prometheus.Labels{"namespace": cluster.Namespace, "cluster": cluster.Name})
}
