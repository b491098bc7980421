// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// removedAPIsProblem returns a message if a new Machine would be the first of a Kubernetes version that removes APIs
// still in use, or "". Node operations make the same check for an in-place upgrade.
func (r prober) removedAPIsProblem(ctx context.Context, seen *observation) string {
	spec := seen.path.ControlPlaneSpec(&seen.controlPlane.Spec, "")
	remaining := xslices.Filter(seen.machines, func(m *machine) bool { return m.object.DeletionTimestamp.IsZero() })
	createsNone := controlplane.StrategyOf(spec) == controlplanev1.InPlaceRollout && len(remaining) >= int(ptr.Deref(spec.Replicas, 1))

	if createsNone || len(seen.machines) == 0 {
		return ""
	}

	var removal controlplane.APIRemoval

	for _, m := range seen.machines {
		if removal = controlplane.APIRemovalOf(spec, m.object.Spec.Version, spec.Version); !removal.NeedsCheck() {
			return ""
		}
	}

	// Without a connection, the health gates hold the rollout, and a repair must not wait for the API server.
	config, err := r.clusters.GetRESTConfig(ctx, client.ObjectKeyFromObject(seen.cluster))
	if err != nil {
		return ""
	}

	return removal.Requested(workload.RemovedAPIsAt(ctx, config, removal.Removes))
}
