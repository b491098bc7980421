// SPDX-License-Identifier: Apache-2.0

package up_test

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const evictionPatch = `apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: eviction}
spec:
  layer: Role
  role: Worker
  clusterName: lab
  documents: [{kind: Config, config: {machine: {kubelet: {extraConfig: {evictionHard: {nodefs.available: 85%}}}}}}]
`

// The commands that up suggests must work after it has exited, when each has to start the management cluster itself.
// The first argument of l.up is the expected exit code, and l.follow runs the command that an output suggests. Other
// tests cover enable-operations, rotate-ca and delete-cluster.
func TestRemediesWorkAfterUpHasExited(t *testing.T) {
	tier.OnlyLong(t) // CI has TestRemedyCommandsAnnotateOrDeleteTheirTargets, TestUpEndsOnlyWhenTheClusterIsUpToDateOrBlocked and TestSaveOnAFullDiskKeepsThePreviousStateAndReportsTheCause.
	t.Parallel()

	l := newLab(t, installed, talossim.Options{Kubernetes: true}, 1, 1)
	worker := l.nodes["lab-worker-1"]

	l.stopsOnAFullDisk()
	l.up(0, "--yes")

	// Request a reboot, and cancel it with the suggested command.
	l.succeeds("reboot", "lab-worker-1", "--dir", folder)
	l.Expect(l.follow(l.up(2), "reboot")).To(ContainSubstring("Canceled the request"))

	// Without --yes, this run would stop if it still wanted the reboot.
	l.write("eviction.yaml", evictionPatch)
	failed := l.up(1)
	l.Expect(string(worker.ActiveConfig())).NotTo(ContainSubstring("85%"))
	l.Expect(failed).To(MatchRegexp(`is blocked:\n.*Failed: failed to .*\n.*\nThe change comes from TalosConfigPatch \S+ \(\S*eviction.yaml:\d+\)\n`))
	l.Expect(l.follow(failed, "accept", "--yes")).To(ContainSubstring("Stored your consent"))

	// The patch reaches the node again only because of that command.
	l.killAt("ApplyConfiguration", "lab-worker-1")

	l.succeeds("abort", "lab-worker-1", "--dir", folder)
	aborted := l.up(1)
	l.Expect(aborted).To(ContainSubstring("was aborted"))
	l.Expect(l.follow(aborted, "retry")).To(ContainSubstring("Requested a retry on lab-worker-1"))

	l.remove("eviction.yaml")
	// A replacement resets the worker's host, which then joins again.
	l.succeeds("replace", "lab-worker-1", "--dir", folder, "--yes")
	l.Expect(l.up(0, "--yes", "--prune")).To(MatchRegexp(`Joined with Talos \S+: lab-worker-1`))
	l.Expect(worker.CallCount("Reset")).To(Equal(1))
}

// stopsOnAFullDisk fills the disk of the state once the first host has its config. It needs root to mount that disk.
func (l *lab) stopsOnAFullDisk() {
	disk := filepath.Join(l.Home, ".local")
	l.Expect(os.Mkdir(disk, 0o755)).To(Succeed())

	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=400m,mode=777"); err != nil {
		l.t.Log("SKIPPED: a full disk:", err)
		l.Expect(os.Remove(disk)).To(Succeed())

		return
	}

	l.t.Cleanup(func() { l.Expect(syscall.Unmount(disk, syscall.MNT_DETACH)).To(Succeed()) })

	filler := filepath.Join(disk, "filler")
	fill := sync.OnceFunc(func() { _ = os.WriteFile(filler, make([]byte, 400<<20), 0o600) }) // It ends with a full disk.

	l.nodes["lab-cp-1"].OnCall(func(_ context.Context, method string, _ any) {
		if method == "ApplyConfiguration" {
			fill()
		}
	})

	l.Expect(l.up(2, "--yes")).To(And(ContainSubstring("etcd"), ContainSubstring("is full")))
	l.Expect(l.up(2, "--yes")).To(ContainSubstring("is full"))
	l.Expect(os.Remove(filler)).To(Succeed())
}
