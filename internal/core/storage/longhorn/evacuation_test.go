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

type holders = map[string]storage.Holder

// decisionOf keeps the fields of a step that the tests compare.
func decisionOf(step storage.Step) storage.Step {
	return storage.Step{Action: step.Action, Reason: step.Reason, Acquire: step.Acquire, SkipInstanceManagers: step.SkipInstanceManagers}
}

var (
	terminate      = storage.Step{Action: storage.StepAllowTermination, Reason: controlplanev1.StorageEvacuatedReason}
	waitUntilKnown = storage.Step{Action: storage.StepWait, Reason: controlplanev1.StorageUnknownReason}
)

// The limit is one node with data, unless a case raises it. A deletion that yields gives up its entry in the disruption lease.
func TestDeletionsRespectTheLimitOnConcurrentStorageDisruptions(t *testing.T) {
	type steps = []storage.Step

	evict := storage.Step{Action: storage.StepEvict, Reason: controlplanev1.StorageEvacuatingReason, Acquire: true}
	queued := storage.Step{Action: storage.StepWait, Reason: controlplanev1.StorageWaitingForLeaseReason}
	blocked := storage.Step{Action: storage.StepWait, Reason: controlplanev1.StorageEvacuationBlockedReason}
	yield := storage.Step{Action: storage.StepYield, Reason: controlplanev1.StorageEvacuationBlockedReason}
	drain := storage.Step{Action: storage.StepAllowDrain, Reason: controlplanev1.StorageEvacuatedReason}
	drainWithLease := storage.Step{Action: drain.Action, Reason: drain.Reason, Acquire: true}
	skippingInstanceManagers := func(step storage.Step) storage.Step {
		step.SkipInstanceManagers = true

		return step
	}

	// Nodes a and b share a volume, c has the only replica of another, and "idle" and "spare" hold nothing.
	base := all(addNodes("idle spare"), volume("ab", "a b"), volume("c", "c"))
	immovable := all(volume("local", "a"), strictLocal)
	budgetOfTwo := func(c *cluster) { c.request.Policy.MaxConcurrentDisruptions = 2 }
	controlPlane := func(d *storage.Deletion) { d.ControlPlane = true }
	terminating := func(d *storage.Deletion) { d.Terminating = true }
	upgrading := func(node string) holders { return holders{node: {Node: node}} }
	evacuating := func(node string) holders { return holders{node: {Node: node, Evacuating: true}} }
	copyingToB := all(volume("copy", "c b"), attachedTo("c"), rebuildingOn("b"), evicting("c"))

	for name, test := range map[string]struct {
		given    given
		deleting string // the nodes, in the order of want
		change   func(*storage.Deletion)
		holders  holders // of the disruption lease
		want     steps
	}{
		"one at a time":                   {deleting: "a b c", want: steps{evict, queued, queued}},
		"budget of two":                   {given: given{budgetOfTwo}, deleting: "a c b", want: steps{evict, evict, queued}},
		"a blocked deletion is passed":    {given: given{immovable}, deleting: "a c", want: steps{blocked, evict}},
		"a blocked holder yields":         {given: given{immovable}, deleting: "a", holders: evacuating("a"), want: steps{yield}},
		"a drained holder does not":       {given: given{immovable, afterTheDrain}, deleting: "a", holders: evacuating("a"), want: steps{blocked}},
		"blocked despite an evacuation":   {given: given{immovable}, deleting: "a", holders: evacuating("c"), want: steps{blocked}},
		"an upgrade uses the budget":      {deleting: "a", holders: upgrading("c"), want: steps{queued}},
		"an upgrade without data":         {deleting: "a", holders: upgrading("idle"), want: steps{evict}},
		"its own upgrade is replaced":     {deleting: "a", holders: upgrading("a"), want: steps{evict}},
		"an evacuated holder counts":      {deleting: "a", holders: evacuating("idle"), want: steps{queued}},
		"it keeps its entry":              {deleting: "idle", holders: evacuating("idle"), want: steps{drainWithLease}},
		"an empty worker does not queue":  {deleting: "a idle", want: steps{evict, drain}},
		"a node that is down does not":    {given: given{nodeDown("a")}, deleting: "c a", want: steps{evict, skippingInstanceManagers(drain)}},
		"pre-terminate evicts too":        {deleting: "a idle", change: terminating, want: steps{evict, terminate}},
		"no Node":                         {deleting: "a", change: func(d *storage.Deletion) { d.Request.Node = "" }, want: steps{terminate}},
		"strategy None":                   {given: given{strategy("None")}, deleting: "c", want: steps{terminate}},
		"no spare node":                   {given: given{volume("all", "a b c idle spare")}, deleting: "a", want: steps{{Action: storage.StepWait, Reason: controlplanev1.StorageWaitingForCapacityReason}}},
		"missing objects":                 {given: given{noVolumes}, deleting: "a", want: steps{waitUntilKnown}},
		"loss accepted":                   {given: given{strictLocal, acceptLoss("c")}, deleting: "c", want: steps{skippingInstanceManagers(drainWithLease)}},
		"replica on a deleted Node":       {given: given{waitHealthy, volume("old", "a b spare"), nodeDeleted("spare"), minHealthy(1)}, deleting: "a", want: steps{skippingInstanceManagers(drainWithLease)}},
		"WaitHealthy keeps one copy":      {given: given{waitHealthy, budgetOfTwo}, deleting: "a b", want: steps{drainWithLease, queued}},
		"target of a manual eviction":     {given: given{copyingToB}, deleting: "b", holders: upgrading("idle"), want: steps{blocked}},
		"target of another evacuation":    {given: given{copyingToB}, deleting: "b", holders: evacuating("c"), want: steps{queued}},
		"its own entry is not the cause":  {given: given{copyingToB}, deleting: "b", holders: evacuating("b"), want: steps{yield}},
		"one control-plane entry":         {deleting: "idle", change: controlPlane, holders: holders{"spare": {Node: "spare", ControlPlane: true}}, want: steps{queued}},
		"a worker ignores that entry":     {deleting: "a", holders: holders{"spare": {Node: "spare", ControlPlane: true}}, want: steps{evict}},
		"an empty control plane proceeds": {deleting: "idle", change: controlPlane, holders: evacuating("a"), want: steps{drainWithLease}},
		"one with data needs the budget":  {deleting: "c", change: controlPlane, holders: evacuating("a"), want: steps{queued}},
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

			var got steps
			for _, step := range c.state().Cluster().PlanDeletions(deletions, test.holders) {
				got = append(got, decisionOf(step))
			}

			check.Equal(t, test.want, got)
		})
	}
}

