// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"errors"
	"slices"

	"github.com/siderolabs/gen/xslices"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
)

// Silent queries Kubernetes nodes concurrently, and returns those whose Talos does not respond, or is booting or going
// down. A node that Ichor has no way to query is not silent: it is no Machine of Ichor's, or has no address.
func (n *Nodes) Silent(ctx context.Context, nodeNames []string) []string {
	var machines []string

	for name, m := range n.machines {
		if !m.OtherProvider && slices.Contains(nodeNames, m.NodeName) {
			machines = append(machines, name)
		}
	}

	// Half the timeout, so that a silent node which is not needed leaves time to act on the verdict.
	ctx, cancel := context.WithTimeout(ctx, n.cluster.timeout/2)
	defer cancel()

	found := n.queryAll(ctx, machines, n.answer)
	silent := xslices.Filter(machines, func(name string) bool { return found[name].Err != nil && !errors.Is(found[name].Err, ErrNoAddress) })

	return slices.Sorted(slices.Values(xslices.Map(silent, func(name string) string { return n.machines[name].NodeName })))
}

// answer returns a Node without an error if the Machine's own node responds, and has finished its boot.
func (n *Nodes) answer(ctx context.Context, machine string) Node {
	s, err := n.open(ctx, n.machines[machine], reader)
	if err != nil {
		return unobserved(machine, err)
	}
	defer s.close()

	if s.facts.stage != runtimeres.MachineStageRunning.String() {
		return unobserved(machine, &nodeError{ErrNotReady, "is in stage " + s.facts.stage})
	}

	return Node{Machine: machine}
}
