// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/targeting"
)

// forClusterConfig returns the waiting TalosConfigs (see isWaiting) of every Cluster that config targets.
func (r *Reconciler) forClusterConfig(ctx context.Context, config *bootstrapv1.TalosClusterConfig) ([]client.ObjectKey, error) {
	return r.targeted(ctx, config.Namespace, config.Spec.ClusterTargeting, nil)
}

func (r *Reconciler) forStorage(ctx context.Context, storage *bootstrapv1.TalosStorage) ([]client.ObjectKey, error) {
	return r.targeted(ctx, storage.Namespace, storage.Spec.ClusterTargeting, func(_ *bootstrapv1.TalosConfig, machine machineconfig.Machine) bool {
		return selects(storage.Spec.MachineTargeting, machine)
	})
}

// forPatch returns the waiting TalosConfigs (see isWaiting) that refer to the patch or whose machine it may affect.
func (r *Reconciler) forPatch(ctx context.Context, patch *bootstrapv1.TalosConfigPatch) ([]client.ObjectKey, error) {
	referring, err := r.configs(ctx, patch.Namespace, "", func(config *bootstrapv1.TalosConfig) bool {
		return isWaiting(config) && slices.Contains(config.Spec.PatchRefs, bootstrapv1.PatchReference{Name: patch.Name})
	})
	if err != nil || (patch.Spec.ClusterName == "" && patch.Spec.ClusterSelector == nil) {
		return referring, err
	}

	selected, err := r.targeted(ctx, patch.Namespace, patch.Spec.ClusterTargeting, func(config *bootstrapv1.TalosConfig, machine machineconfig.Machine) bool {
		// A config that was rejected for a duplicate hostname can be fixed by a patch for another machine.
		rejected := conditions.GetReason(config, bootstrapv1.TalosConfigConfigRenderedCondition) == bootstrapv1.TalosConfigValidationFailedReason
		applies := (patch.Spec.Role == "" || patch.Spec.Role == machine.Role()) && selects(patch.Spec.MachineTargeting, machine)

		return applies || (rejected && inputs.TouchesHostname(patch))
	})

	return append(referring, selected...), err
}

// targeted returns the waiting TalosConfigs (see isWaiting) of the targeted clusters. concerns is an optional filter.
func (r *Reconciler) targeted(ctx context.Context, namespace string, target bootstrapv1.ClusterTargeting,
	concerns func(*bootstrapv1.TalosConfig, machineconfig.Machine) bool,
) ([]client.ObjectKey, error) {
	clusters, err := objects.Keys(ctx, r.Client, &clusterv1.ClusterList{}, namespace, func(cluster *clusterv1.Cluster) bool {
		ok, err := targeting.Cluster(target, namespace, cluster)

		return ok || err != nil // An invalid selector fails every render in the namespace.
	})
	if len(clusters) == 0 {
		return nil, err
	}

	var errs []error

	targeted := sets.New(clusters...)

	// List once for all clusters, since each list scans the namespace.
	keys, err := r.configs(ctx, namespace, "", func(config *bootstrapv1.TalosConfig) bool {
		if !isWaiting(config) || !targeted.Has(client.ObjectKey{Namespace: namespace, Name: config.Labels[clusterv1.ClusterNameLabel]}) {
			return false
		}

		owner, err := r.owner(ctx, config)
		errs = append(errs, err)

		return owner != nil && (concerns == nil || concerns(config, owner.machine))
	})

	return keys, errors.Join(append(errs, err)...)
}

// selects reports whether the selector matches the machine. An invalid selector matches all, because it fails their renders.
func selects(target bootstrapv1.MachineTargeting, machine machineconfig.Machine) bool {
	ok, err := targeting.Machine(target, machine.Labels)

	return ok || err != nil
}
