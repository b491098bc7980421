// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/core/nodeops/announce"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// rolloutGauge holds times instead of a state, so that a rollout between two scrapes is seen too.
var rolloutGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
	Name: "ichor_rollout_event_timestamp_seconds",
	Help: "When a rollout of a Cluster last started, needed the user, and ended, since the manager's start.",
}, []string{"namespace", "cluster", "event", "reason"})

func init() { ctrlmetrics.Registry.MustRegister(rolloutGauge) }

// announceRollout emits the Cluster's event if a plan starts, stops or ends a rollout. Call it before the plan is
// written: after a restart, the stored plan tells what has been announced.
func (s reporter) announceRollout(ctx context.Context, plan *schedule.Plan) error {
	if s.remembered.rollout == nil {
		stored, err := disruption.PlanOf(ctx, s.Client, s.Cluster, s.TCP)
		if err != nil {
			return err
		}

		announced, _ := announce.Rollout{}.Next(&stored)
		s.remembered.rollout = &announced
	}

	rollout, notices := s.remembered.rollout.Next(plan)
	s.remembered.rollout = &rollout

	for _, notice := range notices {
		s.Event(s.Cluster, notice.Type, notice.Event, "Rollout", notice.Message)

		rolloutGauge.DeletePartialMatch(prometheus.Labels{"namespace": s.Key.Namespace, "cluster": s.Key.Name, "event": notice.Event})
		rolloutGauge.WithLabelValues(s.Key.Namespace, s.Key.Name, notice.Event, notice.Reason).Set(float64(s.Clock.Now().Unix()))
	}

	return nil
}
