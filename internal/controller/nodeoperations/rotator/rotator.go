// SPDX-License-Identifier: Apache-2.0

package rotator

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/snapshots"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// restartPollInterval is how often the system's workloads are read while they restart.
	restartPollInterval = 5 * time.Second

	// nextPhaseDelay lets the cache catch up with the stored phase.
	nextPhaseDelay = 250 * time.Millisecond
)

// Rotator advances the rotations of one Cluster, during one reconcile.
type Rotator struct {
	*scope.Scope

	// Keeper stores the phases in the secrets bundle.
	Keeper    *clustersecrets.Keeper
	Snapshots *snapshots.Taker

	// Machines are all of the Cluster.
	Machines []clusterv1.Machine
}

// Advance starts a requested rotation, or moves a running one to its next phase if the cluster is ready for that.
func (s *Rotator) Advance(ctx context.Context, cluster *schedule.Input) (first rotation.Decision, _ error) {
	if err := s.recordEndpoint(ctx, cluster); err != nil {
		return first, err
	}

	common, err := s.observeCommon(ctx)
	if err != nil {
		return first, err
	}

	for _, subjects := range rotation.Candidates(cluster, &common, s.TCP) {
		r := common
		r.Subjects = subjects

		if err := s.observe(ctx, cluster, &r); err != nil {
			return first, err
		}

		decision := rotation.Decide(cluster, &r)
		if !decision.NeedsUser() {
			return s.carryOut(ctx, &r, decision)
		}

		if !first.Blocks() {
			first = decision
		}
	}

	return first, nil
}

func (s *Rotator) carryOut(ctx context.Context, r *rotation.Rotation, decision rotation.Decision) (rotation.Decision, error) {
	switch {
	case decision.Task != "":
		return s.perform(ctx, r, decision)
	case !decision.Advance:
		return retrying(decision, s.restartWorkloads(ctx, decision.Restart)), nil
	case r.Has(secrets.Endpoint):
		return decision, s.advanceMove(ctx, r, decision.TurnBack)
	}

	step, err := s.nextStep(ctx, r)
	if err != nil {
		return retrying(decision, err), nil
	}

	stored, err := s.storeRotation(ctx, step)
	if err != nil {
		return decision, err
	}

	clear(s.Memory.RestartsFailing)
	ctrl.LoggerFrom(ctx).Info("Advanced the rotation", "subjects", stored.Subjects(), "phase", stored.Phase, "finished", !stored.Running())

	switch stored.Subject {
	case secrets.TalosCA:
		s.Event(s.TCP, corev1.EventTypeNormal, "TalosCARotation", "RotateCA", rotation.Describe(stored))
	case secrets.KubernetesCA:
		s.Event(s.TCP, corev1.EventTypeNormal, "KubernetesCARotation", "RotateCA", rotation.Describe(stored))
	default:
		s.Event(s.TCP, corev1.EventTypeNormal, "SecretsRotation", "Rotate", rotation.Describe(stored))
	}

	return decision, nil
}

func (s *Rotator) storeRotation(ctx context.Context, step secrets.Step) (secrets.Rotation, error) {
	// The scheduler does not watch the bundle Secret.
	defer s.WakeScheduler(nextPhaseDelay)

	return s.Keeper.AdvanceRotation(ctx, s.BundleSecret, step)
}

// retrying appends err, if any, to the decision's message. It does not block: an API server may only be restarting.
func retrying(decision rotation.Decision, err error) rotation.Decision {
	if err != nil {
		decision.Message += "; retrying: " + err.Error()
	}

	return decision
}

// nextStep returns the next step to store in the bundle Secret. When the Kubernetes CA leaves the phase Issue, the step
// lists the pods that started before the switch to the new CA, for a warning.
func (s *Rotator) nextStep(ctx context.Context, r *rotation.Rotation) (step secrets.Step, err error) {
	step.Requests = map[secrets.Subject]string{}
	for _, subject := range r.Subjects {
		step.Requests[subject] = subject.RequestedBy(s.TCP)
	}

	if state := r.State; r.Has(secrets.KubernetesCA) && state.Phase == phases.Issue && !state.AwaitsSwitch() {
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
	now := slices.MaxFunc([]time.Time{s.Clock.Now(), s.Rotation.Switched}, time.Time.Compare)

	for _, w := range workloads {
		ctrl.LoggerFrom(ctx).Info("Restarting a workload for the new Kubernetes CA", "workload", w.String())

		if failure := server.Restart(ctx, w, now); failure != nil {
			err = cmp.Or(err, failure)
			s.Memory.RestartsFailing[w] = cmp.Or(s.Memory.RestartsFailing[w], now)
		}
	}

	return err
}
