// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

type holders = map[string]storage.Holder

func describeStep(step storage.Step) string {
	text := string(step.Action) + " " + step.Reason

	if step.Acquire {
		text += " +lease"
	}

	if step.SkipInstanceManagers {
		text += " +skip"
	}

	return text
}

func TestDeletionsRespectTheLimitOnConcurrentStorageDisruptions(t *testing.T) {
	const (
		evict, drain, terminate = "Evict Evacuating +lease", "AllowDrain Evacuated", "AllowTermination Evacuated"
		queued, blocked         = "Wait WaitingForDisruptionLease", "Wait EvacuationBlocked"
	)

	// Nodes a and b share a volume, c has the only replica of another, and "idle" and "spare" hold nothing.
	base := all(addNodes("idle spare"), volume("ab", "a b"), volume("c", "c"))
	immovable := all(volume("local", "a"), strictLocal)
	budgetOfTwo := func(c *cluster) { c.request.Policy.MaxConcurrentDisruptions = 2 }
	controlPlane := func(d *storage.Deletion) { d.ControlPlane = true }
	terminating := func(d *storage.Deletion) { d.Terminating = true }
	upgrading := func(node string) holders { return holders{node: {Node: node}} }
	evacuating := func(node string) holders { return holders{node: {Node: node, Evacuating: true}} }
	copyingToB := all(volume("copy", "c b"), attached("c"), rebuilding("b"), evicting("c"))

	for name, test := range map[string]struct {
		given   given
		nodes   string
		change  func(*storage.Deletion)
		holders holders
		want    []string
	}{
		"one at a time":                   {nil, "a b c", nil, nil, []string{evict, queued, queued}},
		"budget of two":                   {given{budgetOfTwo}, "a c b", nil, nil, []string{evict, evict, queued}},
		"a blocked deletion is passed":    {given{immovable}, "a c", nil, nil, []string{blocked, evict}},
		"a blocked holder yields":         {given{immovable}, "a", nil, evacuating("a"), []string{"Yield EvacuationBlocked"}},
		"a drained holder does not":       {given{immovable, drained}, "a", nil, evacuating("a"), []string{blocked}},
		"blocked despite an evacuation":   {given{immovable}, "a", nil, evacuating("c"), []string{blocked}},
		"an upgrade uses the budget":      {nil, "a", nil, upgrading("c"), []string{queued}},
		"an upgrade without data":         {nil, "a", nil, upgrading("idle"), []string{evict}},
		"its own upgrade is replaced":     {nil, "a", nil, upgrading("a"), []string{evict}},
		"an evacuated holder counts":      {nil, "a", nil, evacuating("idle"), []string{queued}},
		"it keeps its entry":              {nil, "idle", nil, evacuating("idle"), []string{drain + " +lease"}},
		"an empty worker does not queue":  {nil, "a idle", nil, nil, []string{evict, drain}},
		"a node that is down does not":    {given{down("a")}, "c a", nil, nil, []string{evict, drain + " +skip"}},
		"pre-terminate evicts too":        {nil, "a idle", terminating, nil, []string{evict, terminate}},
		"no Node":                         {nil, "a", func(d *storage.Deletion) { d.Request.Node = "" }, nil, []string{terminate}},
		"strategy None":                   {given{strategy("None")}, "c", nil, nil, []string{terminate}},
		"no spare node":                   {given{volume("all", "a b c idle spare")}, "a", nil, nil, []string{"Wait WaitingForCapacity"}},
		"missing objects":                 {given{noVolumes}, "a", nil, nil, []string{"Wait StorageUnknown"}},
		"loss accepted":                   {given{strictLocal, acceptLoss("c")}, "c", nil, nil, []string{drain + " +lease +skip"}},
		"replica on a deleted Node":       {given{waitHealthy, volume("old", "a b spare"), deleted("spare"), minHealthy(1)}, "a", nil, nil, []string{drain + " +lease +skip"}},
		"WaitHealthy keeps one copy":      {given{waitHealthy, budgetOfTwo}, "a b", nil, nil, []string{drain + " +lease", queued}},
		"target of a manual eviction":     {given{copyingToB}, "b", nil, upgrading("idle"), []string{blocked}},
		"target of another evacuation":    {given{copyingToB}, "b", nil, evacuating("c"), []string{queued}},
		"its own entry is not the cause":  {given{copyingToB}, "b", nil, evacuating("b"), []string{"Yield EvacuationBlocked"}},
		"one control-plane entry":         {nil, "idle", controlPlane, holders{"spare": {Node: "spare", ControlPlane: true}}, []string{queued}},
		"a worker ignores that entry":     {nil, "a", nil, holders{"spare": {Node: "spare", ControlPlane: true}}, []string{evict}},
		"an empty control plane proceeds": {nil, "idle", controlPlane, evacuating("a"), []string{drain + " +lease"}},
		"one with data needs the budget":  {nil, "c", controlPlane, evacuating("a"), []string{queued}},
	} {
		t.Run(name, func(t *testing.T) {
			c := given{base, all(test.given...)}.build()

			var deletions []storage.Deletion

			for node := range strings.FieldsSeq(test.nodes) {
				d := storage.Deletion{Machine: node, Request: c.request}
				if d.Request.Node = node; test.change != nil {
					test.change(&d)
				}

				deletions = append(deletions, d)
			}

			var got []string
			for _, step := range c.state().Cluster().PlanDeletions(deletions, test.holders) {
				got = append(got, describeStep(step))
			}

			check.Equal(t, test.want, got)
		})
	}
}

