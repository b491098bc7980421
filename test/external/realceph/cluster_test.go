// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package realceph_test

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

const (
	fsid = "6f1d2c3a-58b7-4c1e-9a40-2d7e8b5f0c11"

	// rookConfig is where the operator's pod has the config.
	rookConfig = "--conf=/var/lib/rook/rook-ceph/rook-ceph.config"

	config = `[global]
fsid = ` + fsid + `
mon host = v2:127.0.0.1:3300 v2:127.0.0.1:3301 v2:127.0.0.1:3302
ms bind msgr1 = false
auth cluster required = none
auth service required = none
auth client required = none
run dir = DIR
crash dir = DIR
log file = DIR/$name.log
mon cluster log file = DIR/cluster.log
mon data = DIR/$name
mgr data = DIR/$name
osd data = DIR/$name
mon data avail crit = 0
mgr initial modules = iostat
osd pool default pg autoscale mode = off
[mgr]
public addr = 127.0.0.1
[osd]
public addr = 127.0.0.1
cluster addr = 127.0.0.1
crush location = root=default host=node-$id
bluestore block size = 2147483648
osd mclock skip benchmark = true
`
)

// cluster is a real Ceph with the layout of storagetest.Rook. Its simulated pods stay ready when a daemon stops, so
// that only Ceph's answers can block.
type cluster struct {
	*WithT

	t       *testing.T
	dir     string
	rook    *storagetest.Source
	daemons map[string]*exec.Cmd
}

func startCluster(t *testing.T) *cluster {
	if _, err := exec.LookPath("ceph-osd"); err != nil {
		t.Fatal("install the packages ceph-mon, ceph-mgr, ceph-osd and ceph-common")
	}

	c := (&cluster{dir: t.TempDir(), daemons: map[string]*exec.Cmd{}}).in(t)
	c.rook = &storagetest.Source{Objects: storagetest.Rook(), Run: c.run}

	isUp := func(link net.Interface) bool { return link.Flags&net.FlagUp != 0 }
	c.Expect(net.Interfaces()).NotTo(ContainElement(Satisfy(isUp)), "the test needs a new network namespace: run make test-ceph")
	c.must("ip link set lo up")

	t.Setenv("CEPH_CONF", c.dir+"/ceph.conf")
	c.Expect(os.WriteFile(c.dir+"/ceph.conf", []byte(strings.ReplaceAll(config, "DIR", c.dir)), 0o600)).To(Succeed())
	t.Cleanup(func() { c.stop(syscall.SIGKILL, slices.Collect(maps.Keys(c.daemons))...) })

	c.must("monmaptool --create --fsid %s --addv a [v2:127.0.0.1:3300] --addv b [v2:127.0.0.1:3301] --addv c [v2:127.0.0.1:3302] monmap", fsid)

	for _, id := range storagetest.Monitors {
		c.must("ceph-mon --mkfs -i %s --monmap monmap", id)
		c.start("mon." + id)
	}

	c.must("mkdir mgr.x osd.0 osd.1 osd.2 osd.3")
	c.start("mgr.x")

	for i := range 4 {
		uuid := fmt.Sprint("00000000-0000-4000-8000-00000000001", i)
		c.must("ceph osd new %s %d", uuid, i)
		c.must("ceph-osd --mkfs -i %d --osd-uuid %s", i, uuid)
		c.start(fmt.Sprint("osd.", i))
	}

	// A pool without an application causes a standing warning, which must block nothing.
	c.must("ceph osd pool create data 16")
	c.await(storage.System.Reboot, 0, "ok")

	return c
}

// in returns the cluster for a test or subtest.
func (c *cluster) in(t *testing.T) *cluster {
	same := *c
	same.t = t
	same.WithT = NewWithT(t)
	same.SetDefaultEventuallyTimeout(4 * time.Minute)
	same.SetDefaultEventuallyPollingInterval(2 * time.Second)

	return &same
}

func (c *cluster) run(command []string) (storage.Output, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()

	var stdout, stderr strings.Builder

	process := exec.CommandContext(ctx, command[0], slices.DeleteFunc(command[1:], func(argument string) bool { return argument == rookConfig })...)
	process.Dir = c.dir
	process.Stdout = &stdout
	process.Stderr = &stderr

	if err := process.Run(); process.ProcessState == nil {
		return storage.Output{}, err
	}

	return storage.Output{Stdout: stdout.String(), Stderr: stderr.String(), Status: process.ProcessState.ExitCode()}, nil
}

func (c *cluster) try(format string, arguments ...any) (string, error) {
	command := fmt.Sprintf(format, arguments...)

	output, err := c.run(strings.Fields(command))
	if output.Status != 0 {
		err = fmt.Errorf("%s: exit status %d: %s", command, output.Status, output.Stderr)
	}

	return output.Stdout, err
}

func (c *cluster) must(format string, arguments ...any) string {
	c.t.Helper()

	stdout, err := c.try(format, arguments...)
	c.Expect(err).NotTo(HaveOccurred())

	return stdout
}

func (c *cluster) start(names ...string) {
	for _, name := range names {
		kind, id, _ := strings.Cut(name, ".")
		process := exec.Command("ceph-"+kind, "--foreground", "-i", id)
		process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}

		c.Expect(process.Start()).To(Succeed())
		c.daemons[name] = process
	}
}

func (c *cluster) stop(signal os.Signal, names ...string) {
	for _, name := range names {
		_ = c.daemons[name].Process.Signal(signal)
		_ = c.daemons[name].Wait()

		delete(c.daemons, name)
	}
}

// await asks about a node until the result and the message match a pattern, and returns them.
func (c *cluster) await(question func(storage.System, storage.Request) storage.Verdict, node int, pattern string) (last string) {
	c.t.Helper()
	c.Eventually(func() string {
		now := time.Now()
		verdict := question(checks.All(controlplanev1.StorageChecks{}).Configurable().Open(checks.Inputs{Source: c.rook, Now: now}), storage.Request{Node: fmt.Sprint("node-", node)})

		if current := fmt.Sprintf("%s: %s", verdict.Result, verdict.Message()); current != last {
			c.t.Log(now.Format(time.TimeOnly), current)
			last = current
		}

		return last
	}).Should(MatchRegexp("^" + pattern))

	return last
}
