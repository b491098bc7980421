// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/golden"
)

var timestamp = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:]{8}Z`)

// timeline lists the stored history without its times, which vary between runs.
func timeline(c *bubble.Cluster) string {
	c.RunFor(bubble.Tick)

	var text strings.Builder

	entries := c.History()
	for i := range entries {
		entry := &entries[i]
		fmt.Fprintf(&text, "%s %s: %s, down: %t\n", entry.Machine, entry.Kind, entry.Result, entry.DownSeconds > 0)

		for _, line := range history.Details(entry) {
			fmt.Fprintf(&text, "  %s\n", timestamp.ReplaceAllString(line, "TIME"))
		}
	}

	return text.String()
}

func TestHistoryGivesTheTrueTimeline(t *testing.T) {
	t.Parallel()

	for name, story := range map[string]func(*bubble.Cluster){
		"patches": func(c *bubble.Cluster) {
			c.Patch("sysctls", "w1", bubble.Sysctl)
			c.Converge()
			c.DeletePatch("sysctls")
			c.Converge()
			c.TakesBack(func() { c.Patch("harm", "w1", bubble.BlockAll) }, "")
			c.DeletePatch("harm")
		},
		"take-back": func(c *bubble.Cluster) {
			c.BreaksAtBoot("w2", bubble.EnvironmentMark)
			c.TakesBack(func() { c.Patch("environment", "w", bubble.Environment) }, "")
			c.DeletePatch("environment")
		},
		"upgrades": func(c *bubble.Cluster) {
			c.Node("w1").SetFaults(bubble.NeverReady)
			c.SetTalos("w1", bubble.TalosNext)
			c.Stops(bubble.RolledBack)
			c.Repair()
			c.SetTalos("w1", bubble.TalosLast)
		},
		"abort-and-retry": func(c *bubble.Cluster) {
			c.RequestReboot("w1")
			c.RunTo("w1", nodeops.StepDrain)
			c.Abort("w1")
			c.Stops("aborted")
			c.Retry()
		},
		"blocked-reboot": func(c *bubble.Cluster) {
			unblock := c.BlockDrain("w1")
			c.Lock("w1")
			c.RequestReboot("w1")
			c.Reports(controlplanev1.MachineLockedReason)
			c.Unlock("w1")
			c.Reports(bubble.Postponed)
			unblock()
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
				story(c)
				c.Converge()
				golden.Compare(c.T, filepath.Join("testdata", "history-"+name+".golden"), timeline(c))
			})
		})
	}
}

func TestHistorySurvivesACrashAfterTheLastStepAndIsNotWrittenAgain(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		before := time.Now()

		c.SetTalos("w1", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepReboot)

		wentDown := time.Now()

		c.RunTo("w1", nodeops.StepRestore)

		cameBack := time.Now()

		c.RunTo("w1", nodeops.StepEnd)
		c.KillManager()

		pages := &controlplanev1.TalosHistoryList{}
		bubble.Must(c.API.List(c.Ctx, pages))

		for i := range pages.Items { // the scheduler may have been faster than the crash
			bubble.Must(c.API.Delete(c.Ctx, &pages.Items[i]))
		}

		c.StartManager()
		c.Converge()
		c.RunFor(bubble.Tick)

		entries := c.History()
		upgrade := entries[slices.IndexFunc(entries, func(entry controlplanev1.HistoryEntry) bool { return entry.Kind == "Upgrade" })]
		c.Expect(upgrade.StartTime.Time).To(And(BeTemporally(">", before.Add(-time.Second)), BeTemporally("<=", wentDown)))
		c.Expect(upgrade.EndTime.Time).To(BeTemporally(">", cameBack.Add(-time.Second)))
		c.Expect(upgrade.DownSeconds).To(BeNumerically("~", cameBack.Sub(wentDown).Seconds(), 1))

		bubble.Must(c.API.List(c.Ctx, pages))
		c.RestartManagerAfter(bubble.Tick)
		c.StaysPut()
		c.Expect(bubble.Get(c, pages.Items[0].Name, &controlplanev1.TalosHistory{})).To(Equal(&pages.Items[0]))
	})
}

func TestHistoryKeepsTheHostOfADeletedMachine(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		c.EditMachines("w2", func(m *clusterv1.Machine) { m.Labels[infrastructurev1.HostLabel] = "rack1" })
		c.RunFor(bubble.Tick)
		c.DeleteMachine("w2")
		c.RunUntil("the deletion is recorded", func() bool { return len(c.History()) > 0 })
		c.Expect(c.History()).To(ConsistOf(And(HaveField("Kind", "Delete"), HaveField("Machine", "w2"), HaveField("HostName", "rack1"))))
	})
}
