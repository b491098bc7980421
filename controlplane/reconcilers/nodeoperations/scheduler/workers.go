// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/nodeops/unblock"
	"github.com/maesh-dev/ichor/internal/core/stages"
)

// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machinedeployments;machinesets,verbs=list;watch;patch

// unblockWorkers lets Cluster API scale and replace workers while a Kubernetes upgrade waits.
func (s *pass) unblockWorkers(ctx context.Context, promoted *stages.Promoted, rows []schedule.Row) (unblock.Decision, error) {
	deployments := &clusterv1.MachineDeploymentList{}
	sets := &clusterv1.MachineSetList{}

	for _, list := range []client.ObjectList{deployments, sets} {
		err := s.Client.List(ctx, list, client.InNamespace(s.Key.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: s.Key.Name}, client.UnsafeDisableDeepCopy)
		if err != nil {
			return unblock.Decision{}, err
		}
	}

	limit := promoted.KubernetesLimit(cmp.Or(s.Cluster.Spec.Topology.Version, s.TCP.Spec.Version))
	awaitsStage := limit != "" && limit == s.TCP.Status.Version

	decision := unblock.Decide(&unblock.Input{
		Cluster: s.Cluster, ControlPlane: s.TCP, Deployments: deployments.Items, Sets: sets.Items, Nodes: rows, Now: s.Clock.Now(),
		AwaitsStage: awaitsStage,
	})

	var errs []error

	for i := range sets.Items {
		if skip, changes := decision.Skip[sets.Items[i].Name]; changes {
			errs = append(errs, s.skipPreflightChecks(ctx, &sets.Items[i], skip))
		}
	}

	for i := range deployments.Items {
		if replicas, changes := decision.Replicas[deployments.Items[i].Name]; changes {
			errs = append(errs, s.scale(ctx, &deployments.Items[i], replicas))
		}
	}

	return decision, errors.Join(errs...)
}

// skipPreflightChecks sets or removes Cluster API's skip annotation, with a second one that marks it as Ichor's.
func (s *pass) skipPreflightChecks(ctx context.Context, set *clusterv1.MachineSet, skip bool) error {
	var checks, record *string
	if skip {
		checks = new(unblock.SkippedChecks)
		record = new("")
	}

	err := objects.Annotate(ctx, s.Client, set.DeepCopy(), map[string]*string{
		clusterv1.MachineSetSkipPreflightChecksAnnotation: checks, controlplanev1.SkipsPreflightChecksAnnotation: record,
	})
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("annotate MachineSet %s: %w", set.Name, err)
	}

	return nil
}

// scale sets a MachineDeployment's replicas to those in the Cluster's topology. It does nothing if the cached Cluster
// is stale, because outdated replicas could delete Machines that the user wants.
func (s *pass) scale(ctx context.Context, deployment *clusterv1.MachineDeployment, replicas int32) error {
	live := &clusterv1.Cluster{}
	if err := s.APIReader.Get(ctx, s.Key, live); err != nil || live.Generation != s.Cluster.Generation {
		return client.IgnoreNotFound(err)
	}

	scaled := deployment.DeepCopy()
	scaled.Spec.Replicas = &replicas

	if err := s.Client.Patch(ctx, scaled, objects.IfUnchanged(deployment)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("scale MachineDeployment %s: %w", deployment.Name, err)
	}

	return nil
}
