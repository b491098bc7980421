// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

func (s *scope) checkGates(ctx context.Context, gates []controlplanev1.Gate) nodeops.Blocker {
	if len(gates) == 0 {
		return nodeops.Blocker{}
	}

	live, err := s.ClusterCache.GetUncachedClient(ctx, s.key)
	if err != nil {
		return nodeops.Blocked(controlplanev1.GateClosedReason, "gate %s is closed because the workload cluster is unreachable", gates[0].Name)
	}

	return workload.CheckGates(ctx, live, gates)
}

// gatesOpenAt returns the zero time if the annotation is missing or invalid, with which no work passes a closed gate.
func (s *scope) gatesOpenAt() time.Time {
	recorded, _ := time.Parse(time.RFC3339Nano, s.tcp.Annotations[controlplanev1.GatesOpenAnnotation])

	return recorded
}

// readGates evaluates the gates, and records that they are open if a later decision can depend on that.
func (s *scope) readGates(ctx context.Context, v *clusterView) error {
	v.Checks.Gates = s.checkGates(ctx, v.Spec.Gates)

	firstUse := len(v.Spec.Gates) > 0 && v.GatesOpenAt.IsZero()
	if v.Checks.Gates.Blocks() || !firstUse && !v.AwaitsOpenGates() {
		return nil
	}

	changed := s.tcp.DeepCopy()
	metav1.SetMetaDataAnnotation(&changed.ObjectMeta, controlplanev1.GatesOpenAnnotation, v.Now.UTC().Format(time.RFC3339Nano))

	return s.Client.Patch(ctx, changed, client.MergeFrom(s.tcp))
}
