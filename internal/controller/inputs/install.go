// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"github.com/siderolabs/gen/xslices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// RenderNew is Observed.RenderNew for the Machines in the cache.
func (r *Reader) RenderNew(ctx context.Context, seen Observed, in machineconfig.Input) (machineconfig.Config, error) {
	members := sync.OnceValues(func() ([]Member, error) { return r.members(ctx, seen.Cluster) })

	// Machines can share a hostname only if a patch sets it. The render reports a selection error.
	if applied, _ := seen.Applied(); slices.ContainsFunc(applied, parsedTouchesHostname) {
		all, err := members()
		if err != nil {
			return machineconfig.Config{}, err
		}

		in.Machines = peersOf(all)
	}

	return seen.RenderNew(in, members)
}

// RenderNew renders the config that a new machine boots from. After a validation error, it renders again with the
// inputs that other nodes already run, which must keep working. Only then does it call the costly members.
func (o Observed) RenderNew(in machineconfig.Input, members func() ([]Member, error)) (machineconfig.Config, error) {
	in.FirstInstall = true

	config, err := machineconfig.Render(in)
	if machineconfig.ReasonOf(err) != machineconfig.ReasonValidationFailed {
		return config, err
	}

	all, err := members()
	if err != nil {
		return machineconfig.Config{}, err
	}

	joined := xslices.Filter(all, func(member Member) bool { return member.Machine.Status.NodeRef.IsDefined() })
	in.Joined = peersOf(joined)
	in.InUse = o.inUse(joined)

	return machineconfig.Render(in)
}

// inUse returns the inputs that a node runs in their current generation. The Cluster is in use once it has any node.
func (o Observed) inUse(joined []Member) map[machineconfig.ObjectKey]bool {
	inUse := map[machineconfig.ObjectKey]bool{}

	for _, member := range joined {
		inUse[machineconfig.ObjectKey{Kind: machineconfig.KindCluster, Name: o.Cluster.Name}] = true

		for _, input := range member.runningInputs() {
			key := machineconfig.ObjectKey{Kind: input.Kind, Name: input.Name}
			if input.Generation == nil || *input.Generation == o.Generations[key] {
				inUse[key] = true
			}
		}
	}

	return inUse
}

// runningInputs returns the inputs of the node's config, as recorded on its Machine or else for its bootstrap data.
func (m Member) runningInputs() []bootstrapv1.RenderedInput {
	var running []bootstrapv1.RenderedInput

	if json.Unmarshal([]byte(m.Machine.Annotations[bootstrapv1.RunningInputsAnnotation]), &running) == nil {
		return running
	}

	return m.TalosConfig.Status.Inputs
}
