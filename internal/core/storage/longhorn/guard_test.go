// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// addedAgain makes the disk of node a ready under a second record, as after mounting it at another path.
func addedAgain(on, name string) change {
	return node(on, func(n *longhorn.Node) {
		n.Spec.Disks[name] = longhorn.DiskSpec{Path: "/var/mnt/old", AllowScheduling: true}
		n.Status.DiskStatus[name] = longhorn.DiskStatus{UUID: "a/disk", Conditions: ready()}
	})
}

// justRebooted leaves the node's disks as they were reported before, although its manager has long been ready.
func justRebooted(on string) change {
	return all(managerReadyFor(on, time.Hour), func(c *cluster) {
		pod := find(c.InstanceManagerPods, func(p longhorn.Pod) bool { return p.Spec.NodeName == on })
		pod.Status.Conditions[0].LastTransitionTime = metav1.NewTime(c.ReadAt.Add(-20 * time.Second))
	})
}

func TestRecoveryKeepsTheReplicasOfAMovedDisk(t *testing.T) {
	returned := all(reinstalled("a"), wiped("a"))
	onB := replica("a", func(r *longhorn.Replica) { r.Spec.NodeID = "b" })

	for name, test := range map[string]struct {
		given given
		want  string
	}{
		"under a later name":     {given{data("a"), returned, addedAgain("a", "old")}, "forget a/disk, pending"},
		"under an earlier name":  {given{data("a"), returned, addedAgain("a", "aaa")}, "forget a/disk, pending"},
		"the other is deleted":   {given{data("a b"), deleted("b"), returned, addedAgain("a", "old")}, "forget a/disk, pending"},
		"to another node":        {given{data("a"), returned, addedAgain("b", "old"), onB}, "forget a/disk, pending"},
		"to a node that is down": {given{data("a"), returned, addedAgain("b", "old"), onB, down("b")}, "pending"},
		"the record is cleared":  {given{data("a"), reinstalled("a"), newDisk("a"), addedAgain("a", "old")}, "annotate a=, pending"},
	} {
		check.EqualIn(t, name, test.want, describeRecovery(test.given.build().state().PlanRecovery()))
	}
}

func TestDiskThatWasNotSampledSinceARebootProvesNothing(t *testing.T) {
	for name, given := range map[string]given{
		"it is no survivor": {data("a b"), reinstalled("a"), justRebooted("a")},
		"it is no copy":     {data("a b"), reinstalled("a"), wiped("a"), justRebooted("b")},
	} {
		check.EqualIn(t, name, "pending", describeRecovery(given.build().state().PlanRecovery()))
	}

	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"deletion": {given{data("a b"), waitHealthy, justRebooted("b")}, outdated + " Infeasible", "instance manager has run for a minute on node b"},
	})
}

func TestDeletionOfReplicasIsAdvisedOnlyFromALiveStateThatPassesTheGuard(t *testing.T) {
	lost := all(data("a b"), wiped("a"))

	for name, test := range map[string]struct {
		given   given
		want    string
		deletes bool
	}{
		"live":            {given{lost}, "longhorndiskuuid=a/disk", true},
		"cached":          {given{lost, func(c *cluster) { c.Cached = true }}, "storage check --node a --for delete", false},
		"dump":            {given{lost, func(c *cluster) { c.Dump = true }}, "storage check --node a --for delete", false},
		"frozen status":   {given{lost, attached("c"), managerDown("c")}, "not running on node c", false},
		"unsampled copy":  {given{lost, justRebooted("b")}, "keep its replicas for now", false},
		"a last replica":  {given{lost, volume("only", "a")}, "last replica on it: only", false},
		"moved, not lost": {given{lost, addedAgain("a", "aaa")}, "has moved to /var/mnt/old on node a", false},
	} {
		advice := strings.Join(test.given.build().state().ChangedDisks("a"), "\n")
		if !strings.Contains(advice, test.want) || strings.Contains(advice, "delete replicas") != test.deletes {
			t.Errorf("%s: got %q", name, advice)
		}
	}
}

func TestEraseNeedsOneCopyOnAnotherNode(t *testing.T) {
	const last = "blocked NoHealthyReplicaElsewhere"

	swapped := all(data("b"), wiped("a"), wiped("b"))

	checkVerdicts(t, (*longhorn.State).Erase, map[string]verdictCase{
		"one is enough":        {given{data("a b c"), failed("b")}, "ok", ""},
		"only replica":         {given{data("a")}, last, "no complete replica on another ready disk"},
		"both on the node":     {given{data("a a")}, last, "data"},
		"the other goes too":   {given{data("a b"), disrupted("b")}, last, "data"},
		"the other is wiped":   {given{data("a b"), wiped("b")}, last, "data"},
		"never attached":       {given{data("a"), empty("a")}, "ok", ""},
		"loss accepted":        {given{data("a"), acceptLoss("data")}, "ok", "was accepted"},
		"sharded":              {given{sharded("a b c", 1), down("b")}, "blocked ShardGroupNotTolerant", "would lose 2 shards"},
		"may have moved here":  {given{swapped}, "blocked DiskChanged", "accept-data-loss"},
		"is not on this node":  {given{data("b"), wiped("b")}, "ok", ""},
		"is on a known disk":   {given{data("b"), failed("b"), wiped("a")}, "ok", ""},
		"moved, loss accepted": {given{swapped, acceptLoss("data")}, "ok", "was accepted"},
	})
	checkVerdicts(t, (*longhorn.State).Delete, map[string]verdictCase{
		"deletion": {given{swapped}, "blocked DiskChanged Infeasible", "has not identified"},
	})
}

func TestSalvagedReplicaIsNoCopyUntilItHasServed(t *testing.T) {
	history := func(healthy, failed string) change {
		return replica("b", func(r *longhorn.Replica) {
			merge(r, `{"spec": {"lastHealthyAt": %q, "lastFailedAt": %q}}`, healthy, failed)
		})
	}

	for name, test := range map[string]struct {
		replica change
		counts  bool
	}{
		"salvaged":            {history(earlier, later), false},
		"it has served since": {history(later, earlier), true},
		"an engine uses it":   {all(history(earlier, later), attached("c")), true},
	} {
		c := given{data("a b"), test.replica, failed("a"), down("a")}.build()
		check.EqualIn(t, name, test.counts, c.state().Delete(c.request).OK())
		check.EqualIn(t, name, test.counts, c.state().Erase(c.request).OK())
	}
}
