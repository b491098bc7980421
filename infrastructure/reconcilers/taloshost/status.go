// SPDX-License-Identifier: Apache-2.0

package taloshost

import (
	"context"

	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/pause"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// report writes the status if it has changed. A paused host keeps its last observations.
func report(ctx context.Context, c client.StatusClient, s *scope, ready hosts.Status) error {
	updated := s.host.DeepCopy()
	status := &updated.Status

	status.Phase = s.Record.Phase
	status.Claim = s.Record.Claim
	pause.SetCondition(updated, s.paused, "")

	if !s.paused {
		status.ObservedGeneration = updated.Generation
		ready.Message = prose.ForCluster(ready.Message, updated.Namespace, s.Record.Claim.ClusterName)
		conditions.Set(updated, ready.Condition())
		recordReadiness(updated, ready.Ready())
	}

	if s.Node.Mode == hosts.Maintenance || s.Node.Mode == hosts.Member {
		status.TalosVersion = s.Node.Version
		status.SystemUUID = s.Node.SystemUUID
	}

	if s.Node.Mode == hosts.Maintenance {
		status.Disks = s.Node.Disks
		status.Links = s.Node.Links
	}

	if equality.Semantic.DeepEqual(updated.Status, s.host.Status) {
		return nil
	}

	return c.Status().Patch(ctx, updated, objects.IfUnchanged(s.host))
}
