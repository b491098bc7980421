// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"
	"slices"

	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// pullAhead pulls the images of a Talos upgrade to a node that is next in line. It makes one attempt and only logs an
// error, because StepPull pulls the same images again and reports its failure.
func (e *Executor) pullAhead(ctx context.Context, s *scope.Scope, machine client.ObjectKey, facts *steps.Operation) {
	work := &facts.Assessment.Work
	ordered := slices.Contains(ptr.Deref(s.Memory.PullAhead.Load(), nil), machine.Name)

	// Talos never pulls a tag twice, so images that no node has proved could outlive their repair in the registry.
	if !ordered || !facts.Proven || facts.State.Running() || work.Kind != nodeops.KindUpgrade || facts.State.History.MustPullAfresh {
		return
	}

	if attempted, _ := e.pulledAhead.Swap(machine, work.Key); attempted == work.Key {
		return
	}

	planned := *facts
	planned.State.Record.Work = *work

	pull := func(ctx context.Context) error {
		needs, err := neededImages(ctx, s, &planned)
		if err != nil {
			return err
		}

		return imagePuller{nodes: s.Talos}.pullFor(ctx, machine.Name, needs)
	}

	// The task has a key of its own, so that it delays no step of the Machine.
	e.tasks.Run(ctx, client.ObjectKey{Namespace: machine.Namespace, Name: machine.Name + "/pull"}, pull, func(err error) {
		if err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to pull the images of an upgrade ahead of the node's turn; continuing")
		}
	})
}