func TestEachNewStepOfAMachineDeletionRequiresUncachedLonghornState(t *testing.T) {
	leaseHeldByA := holders{"a": {Node: "a", Evacuating: true}}

	for name, test := range map[string]struct {
		given           given
		holders         holders
		terminating     bool
		needsFreshState bool
	}{
		"blocked":                    {given: given{fromCache, volumeOn("a b c")}, needsFreshState: false},
		"the evacuation starts":      {given: given{fromCache, volumeOn("a b")}, needsFreshState: true},
		"the evacuation runs":        {given: given{fromCache, volumeOn("a b")}, holders: leaseHeldByA, needsFreshState: false},
		"the evacuation is undone":   {given: given{fromCache, volumeOn("a b c")}, holders: leaseHeldByA, needsFreshState: true},
		"the drain starts":           {given: given{fromCache}, holders: leaseHeldByA, needsFreshState: true},
		"the drain runs":             {given: given{fromCache, afterTheDrain}, holders: leaseHeldByA, needsFreshState: false},
		"the Machine is terminated":  {given: given{fromCache, afterTheDrain}, holders: leaseHeldByA, terminating: true, needsFreshState: true},
		"the state is already fresh": {given: given{afterTheDrain}, holders: leaseHeldByA, terminating: true, needsFreshState: false},
	} {
		t.Run(name, func(t *testing.T) {
			c := test.given.build()
			step := c.state().Cluster().PlanDeletions([]storage.Deletion{{Machine: "a", Request: c.request, Terminating: test.terminating}}, test.holders)[0]

			check.EqualIn(t, name, test.needsFreshState, step.NeedsFreshState)
		})
	}
}

func TestWaitingDeletionReportsItsQueuePosition(t *testing.T) {
	c := given{volumeOn("a b")}.build()
	deletions := []storage.Deletion{{Machine: "first", Request: c.request}, {Machine: "second", Request: c.request}}
	steps := c.state().Cluster().PlanDeletions(deletions, holders{"other": {Evacuating: true}})

	check.Equal(t, "Waiting for the disruption lease held by other (position 2 in the queue)", steps[1].Message)
}

func TestMachineWithoutANodeRefWaitsForUnreadableStorageOnlyIfItMayHaveANode(t *testing.T) {
	unreadable := longhorn.Unreadable(errors.New("timeout"))

	for name, test := range map[string]struct {
		state       *longhorn.State
		mayHaveNode bool
		want        storage.Step
	}{
		"unreadable":        {state: unreadable, mayHaveNode: true, want: waitUntilKnown},
		"never provisioned": {state: unreadable, want: terminate},
		"no matching Node":  {state: given{}.build().state(), mayHaveNode: true, want: terminate},
		"not installed":     {state: longhorn.NotInstalled(), mayHaveNode: true, want: terminate},
	} {
		t.Run(name, func(t *testing.T) {
			check.EqualIn(t, name, test.want, decisionOf(test.state.Cluster().PlanDeletions([]storage.Deletion{{MayHaveNode: test.mayHaveNode}}, nil)[0]))
		})
	}
}
