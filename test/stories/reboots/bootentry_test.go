// SPDX-License-Identifier: Apache-2.0

package reboots_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func withEachBootLoader(t *testing.T, test func(*bubble.Cluster, *talossim.Node)) {
	t.Helper()
	t.Parallel()

	for name, uki := range map[string]bool{"sd-boot": true, "GRUB": false} {
		t.Run(name, func(t *testing.T) {
			bubble.Shape{Workers: 1, UKI: uki}.Run(t, func(c *bubble.Cluster) { test(c, c.Node("w1")) })
		})
	}
}

func awaitConsoleHint(c *bubble.Cluster) {
	c.Reports(bubble.Stuck, "has not returned", "choose the previous entry in the boot menu, Talos "+bubble.TalosFirst)
}

func expectBootEntries(c *bubble.Cluster, node *talossim.Node, want ...string) {
	byDefault, other := node.BootEntries()
	c.Expect([]string{byDefault, other}).To(Equal(want))
}

// The new image hangs at boot, and the user boots the previous entry from the console, as the message says. Ichor must
// make that entry the default, so that a crash and a retry never overwrite the only image that boots.
func TestNodeThatIsRescuedAsPrintedKeepsAnImageThatBoots(t *testing.T) {
	withEachBootLoader(t, func(c *bubble.Cluster, node *talossim.Node) {
		node.SetFaults(talossim.Faults{BootHangs: onTarget})
		c.SetTalos("w1", bubble.TalosNext)

		for range 2 {
			awaitConsoleHint(c)
			bubble.Must(node.BootOtherEntry(c.Ctx))
			c.Stops("booted from its previous entry")
			expectBootEntries(c, node, bubble.TalosFirst, bubble.TalosNext)

			bubble.Must(node.Crash(c.Ctx))
			c.RunFor(time.Minute)
			run(c, "retry", "w1")
		}

		c.Repair()
		c.Converge()
		expectBootEntries(c, node, bubble.TalosNext, bubble.TalosFirst)
	})
}

// The user aborts a hung upgrade and boots the previous entry while no manager runs, so the default entry is still the
// broken image. The plan must warn, and the retry must keep the working image as the other entry.
func TestDefaultEntryIsRestoredBeforeTheNextInstallIfTheRescueFollowsAnAbort(t *testing.T) {
	withEachBootLoader(t, func(c *bubble.Cluster, node *talossim.Node) {
		node.SetFaults(talossim.Faults{BootHangs: onTarget})
		c.SetTalos("w1", bubble.TalosNext)
		awaitConsoleHint(c)

		run(c, "abort", "w1")
		c.Stops("aborted at step Reboot: the node has not returned")

		// No manager sees the node before it is ready, as after a run of up has ended.
		c.KillManager()
		bubble.Must(node.BootOtherEntry(c.Ctx))
		c.RestartManagerAfter(time.Minute)
		c.RunUntil("the plan warns", func() bool {
			return strings.Contains(fmt.Sprint(c.Plan().Warnings), "default boot entry is still the image that did not start")
		})

		run(c, "retry", "w1")
		awaitConsoleHint(c)
		expectBootEntries(c, node, bubble.TalosNext, bubble.TalosFirst)

		c.Repair()
		bubble.Must(node.Crash(c.Ctx))
	})
}

// If the new image fails to boot, Talos returns to the previous one by itself. Ichor must report that and make no
// Rollback call, which would switch back to the broken image. A retry then succeeds.
func TestTalosOwnFallbackLeavesTheDefaultEntryAlone(t *testing.T) {
	withEachBootLoader(t, func(c *bubble.Cluster, node *talossim.Node) {
		node.SetFaults(talossim.Faults{BootFails: onTarget})
		c.SetTalos("w1", bubble.TalosNext)
		c.Stops("the node rolled back")
		c.Repair()
		run(c, "retry", "w1")
		c.Converge()
		c.Expect(node.CallCount("Rollback")).To(BeZero())
	})
}

// Once etcd has converted its data, the previous Talos minor cannot run it. So a node that never becomes ready must not
// be rolled back, and Ichor must disable Talos' own fallback. Each release maps to the version expected in the other
// boot entry.
func TestTalosCannotFallBackOnceEtcdHasConvertedItsData(t *testing.T) {
	t.Parallel()

	// The release candidate lets a client remove the fallback. A stable release denies that, and is installed over the
	// previous image.
	for release, otherEntry := range map[string]string{"v1.14.0-rc.1": previousMinor, "v1.14.7": "v1.14.7"} {
		t.Run(release, func(t *testing.T) {
			bubble.Shape{Talos: previousMinor}.Run(t, func(c *bubble.Cluster) {
				node := c.Node("cp1")
				node.SetFaults(talossim.Faults{NeverReady: release})
				c.SetTalos("cp1", release)
				c.Reports(bubble.Stuck, "storage version")
				c.RunUntil("no fallback leads to the previous image", func() bool {
					_, other := node.BootEntries()

					return !node.HasFallback() || other == release
				})
				c.RunFor(bubble.Timing.RetryDelay)
				expectBootEntries(c, node, release, otherEntry)
				c.Expect(c.Plan().Message).NotTo(ContainSubstring("by itself"))

				c.Repair()
				c.Converge()
				c.Expect(node.Boots()).To(Equal(2))

				c.SetTalos("cp1", "v1.14.8")
				c.RunUntil("a further upgrade has succeeded", func() bool { return node.Version() == "v1.14.8" })
			})
		})
	}
}

func TestRetryEndsAPostponement(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		c.Node("w1").SetFaults(talossim.Faults{PullFails: "connection refused"})
		c.SetTalos("w1", bubble.TalosNext)
		c.Reports(bubble.Postponed, "connection refused", "at once after 'clusterctl ichor retry --namespace "+c.Namespace+" --cluster c'")
		c.Repair()
		run(c, "retry", "")
		c.RunFor(2 * bubble.Tick)
		c.Expect(c.Plan().Reason).NotTo(Equal(bubble.Postponed))
	})
}
