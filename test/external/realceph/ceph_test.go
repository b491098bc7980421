// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package realceph_test disrupts a real Ceph as soon as Ichor's verdicts permit it. Rook's objects are simulated.
package realceph_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// inactive matches the states of a placement group that lacks OSDs. Peering, which follows every change for a moment,
// is not among them.
var inactive = regexp.MustCompile(`\b(peered|down|incomplete|unfound)\b`)

// A real Ceph cluster goes through reboots, daemon failures and the removal of a host while a client keeps writing.
// Every object that was written must be readable afterward.
func TestCeph(t *testing.T) {
	c := startCluster(t)
	c.Expect(t.Run("flags", func(t *testing.T) { setAndRemoveFlags(c.in(t)) })).To(BeTrue())

	finish := c.keepWriting()

	for _, step := range []struct {
		name string
		run  func(*cluster)
	}{{"reboots", rebootEachHost}, {"failures", stopEachKindOfDaemon}, {"removal", removeAHost}} {
		passed := t.Run(step.name, func(t *testing.T) { step.run(c.in(t)) })
		c.Expect(passed).To(BeTrue())
	}

	written := finish()
	c.Expect(written).To(BeNumerically(">", 0))

	for i := range written {
		c.Expect(c.must("rados -p data get object-%d -", i) == content(i)).To(BeTrue(), "object %d", i)
	}

	t.Logf("read %d objects back; %s", written, c.must("ceph health"))
}

func content(i int) string { return strings.Repeat(fmt.Sprintf("%8d", i), 8<<10) }

// keepWriting writes objects and watches the placement groups. The returned function stops that, and returns the number
// of objects.
func (c *cluster) keepWriting() (finish func() int) {
	ctx, cancel := context.WithCancel(c.t.Context())

	var (
		running sync.WaitGroup
		written int
	)

	repeat := func(task func()) {
		running.Go(func() {
			for ticks := time.Tick(4 * time.Second); ctx.Err() == nil; <-ticks {
				task()
			}
		})
	}

	repeat(func() {
		writeErr := os.WriteFile(c.dir+"/object", []byte(content(written)), 0o600)
		_, putErr := c.try("rados -p data put object-%d object", written)

		if err := errors.Join(writeErr, putErr); err != nil {
			c.t.Error(err)
		}

		written++
	})
	repeat(func() {
		if groups, _ := c.groups(); inactive.MatchString(groups) {
			c.t.Errorf("a placement group is inactive: %s", groups)
		}
	})
	c.t.Cleanup(running.Wait)

	return func() int {
		cancel()
		running.Wait()

		return written
	}
}

func (c *cluster) groups() (string, error) { return c.try("timeout 15 ceph pg stat") }

// rebootEachHost asks about the next host right after it has started the last one's daemons.
func rebootEachHost(c *cluster) {
	for node, daemons := range [][]string{{"osd.0", "mon.a"}, {"osd.1", "mon.b"}, {"osd.2", "mon.c"}, {"osd.3"}} {
		c.await(storage.System.Reboot, node, "ok")
		c.stop(syscall.SIGTERM, daemons...)
		c.Eventually(c.groups).Should(ContainSubstring("active+undersized"))
		c.start(daemons...)
	}
}

func stopEachKindOfDaemon(c *cluster) {
	for _, failure := range []struct{ daemon, want string }{
		{"mgr.x", "unknown: .*manager"}, {"mon.c", "blocked: .*mon.c is down"}, {"osd.2", "blocked: .*osd.2 is down"},
	} {
		c.await(storage.System.Reboot, 0, "ok")
		c.stop(syscall.SIGKILL, failure.daemon)
		c.await(storage.System.Reboot, 0, failure.want)
		c.start(failure.daemon)
	}
}

// removeAHost runs the command that the verdict prints.
func removeAHost(c *cluster) {
	c.await(storage.System.Reboot, 0, "ok")

	_, command, _ := strings.Cut(c.await(storage.System.Delete, 3, "blocked: .*kubectl"), " -- ")
	c.must("%s", command)

	c.await(storage.System.Delete, 3, "ok")
	c.stop(syscall.SIGTERM, "osd.3")
	c.rook.Remove("osd.3")

	c.await(storage.System.Erase, 3, "ok")
	c.Expect(os.RemoveAll(c.dir + "/osd.3")).To(Succeed())
	c.await(storage.System.Reboot, 0, "ok")
	c.Expect(c.groups()).NotTo(MatchRegexp("degraded|undersized"))
}
