// SPDX-License-Identifier: Apache-2.0

package replacements

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/storageguard"
	"github.com/maesh-dev/ichor/internal/core/nodeops/inplace"
	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
	"github.com/maesh-dev/ichor/internal/core/replacement"
	"github.com/maesh-dev/ichor/internal/core/stages"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// observe reads the caches. The workload cluster is read only if a deletion is wanted.
func (r *Reconciler) observe(ctx context.Context, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) (*replacement.Input, error) {
	key := client.ObjectKeyFromObject(cluster)

	machines, err := objects.Machines(ctx, r.Client, key)
	if err != nil {
		return nil, fmt.Errorf("list Machines: %w", err)
	}

	input := &replacement.Input{Machines: machines, Now: r.Clock.Now()}
	if tcp.Name == "" || !cluster.DeletionTimestamp.IsZero() {
		return input, nil
	}

	deployments := &clusterv1.MachineDeploymentList{}
	sets := &clusterv1.MachineSetList{}

	for _, list := range []client.ObjectList{deployments, sets} {
		err := r.Client.List(ctx, list, client.InNamespace(key.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: key.Name}, client.UnsafeDisableDeepCopy)
		if err != nil {
			return nil, fmt.Errorf("list %T: %w", list, err)
		}
	}

	if input.HealthChecks, err = objects.HealthChecks(ctx, r.Client, key); err != nil {
		return nil, err
	}

	forecast, err := storageguard.NewForecast(ctx, r.Client, r.Clusters, cluster, tcp)
	if err != nil {
		return nil, err
	}

	// A fixed order keeps the choice between two MachineSets stable.
	slices.SortFunc(sets.Items, func(a, b clusterv1.MachineSet) int { return strings.Compare(a.Name, b.Name) })

	plan := sync.OnceValues(func() (schedule.Plan, error) { return disruption.ReadPlan(ctx, r.Client, cluster) })

	// The scheduler reports both errors.
	if promoted, _ := stages.Of(cluster); promoted != nil {
		config, _ := talos.ClusterConfig(ctx, r.Client, cluster)
		input.HeldImages = promoted.HoldsNewImages(config)
	}

	input.ControlPlane = tcp
	input.Deployments = deployments.Items
	input.Sets = sets.Items
	input.Storage = func(m *clusterv1.Machine, leaving []string) storage.Verdict { return forecast.Delete(ctx, m, leaving) }
	input.RunsInPlace = func(m *clusterv1.Machine, set *clusterv1.MachineSet) bool {
		runs, err := r.runsInPlace(ctx, tcp, plan, m, set)
		if err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to check whether a change needs a reset; keeping the host", "Machine", m.Name)
		}

		return runs || err != nil
	}

	return input, nil
}

// runsInPlace reports whether the runtime extension would accept the update of a Machine to a MachineSet's template.
func (r *Reconciler) runsInPlace(
	ctx context.Context, tcp *controlplanev1.TalosControlPlane, readPlan func() (schedule.Plan, error), m *clusterv1.Machine, set *clusterv1.MachineSet,
) (bool, error) {
	ref := set.Spec.Template.Spec.Bootstrap.ConfigRef
	if ref.APIGroup != bootstrapv1.GroupVersion.Group {
		return false, nil
	}

	config := &bootstrapv1.TalosConfig{}
	template := &bootstrapv1.TalosConfigTemplate{}
	plan, planErr := readPlan()

	err := errors.Join(
		r.Client.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: m.Spec.Bootstrap.ConfigRef.Name}, config),
		r.Client.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: ref.Name}, template),
		planErr,
	)
	if err != nil {
		return false, err
	}

	return inplace.Accepts(tcp, inplace.Update{
		Current: &config.Spec, Desired: &template.Spec.Template.Spec, Labels: set.Spec.Template.Labels,
		Workers: inplace.WorkersOf([]*clusterv1.Machine{m}, plan),
	}), nil
}
