// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/promotion"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters,verbs=patch

// withPromoted adds what has been promoted to a Connection: the record, and the objects that its copies refer to.
func (s *pass) withPromoted(ctx context.Context, c *scope.Connection, v *clusterView) error {
	held, missing, err := s.deps.inputs.HeldCopies(ctx, s.Cluster, v.promoted, v.settings.Patches)
	if err != nil || v.promoted == nil {
		return err
	}

	revision, referenced, err := s.deps.inputs.RevisionOf(ctx, s.Key.Namespace, inputs.Settings{Patches: held})
	c.Revision = c.Revision.With(append(missing, v.promoted.Encode(), revision)...)
	c.Referenced = append(c.Referenced, referenced...)

	return err
}

// promote passes on the changes that need not wait for an earlier stage, and reports whether there were any. A failure
// holds only those changes, and the plan reports it.
func (s *pass) promote(ctx context.Context, v *clusterView) (changed bool, _ error) {
	if v.problem != nil {
		return false, nil //nolint:nilerr // The plan reports the problem.
	}

	v.promoter = &promotion.Promoter{
		Client: s.Client, Live: s.APIReader, Inputs: s.deps.inputs, Fleet: s.deps.fleet,
		Cluster: s.Cluster, ControlPlane: s.TCP, Machines: v.allMachines, Settings: v.settings, Promoted: v.promoted, NeverServed: v.NeverServed,
		Copied: &s.remembered.copied, FleetAge: s.PollInterval, Now: v.Now,
	}

	outcome, err := v.promoter.Promote(ctx)

	switch {
	case apierrors.IsConflict(err):
		return false, err
	case err != nil:
		outcome.Waiting = "the changes that pass through the stages"
		outcome.Hold = nodeops.Blocked(controlplanev1.StageInvalidReason, "Failed to promote changes; retrying: %v", err)
	}

	v.promotion = outcome

	return outcome.Changed, nil
}
