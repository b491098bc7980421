// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package realceph_test

import (
	"strings"
	"syscall"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/ceph"
)

// noouts names the cluster, the OSDs and the hosts that have the flag noout.
func (c *cluster) noouts() (flagged []string) {
	for line := range strings.Lines(c.must("ceph osd dump")) {
		if strings.Contains(line, "noout") {
			flagged = append(flagged, strings.Fields(line)[0])
		}
	}

	return flagged
}

// setAndRemoveFlags takes the cluster through a maintenance and a shutdown, with and without flags of the user.
func setAndRemoveFlags(c *cluster) {
	system := func() *ceph.System { return ceph.New(c.rook, time.Now()) }
	twice := func(change func() error) {
		c.Expect(change()).To(Succeed())
		c.Expect(change()).To(Succeed())
	}

	c.must("ceph config set mon mon_osd_down_out_interval 5")
	c.must("ceph osd add-noout osd.1")
	c.must("ceph osd set noscrub")

	twice(func() error { return system().KeepOSDsIn("node-3", true) })
	twice(func() error { return system().KeepOSDsIn("node-1", true) })
	c.Expect(c.noouts()).To(ConsistOf("osd.1", "osd.3"))

	c.stop(syscall.SIGTERM, "osd.3")
	c.Consistently(func() string { return c.must("ceph osd stat") }, 20*time.Second, 2*time.Second).Should(ContainSubstring("4 in"))

	twice(func() error { return system().KeepAllOSDsIn(true) })
	c.Expect(c.noouts()).To(ConsistOf("flags", "osd.1", "osd.3"))

	c.stop(syscall.SIGTERM, "osd.0", "osd.1", "osd.2", "mon.a", "mon.b", "mon.c", "mgr.x")
	c.start("mon.a", "mon.b", "mon.c", "mgr.x", "osd.0", "osd.1", "osd.2", "osd.3")
	c.await(storage.System.Reboot, 0, "ok")

	twice(func() error { return system().KeepAllOSDsIn(false) })
	twice(func() error { return system().KeepOSDsIn("node-3", false) })
	twice(func() error { return system().KeepOSDsIn("node-1", false) })
	c.Expect(c.noouts()).To(ConsistOf("osd.1"))
	c.Expect(c.must("ceph osd dump")).To(ContainSubstring("noscrub"))

	c.must("ceph osd set noout")
	c.Expect(system().KeepAllOSDsIn(true)).To(Succeed())
	c.Expect(system().KeepAllOSDsIn(false)).To(Succeed())
	c.Expect(c.noouts()).To(ConsistOf("flags", "osd.1"))
	c.Expect(c.must("ceph config-key ls")).NotTo(ContainSubstring("ichor"))

	for _, undo := range []string{"osd unset noout", "osd unset noscrub", "osd rm-noout osd.1", "config rm mon mon_osd_down_out_interval"} {
		c.must("ceph %s", undo)
	}
}
