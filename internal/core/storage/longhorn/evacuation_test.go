// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"errors"
	"strings"
	"testing"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

type entries = map[string]storage.LeaseEntry

// essentials keeps the fields of a decision that the tests compare.
func essentials(decision storage.DeletionDecision) storage.DeletionDecision {
	return storage.DeletionDecision{Action: decision.Action, Reason: decision.Reason, Acquire: decision.Acquire, SkipInstanceManagers: decision.SkipInstanceManagers}
}

var (
	terminate      = storage.DeletionDecision{Action: storage.ActionAllowTermination, Reason: controlplanev1.StorageEvacuatedReason}
	waitUntilKnown = storage.DeletionDecision{Action: storage.ActionWait, Reason: controlplanev1.StorageUnknownReason}
)

// Only one node with data may be disrupted at a time, unless a case raises the limit. A deletion must acquire an entry
// in the disruption lease before it evicts replicas, and otherwise queues. One that cannot proceed does not hold up the
// others, and gives up its entry (yields). want has the decision for each deleting node.
func TestDeletionsRespectTheLimitOnConcurrentStorageDisruptions(t *testing.T) {
	type decisions = []storage.DeletionDecision

	evict := storage.DeletionDecision{Action: storage.ActionEvict, Reason: controlplanev1.StorageEvacuatingReason, Acquire: true}
	queued := storage.DeletionDecision{Action: storage.ActionWait, Reason: controlplanev1.StorageWaitingForLeaseReason}
	blocked := storage.DeletionDecision{Action: storage.ActionWait, Reason: controlplanev1.StorageEvacuationBlockedReason}
	yield := storage.DeletionDecision{Action: storage.ActionYield, Reason: controlplanev1.StorageEvacuationBlockedReason}
	drain := storage.DeletionDecision{Action: storage.ActionAllowDrain, Reason: controlplanev1.StorageEvacuatedReason}
	drainWithLease := storage.DeletionDecision{Action: drain.Action, Reason: drain.Reason, Acquire: true}
	skippingInstanceManagers := func(decision storage.DeletionDecision) storage.DeletionDecision {
		decision.SkipInstanceManagers = true

		return decision
	}

	// Nodes a and b share a volume, c has the only replica of another, and "idle" and "spare" hold nothing.
	base := all(addNodes("idle spare"), volume("ab", "a b"), volume("c", "c"))
	immovable := all(volume("local", "a"), strictLocal)
	budgetOfTwo := func(c *cluster) { c.request.Policy.MaxConcurrentDisruptions = 2 }
	controlPlane := func(d *storage.Deletion) { d.ControlPlane = true }
	terminating := func(d *storage.Deletion) { d.Terminating = true }
	upgrading := func(node string) entries { return entries{node: {Node: node}} }
	evacuating := func(node string) entries { return entries{node: {Node: node, Evacuating: true}} }
	copyingToB := all(volume("copy", "c b"), attachedTo("c"), rebuildingOn("b"), evicting("c"))

	for name, test := range map[string]struct {
		given    given
		deleting string // the nodes, in the order of want
		change   func(*storage.Deletion)
		entries  entries // of the disruption lease
		want     decisions
	}{
		"one at a time":                   {deleting: "a b c", want: decisions{evict, queued, queued}},
		"budget of two":                   {given: given{budgetOfTwo}, deleting: "a c b", want: decisions{evict, evict, queued}},
		"a blocked deletion is passed":    {given: given{immovable}, deleting: "a c", want: decisions{blocked, evict}},
		"a blocked evacuation yields":     {given: given{immovable}, deleting: "a", entries: evacuating("a"), want: decisions{yield}},
		"a drained evacuation does not":   {given: given{immovable, afterTheDrain}, deleting: "a", entries: evacuating("a"), want: decisions{blocked}},
		"blocked despite an evacuation":   {given: given{immovable}, deleting: "a", entries: evacuating("c"), want: decisions{blocked}},
		"an upgrade uses the budget":      {deleting: "a", entries: upgrading("c"), want: decisions{queued}},
		"an upgrade without data":         {deleting: "a", entries: upgrading("idle"), want: decisions{evict}},
		"its own upgrade is replaced":     {deleting: "a", entries: upgrading("a"), want: decisions{evict}},
		"an evacuated entry counts":       {deleting: "a", entries: evacuating("idle"), want: decisions{queued}},
		"it keeps its entry":              {deleting: "idle", entries: evacuating("idle"), want: decisions{drainWithLease}},
		"an empty worker does not queue":  {deleting: "a idle", want: decisions{evict, drain}},
		"a node that is down does not":    {given: given{nodeDown("a")}, deleting: "c a", want: decisions{evict, skippingInstanceManagers(drain)}},
		"pre-terminate evicts too":        {deleting: "a idle", change: terminating, want: decisions{evict, terminate}},
		"no Node":                         {deleting: "a", change: func(d *storage.Deletion) { d.Request.Node = "" }, want: decisions{terminate}},
		"strategy None":                   {given: given{strategy("None")}, deleting: "c", want: decisions{terminate}},
		"no spare node":                   {given: given{volume("all", "a b c idle spare")}, deleting: "a", want: decisions{{Action: storage.ActionWait, Reason: controlplanev1.StorageWaitingForCapacityReason}}},
		"missing objects":                 {given: given{noVolumes}, deleting: "a", want: decisions{waitUntilKnown}},
		"loss accepted":                   {given: given{strictLocal, acceptLoss("c")}, deleting: "c", want: decisions{skippingInstanceManagers(drainWithLease)}},
		"replica on a deleted Node":       {given: given{waitHealthy, volume("old", "a b spare"), nodeDeleted("spare"), minHealthy(1)}, deleting: "a", want: decisions{skippingInstanceManagers(drainWithLease)}},
		"WaitHealthy keeps one copy":      {given: given{waitHealthy, budgetOfTwo}, deleting: "a b", want: decisions{drainWithLease, queued}},
		"target of a manual eviction":     {given: given{copyingToB}, deleting: "b", entries: upgrading("idle"), want: decisions{blocked}},
		"target of another evacuation":    {given: given{copyingToB}, deleting: "b", entries: evacuating("c"), want: decisions{queued}},
		"its own entry is not the cause":  {given: given{copyingToB}, deleting: "b", entries: evacuating("b"), want: decisions{yield}},
		"one control-plane entry":         {deleting: "idle", change: controlPlane, entries: entries{"spare": {Node: "spare", ControlPlane: true}}, want: decisions{queued}},
		"a worker ignores that entry":     {deleting: "a", entries: entries{"spare": {Node: "spare", ControlPlane: true}}, want: decisions{evict}},
		"an empty control plane proceeds": {deleting: "idle", change: controlPlane, entries: evacuating("a"), want: decisions{drainWithLease}},
		"one with data needs the budget":  {deleting: "c", change: controlPlane, entries: evacuating("a"), want: decisions{queued}},
	} {
		t.Run(name, func(t *testing.T) {
			c := given{base, all(test.given...)}.build()

			var deletions []storage.Deletion

			for node := range strings.FieldsSeq(test.deleting) {
				d := storage.Deletion{Machine: node, Request: c.request}
				if d.Request.Node = node; test.change != nil {
					test.change(&d)
				}

				deletions = append(deletions, d)
			}

			var got decisions
			for _, decision := range c.state().Cluster().PlanDeletions(deletions, test.entries) {
				got = append(got, essentials(decision))
			}

			check.Equal(t, test.want, got)
		})
	}
}

