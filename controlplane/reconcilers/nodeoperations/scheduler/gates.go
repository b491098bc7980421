// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"context"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

func checkGates(ctx context.Context, s *scope.Scope, gates []controlplanev1.Gate) nodeops.Blocker {
	if len(gates) == 0 {
		return nodeops.Blocker{}
	}

	live, err := s.WorkloadClient(ctx)
	if err != nil {
		return nodeops.Blocked(controlplanev1.GateClosedReason, "gate %s is closed because the workload cluster is unreachable", gates[0].Name)
	}

	return workload.CheckGates(ctx, live, gates)
}

// gatesOpenAt returns the zero time if the annotation is missing or invalid, with which no work passes a closed gate.
func (s *pass) gatesOpenAt() time.Time {
	recorded, _ := time.Parse(time.RFC3339Nano, s.TCP.Annotations[controlplanev1.GatesOpenAnnotation])

	return recorded
}

// readGates evaluates the gates, and records that they are open if a later decision can depend on that.
func (s *pass) readGates(ctx context.Context, v *clusterView) error {
	v.Checks.Gates = checkGates(ctx, s.Scope, v.Spec.Gates)

	firstUse := len(v.Spec.Gates) > 0 && v.GatesOpenAt.IsZero()
	if v.Checks.Gates.Blocks() || !firstUse && !v.AwaitsOpenGates() {
		return nil
	}

	return s.AnnotateTCP(ctx, controlplanev1.GatesOpenAnnotation, v.Now.UTC().Format(time.RFC3339Nano))
}
