// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/siderolabs/gen/xslices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/safety"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

// Node a is to be disrupted, and every status is healthy. Each case names the nodes that do not respond, and expects
// the result and the nodes of the one roll call, if any.
func TestVerdictCountsOnlyCopiesWhoseNodesRespond(t *testing.T) {
	const ok, unknown = storage.ResultOK, storage.ResultUnknown

	waitHealthy := strategy(bootstrapv1.StorageStrategyWaitHealthy)

	for name, test := range map[string]struct {
		given           given
		question        func(storage.System, storage.Request) storage.Verdict
		silent, queried string
		want            storage.Result
	}{
		"the peer responds":          {given: given{volumeOn("a b")}, question: storage.System.Reboot, silent: "c", queried: "b", want: ok},
		"the peer is silent":         {given: given{volumeOn("a b")}, question: storage.System.Reboot, silent: "b", queried: "b", want: unknown},
		"two copies are required":    {given: given{volumeOn("a b c")}, question: storage.System.Reboot, silent: "c", queried: "b c", want: unknown},
		"one copy suffices":          {given: given{volumeOn("a b c")}, question: storage.System.Erase, silent: "c", queried: "b c", want: ok},
		"a reset":                    {given: given{volumeOn("a b")}, question: storage.System.Erase, silent: "b", queried: "b", want: unknown},
		"a deletion":                 {given: given{volumeOn("a b"), waitHealthy}, question: storage.System.Delete, silent: "b", queried: "b", want: unknown},
		"a repair":                   {given: given{volumeOn("a b"), attachedTo("c")}, question: storage.System.Repair, silent: "b", queried: "b", want: unknown},
		"the node has no data":       {given: given{volumeOn("b c")}, question: storage.System.Reboot, silent: "b", want: ok},
		"the strategy needs no copy": {given: given{volumeOn("a b"), strategy(bootstrapv1.StorageStrategyNone)}, question: storage.System.Reboot, silent: "b", want: ok},
		"it is blocked anyway":       {given: given{volumeOn("a b"), nodeDown("b")}, question: storage.System.Reboot, want: storage.ResultBlocked},
	} {
		t.Run(name, func(t *testing.T) {
			var calls []string

			rollCall := storage.RollCall(func(nodes []string) []string {
				calls = append(calls, strings.Join(nodes, " "))

				return xslices.Filter(nodes, func(node string) bool { return slices.Contains(strings.Fields(test.silent), node) })
			})

			c := test.given.build()
			system := storage.Confirmed{System: c.state(), RollCall: rollCall.Once()}

			for range 2 {
				check.Equal(t, test.want, test.question(system, c.request).Result)
			}

			check.Equal(t, test.queried, strings.Join(calls, "; "))
		})
	}
}

// The strategy needs no peer for a reboot, but this one also erases the node's replica.
func TestRebootThatErasesAVolumeNeedsTheOtherCopyToRespond(t *testing.T) {
	c := given{volumeOn("a b"), strategy(bootstrapv1.StorageStrategyNone)}.build()

	for _, silent := range [][]string{nil, {"b"}} {
		reboot := safety.Disruption{
			Facts: nodeopstest.Facts(), Machine: "a", Request: c.request,
			Work: &nodeops.Work{Kind: nodeops.KindConfig, Impact: nodeops.ImpactReboot, Erases: make(volumes.Known, 1)},
		}
		reboot.Longhorn = c.state()
		reboot.Storage = storage.Systems{storage.Confirmed{System: reboot.Longhorn, RollCall: func([]string) []string { return silent }}}

		check.Equal(t, len(silent) > 0, reboot.Check().Blocks())
	}
}