// A cached state of Longhorn is enough to continue what a deletion is already doing. Starting or undoing an evacuation,
// starting the drain and terminating the Machine need a fresh read. A replica on each of the three nodes blocks the
// deletion, because it has nowhere to move.
func TestEachNewStepOfAMachineDeletionRequiresUncachedLonghornState(t *testing.T) {
	leaseHeldByA := entries{"a": {Node: "a", Evacuating: true}}

	for name, test := range map[string]struct {
		given           given
		entries         entries
		terminating     bool
		needsFreshState bool
	}{
		"blocked":                    {given: given{fromCache, volumeOn("a b c")}, needsFreshState: false},
		"the evacuation starts":      {given: given{fromCache, volumeOn("a b")}, needsFreshState: true},
		"the evacuation runs":        {given: given{fromCache, volumeOn("a b")}, entries: leaseHeldByA, needsFreshState: false},
		"the evacuation is undone":   {given: given{fromCache, volumeOn("a b c")}, entries: leaseHeldByA, needsFreshState: true},
		"the drain starts":           {given: given{fromCache}, entries: leaseHeldByA, needsFreshState: true},
		"the drain runs":             {given: given{fromCache, afterTheDrain}, entries: leaseHeldByA, needsFreshState: false},
		"the Machine is terminated":  {given: given{fromCache, afterTheDrain}, entries: leaseHeldByA, terminating: true, needsFreshState: true},
		"the state is already fresh": {given: given{afterTheDrain}, entries: leaseHeldByA, terminating: true, needsFreshState: false},
	} {
		t.Run(name, func(t *testing.T) {
			c := test.given.build()
			decision := c.state().Cluster().PlanDeletions([]storage.Deletion{{Machine: "a", Request: c.request, Terminating: test.terminating}}, test.entries)[0]

			check.EqualIn(t, name, test.needsFreshState, decision.NeedsFreshState)
		})
	}
}

// Machine other holds the disruption lease, so two deletions of a node with data wait. The second one's message names
// the holder and its own position.
func TestWaitingDeletionReportsItsQueuePosition(t *testing.T) {
	c := given{volumeOn("a b")}.build()
	deletions := []storage.Deletion{{Machine: "first", Request: c.request}, {Machine: "second", Request: c.request}}
	decisions := c.state().Cluster().PlanDeletions(deletions, entries{"other": {Evacuating: true}})

	check.Equal(t, "Waiting for the disruption lease held by other (position 2 in the queue)", decisions[1].Message)
}

// A deleted Machine without a Node reference may still have had a Node with data. If so, it waits while Longhorn is
// unreadable. It is terminated if it was never provisioned, or if Longhorn shows that it holds nothing.
func TestMachineWithoutANodeRefWaitsForUnreadableStorageOnlyIfItMayHaveANode(t *testing.T) {
	unreadable := longhorn.Unreadable(errors.New("timeout"))

	for name, test := range map[string]struct {
		state       *longhorn.State
		mayHaveNode bool
		want        storage.DeletionDecision
	}{
		"unreadable":        {state: unreadable, mayHaveNode: true, want: waitUntilKnown},
		"never provisioned": {state: unreadable, want: terminate},
		"no matching Node":  {state: given{}.build().state(), mayHaveNode: true, want: terminate},
		"not installed":     {state: longhorn.NotInstalled(), mayHaveNode: true, want: terminate},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, essentials(test.state.Cluster().PlanDeletions([]storage.Deletion{{MayHaveNode: test.mayHaveNode}}, nil)[0]))
		})
	}
}
