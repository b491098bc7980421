// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/disruption"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

// holdDeletions keeps a pre-drain hook on all Machines while any gate holds deletions. It releases deleted Machines one at a time, so
// that the gates reflect one removal before the next.
func (s *scope) holdDeletions(ctx context.Context, v *clusterView) error {
	gates := slices.DeleteFunc(slices.Clone(v.Spec.Gates), func(g controlplanev1.Gate) bool { return g.Deletions != controlplanev1.HoldDeletions })
	wanted := len(gates) > 0 && !s.deleting()

	var held []*clusterv1.Machine

	draining := false

	for i := range v.all {
		m := &v.all[i]
		hooked, deleted := metav1.HasAnnotation(m.ObjectMeta, controlplanev1.GatesHookAnnotation), !m.DeletionTimestamp.IsZero()

		switch {
		case !wanted || !deleted:
			if err := s.setGatesHook(ctx, m, wanted); err != nil {
				return err
			}
		case hooked:
			held = append(held, m)
		case m.Status.NodeRef.IsDefined():
			draining = true
		}
	}

	return s.releaseDeletion(ctx, v, gates, held, draining)
}

func (s *scope) releaseDeletion(ctx context.Context, v *clusterView, gates []controlplanev1.Gate, held []*clusterv1.Machine, draining bool) error {
	if len(held) == 0 {
		return nil
	}

	next := slices.MinFunc(held, func(a, b *clusterv1.Machine) int { return strings.Compare(a.Name, b.Name) })

	// The lease holder goes first: the Machine that was released before may be waiting for its lease entry.
	if i := slices.IndexFunc(held, func(m *clusterv1.Machine) bool { return v.lease.Entries[m.Name].Operation == disruption.Deletion }); i >= 0 {
		next, draining = held[i], false
	}

	if draining {
		return nil
	}

	if closed := s.checkGates(ctx, gates); closed.Blocks() {
		v.heldDeletion = nodeops.Blocked(closed.Reason, "Waiting to delete Machine %s: %s. To delete it anyway, remove its annotation %s",
			next.Name, closed.Message, controlplanev1.GatesHookAnnotation)

		return nil
	}

	return s.setGatesHook(ctx, next, false)
}

func (s *scope) setGatesHook(ctx context.Context, machine *clusterv1.Machine, wanted bool) error {
	if metav1.HasAnnotation(machine.ObjectMeta, controlplanev1.GatesHookAnnotation) == wanted {
		return nil
	}

	changed := machine.DeepCopy()
	delete(changed.Annotations, controlplanev1.GatesHookAnnotation)

	if wanted {
		metav1.SetMetaDataAnnotation(&changed.ObjectMeta, controlplanev1.GatesHookAnnotation, "")
	}

	return client.IgnoreNotFound(s.Client.Patch(ctx, changed, client.MergeFromWithOptions(machine, client.MergeFromWithOptimisticLock{})))
}