func TestEachNewStepOfAMachineDeletionRequiresUncachedLonghornState(t *testing.T) {
	cached := func(c *cluster) { c.Cached = true }
	own := holders{"a": {Node: "a", Evacuating: true}}

	for name, test := range map[string]struct {
		given       given
		holders     holders
		terminating bool
		want        bool
	}{
		"blocked":                    {given{cached, data("a b c")}, nil, false, false},
		"the evacuation starts":      {given{cached, data("a b")}, nil, false, true},
		"the evacuation runs":        {given{cached, data("a b")}, own, false, false},
		"the evacuation is undone":   {given{cached, data("a b c")}, own, false, true},
		"the drain starts":           {given{cached}, own, false, true},
		"the drain runs":             {given{cached, drained}, own, false, false},
		"the Machine is terminated":  {given{cached, drained}, own, true, true},
		"the state is already fresh": {given{drained}, own, true, false},
	} {
		c := test.given.build()
		step := c.state().Cluster().PlanDeletions([]storage.Deletion{{Machine: "a", Request: c.request, Terminating: test.terminating}}, test.holders)[0]

		check.EqualIn(t, name, test.want, step.NeedsFreshState)
	}
}

func TestWaitingDeletionReportsItsQueuePosition(t *testing.T) {
	c := given{data("a b")}.build()
	deletions := []storage.Deletion{{Machine: "first", Request: c.request}, {Machine: "second", Request: c.request}}
	steps := c.state().Cluster().PlanDeletions(deletions, holders{"other": {Evacuating: true}})

	check.Equal(t, "Waiting for the disruption lease held by other (position 2 in the queue)", steps[1].Message)
}

func TestStorageIsCheckedWhenDeletingAMachineWithoutANodeRef(t *testing.T) {
	unreadable := longhorn.Unreadable(errors.New("timeout"))

	for name, test := range map[string]struct {
		state       *longhorn.State
		mayHaveNode bool
		want        string
	}{
		"unreadable":        {unreadable, true, "Wait StorageUnknown"},
		"never provisioned": {unreadable, false, "AllowTermination Evacuated"},
		"no matching Node":  {given{}.build().state(), true, "AllowTermination Evacuated"},
		"not installed":     {longhorn.NotInstalled(), true, "AllowTermination Evacuated"},
	} {
		check.EqualIn(t, name, test.want, describeStep(test.state.Cluster().PlanDeletions([]storage.Deletion{{MayHaveNode: test.mayHaveNode}}, nil)[0]))
	}
}
