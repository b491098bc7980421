// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"strings"
	"testing"
	"time"

	"github.com/maesh-dev/ichor/internal/nodeops"
)

// convergesWithout fails if the transcript has any of the words by the time that all nodes are up to date.
func (c *cluster) convergesWithout(t *testing.T, words ...string) {
	t.Helper()
	c.converge()

	transcript := strings.Join(c.transcript, "\n")
	for _, word := range words {
		c.never(strings.Contains(transcript, word), "the transcript has %q", word)
	}

	if len(c.violations) > 0 {
		t.Errorf("%s:\n%s", c.violations[0], transcript)
	}
}

func TestFailedEtcdMemberDoesNotMakeTheRevertOfWorkersUrgent(t *testing.T) {
	c := newCluster()
	c.setFirewall("w", "a")
	c.converge()
	c.runFor(nodeops.DefaultTiming().Watch)
	c.breakNode("cp3", etcdDown, 10*time.Minute)
	c.runFor(time.Minute)
	c.setFirewall("w", "")

	for range time.Minute / tick {
		c.step()

		for _, n := range c.workers() {
			c.never(n.state.Record.Work.Urgent(), "the return of %s is urgent", n.name)
		}
	}

	c.convergesWithout(t)
}

func TestRebootOfTheOnlyControlPlaneNodeTakesNoWorkerChangeBack(t *testing.T) {
	for name, timeOfRequest := range map[string]func(*cluster){
		"during the change": func(c *cluster) { c.runTo("w1", nodeops.StepTry) },
		"before the change": func(*cluster) {},
		"during the watch":  (*cluster).converge,
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster()
			c.keepOneControlPlane()
			c.setSysctl("w", "a")
			timeOfRequest(c)
			c.requestReboot("cp")
			c.convergesWithout(t, "undid", "undoes", "take back")
		})
	}
}

func TestHarmToWorkersIsNoticedWhileTheOnlyControlPlaneNodeDrains(t *testing.T) {
	c := newCluster()
	c.keepOneControlPlane()
	c.setSysctl("w", "a")
	c.converge()
	c.breakNode("cp1", budgetBlocks, forever)
	c.requestReboot("cp")
	c.runTo("cp1", nodeops.StepDrain)
	c.breakNode("w2", kubeletDown, forever)
	c.runFor(3 * time.Minute)

	if got := c.node("w2").persistent; got != (machineConfig{}) {
		t.Errorf("w2 still has %+v", got)
	}
}
