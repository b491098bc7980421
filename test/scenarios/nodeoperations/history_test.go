// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"encoding/json"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// history returns the entries that the history command prints.
func (c *cluster) history(args ...string) []controlplanev1.HistoryEntry {
	var printed struct {
		Entries []controlplanev1.HistoryEntry `json:"entries"`
	}

	output := c.run(append([]string{"history", "-o", "json"}, args...)...)
	c.Expect(json.Unmarshal([]byte(output), &printed)).To(Succeed(), output)

	return printed.Entries
}

// This test moves the cluster, so it is not parallel. Only the pages can carry the entries of the deleted Machine w1.
func TestHistoryGivesTheTrueTimelineAfterADeletionAndAMove(t *testing.T) {
	const next = "v1.14.2"

	c := newCluster(t, shape{workers: 2, talos: talos114})
	c.Watch.Pause(invariants.Disturbances)

	began := time.Now().Truncate(time.Second)
	nodeName := c.nodeName("w1")

	// The history has whole seconds, so only those order the entries of different controllers.
	awaitNextSecond := func() {
		c.Eventually(time.Now).Should(BeTemporally(">=", time.Now().Truncate(time.Second).Add(time.Second)))
	}

	m, moveBack := newMover(c, nil)
	defer moveBack()

	c.Step("a patch", func() {
		c.Create(builder.Patch(scenario.Cluster, "sysctls", builder.Sysctl("fs.aio-max-nr", "65537")))
		c.configured(ContainSubstring("65537"), c.all()...)
	})
	c.Step("a failed and a good upgrade", func() {
		c.Node("w1").SetFaults(talossim.Faults{BootFails: ":" + next})
		c.setTarget(nodeops.System{Version: next}, "w1")
		c.reports(controlplanev1.OperationFailedReason, "The rollout is stopped")
		c.Node("w1").SetFaults(talossim.Faults{})
		awaitNextSecond()

		output, exit := c.Ichor("retry", "w1")
		c.Expect(exit).To(BeZero(), output)
		c.upgraded(next, "w1")
	})
	c.Step("a deletion that needs a consent", func() {
		c.putLocalVolume("scratch", "w1")
		c.StartDeletion(&clusterv1.Machine{}, "w1")
		c.Eventually(c.holdOf).WithArguments("w1").Should(ContainSubstring("ichor accept"))
		c.reports(controlplanev1.StorageEvacuationBlockedReason)
		awaitNextSecond()
		c.Accept(c.holdOf("w1"))
		c.Gone(&clusterv1.Machine{}, "w1")
		c.Gone(&controlplanev1.TalosNode{}, "w1")
		c.workers = []string{"w2"}
	})

	before := c.history()

	m.move(func() {})
	c.linked()
	c.upToDate()
	c.Expect(c.history()).To(Equal(before), "the move has neither lost nor added an entry")

	entries := c.history("w1")
	t.Log(c.run("history"))
	c.Expect(c.history(nodeName)).To(Equal(entries))
	c.Expect(xslices.Map(entries, func(entry controlplanev1.HistoryEntry) string { return entry.Kind + " " + entry.Result })).To(HaveExactElements(
		"Config Succeeded", "Upgrade Failed", "Retry ", "Upgrade Succeeded", "Delete Succeeded", "Consent Accepted"))

	patch, failed, retry, upgrade, deletion, consent := entries[0], entries[1], entries[2], entries[3], entries[4], entries[5]
	c.Expect(entries).To(HaveEach(HaveField("StartTime.Time", And(BeTemporally(">=", began), BeTemporally("<=", time.Now())))))
	c.Expect(patch).To(And(HaveField("Cause", "TalosConfigPatch sysctls"), HaveField("DownSeconds", BeZero())))
	c.Expect(failed.Message).To(ContainSubstring("the node rolled back to Talos " + talos114))
	c.Expect(upgrade.Cause).To(Equal("TalosClusterConfig " + scenario.Cluster + ": Talos " + next))
	c.Expect([]int32{failed.DownSeconds, upgrade.DownSeconds}).To(HaveEach(BeNumerically(">", 0)))
	c.Expect([]string{retry.RequestedBy, consent.RequestedBy}).To(HaveEach(Not(BeEmpty())))
	c.Expect(deletion.BlockedBy).To(ContainSubstring("default/scratch"))
	c.Expect(c.history("w2")).To(ConsistOf(HaveField("Cause", "TalosConfigPatch sysctls")))
}
