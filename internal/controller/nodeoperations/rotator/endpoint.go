// SPDX-License-Identifier: Apache-2.0

package rotator

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// recordEndpoint keeps the record of the endpoint current while no move is running.
func (s *Rotator) recordEndpoint(ctx context.Context, cluster *schedule.Input) error {
	move := apiendpoint.Of(s.Cluster)
	if err := s.dropSpentConsent(ctx, move); err != nil {
		return err
	}

	inUse := rotation.EndpointToRecord(cluster, move, s.Cluster.Spec.ControlPlaneEndpoint)
	if inUse == move.InUse {
		return nil
	}

	return s.storeMove(ctx, apiendpoint.Record{InUse: inUse})
}

func (s *Rotator) dropSpentConsent(ctx context.Context, move apiendpoint.Record) error {
	if move.Phase == phases.Issue || len(consents.Read(s.TCP.Annotations).Of(consents.DropEndpoint)) == 0 {
		return nil
	}

	changed := s.TCP.DeepCopy()
	consents.Remove(changed.Annotations, consents.DropEndpoint, consents.All)

	return s.Client.Patch(ctx, changed, objects.IfUnchanged(s.TCP))
}

// storeMove returns a conflict error if the Cluster has changed, so that a phase ends only for the state that the nodes
// were checked against.
func (s *Rotator) storeMove(ctx context.Context, move apiendpoint.Record) error {
	defer s.WakeScheduler(nextPhaseDelay)

	changed := s.Cluster.DeepCopy()
	move.Store(changed)

	if err := s.Client.Patch(ctx, changed, objects.IfUnchanged(s.Cluster)); err != nil {
		return fmt.Errorf("record the endpoint of Cluster %s: %w", s.Cluster.Name, err)
	}

	return nil
}

func (s *Rotator) observeMove(ctx context.Context, r *rotation.Rotation) (err error) {
	r.Unserved = func() string {
		wanted := apiendpoint.URL(r.Wanted)
		if err := workload.Serves(ctx, wanted, s.Bundle.Certs.K8s.Crt); err != nil {
			return fmt.Sprintf("Ichor's manager finds no API server of this cluster at %s: %v", wanted, err)
		}

		return ""
	}

	if r.KubeconfigDue, err = s.Keeper.KubeconfigIsDue(ctx, s.Cluster, s.Rotation); err != nil || r.Move.Running() {
		return err
	}

	r.BundleObstacle, err = s.Keeper.KubeconfigObstacle(ctx, s.Cluster, false)

	return err
}

func (s *Rotator) advanceMove(ctx context.Context, r *rotation.Rotation, back bool) error {
	config, err := talos.ClusterConfig(ctx, s.Client, s.Cluster)
	if err != nil {
		return err
	}

	target := apiendpoint.URL(r.Wanted)
	if config != nil && apiendpoint.Spells(config.Spec.Identity.Endpoint, r.Wanted) {
		target = config.Spec.Identity.Endpoint
	}

	next := r.Move.Next(target, s.Clock.Now())
	if back {
		next = r.Move.Back(s.Clock.Now())
	}

	if err := s.storeMove(ctx, next); err != nil {
		return err
	}

	ctrl.LoggerFrom(ctx).Info("Advanced the move of the endpoint", "inUse", next.InUse, "phase", next.Phase)
	s.Event(s.TCP, corev1.EventTypeNormal, "EndpointMove", "MoveEndpoint", rotation.DescribeMove(next))

	return nil
}

// verifyEndpoint checks that the new endpoint has a valid certificate of the cluster, and that each node can connect to it.
func (s *Rotator) verifyEndpoint(ctx context.Context, server *workload.APIServer, move apiendpoint.Record) outcome {
	const remedy = "; correct that, or revert the edit"

	target := apiendpoint.Parse(move.Other)

	limited, cancel := context.WithTimeout(ctx, scope.KubernetesTimeout)
	defer cancel()

	switch _, valid, err := server.Certificate(limited, target.String(), target.Host); {
	case err != nil:
		return outcome{waitsFor: "Ichor's manager gets " + err.Error() + remedy, needsUser: true}
	case !valid:
		return outcome{waitsFor: move.Other + " has no certificate of this cluster for that name" + remedy, needsUser: true}
	}

	var cutOff []string

	for machine, connected := range s.Talos.TCPProbes(ctx, target.String()) {
		if !connected {
			cutOff = append(cutOff, machine)
		}
	}

	if len(cutOff) > 0 {
		return outcome{waitsFor: "Machine " + prose.Names(cutOff) + " has not been able to connect to it" + remedy, needsUser: true}
	}

	return outcome{}
}
