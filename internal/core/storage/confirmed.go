// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"slices"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// RollCall queries nodes directly and concurrently, and returns those that do not respond.
type RollCall func(nodes []string) (silent []string)

// Once returns a RollCall that queries each node only once. It serves one decision, and is not safe for concurrent use.
func (call RollCall) Once() RollCall {
	responded := map[string]bool{}

	return func(nodes []string) []string {
		unknown := xslices.Filter(nodes, func(node string) bool {
			_, queried := responded[node]

			return !queried
		})

		if len(unknown) > 0 {
			silent := call(unknown)
			for _, node := range unknown {
				responded[node] = !slices.Contains(silent, node)
			}
		}

		return xslices.Filter(nodes, func(node string) bool { return !responded[node] })
	}
}

// Confirmed is a System that permits a disruption only if the nodes whose copies it needs respond. Kubernetes and the
// storage systems take most of a minute to notice a node that has lost power.
type Confirmed struct {
	System

	RollCall RollCall
}

// Confirming returns one system with the roll call that confirms s, or unchanged if s has none.
func (s Systems) Confirming(system System) System {
	for _, each := range s {
		if confirmed, ok := each.(Confirmed); ok {
			return Confirmed{System: system, RollCall: confirmed.RollCall}
		}
	}

	return system
}

// Reboot implements System.
func (c Confirmed) Reboot(request Request) Verdict { return c.confirm(c.System.Reboot, request) }

// Repair implements System.
func (c Confirmed) Repair(request Request) Verdict { return c.confirm(c.System.Repair, request) }

// Delete implements System.
func (c Confirmed) Delete(request Request) Verdict { return c.confirm(c.System.Delete, request) }

// Erase implements System.
func (c Confirmed) Erase(request Request) Verdict { return c.confirm(c.System.Erase, request) }

func (c Confirmed) confirm(check func(Request) Verdict, request Request) Verdict {
	verdict := check(request)
	if !verdict.OK() {
		return verdict
	}

	okWithout := func(nodes []string) bool {
		doubting := request
		doubting.Disrupted = slices.Concat(request.Disrupted, nodes)

		return len(nodes) == 0 || check(doubting).OK()
	}

	counted := func(node string) bool { return node != request.Node && !slices.Contains(request.Disrupted, node) }
	peers := slices.Compact(slices.Sorted(slices.Values(xslices.Filter(c.Peers(request), counted))))

	if okWithout(peers) {
		return verdict
	}

	silent := c.RollCall(peers)
	if okWithout(silent) {
		return verdict
	}

	return NodeVerdict(request.Node, ResultUnknown, ReasonReplicaNodeNotReady, "The data of node "+request.Node+" needs its copies on "+
		prose.Names(silent)+", where Talos does not respond or is not running; bring that back, or restore Ichor's access to its Talos API")
}
