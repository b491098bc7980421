// SPDX-License-Identifier: Apache-2.0

package up_test

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"

	"github.com/maesh-dev/ichor/internal/cli/adopt"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const sysctlPatch = `apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: sysctl}
spec:
  layer: Role
  role: Worker
  clusterName: lab
  documents: [{kind: Config, config: {machine: {sysctls: {vm.swappiness: "7"}}}}]
`

func TestUpAppliesEditsToTheManifestFolder(t *testing.T) {
	t.Parallel()

	l := newLab(t, installed, talossim.Options{Kubernetes: true}, 3, 1)
	worker := l.nodes["lab-worker-1"]

	interrupted := l.startUp("--yes")
	l.Eventually(interrupted.output).Should(gbytes.Say("lab-cp-1: "))
	l.Expect(interrupted.Process.Signal(syscall.SIGINT)).To(Succeed())
	l.Expect(l.exits(interrupted, 1)).To(MatchRegexp(`(?s)interrupted.*Unfinished:\n +lab-`))
	l.Expect(l.Processes()).To(BeEmpty())
	l.up(0, "--yes")

	// The up command applies a change that disrupts no node, such as a sysctl, without asking for confirmation.
	l.write("sysctl.yaml", sysctlPatch)
	l.Expect(l.up(0)).To(And(ContainSubstring("Create TalosConfigPatch default/sysctl"), ContainSubstring("Watching the config change")))
	l.Expect(string(worker.Config())).To(ContainSubstring("vm.swappiness"))

	before := l.changes()

	l.remove("sysctl.yaml")
	l.Expect(l.up(0)).To(And(ContainSubstring("has no changes"), ContainSubstring("TalosConfigPatch default/sysctl is no longer in lab/sysctl.yaml")))
	l.Expect(l.changes()).To(Equal(before))

	l.up(0, "--prune")
	l.Expect(string(worker.Config())).NotTo(ContainSubstring("vm.swappiness"))

	l.resumesAChangeThatTalosHasUndone()

	l.Expect(l.succeeds("diff", "--dir", folder)).To(And(ContainSubstring("up is not running"), ContainSubstring("0 of 4 change")))
	l.succeeds("validate", "--dir", folder)
	l.Expect(l.exits(l.start("etcd", "restore", "--dir", folder, "snapshot"), 2)).To(ContainSubstring("up lab --watch"))
	l.Expect(l.watch.Check(t.Context())).To(Succeed())
}

func (l *lab) resumesAChangeThatTalosHasUndone() {
	controlPlanes := []string{"lab-cp-1", "lab-cp-2", "lab-cp-3"}
	changed := func() (count int) {
		for _, name := range controlPlanes {
			count += bytes.Count(l.nodes[name].ActiveConfig(), []byte("vm.swappiness"))
		}

		return count
	}

	l.write("sysctl.yaml", strings.Replace(sysctlPatch, "Worker", "ControlPlane", 1))

	up := l.startUp("--control-plane-flag=--operation-settle-period=1500ms")
	l.Eventually(changed).Should(Equal(1))
	l.Expect(up.Process.Kill()).To(Succeed())
	l.exits(up, -1)
	l.Eventually(changed).Should(BeZero())

	l.up(0)
	l.Expect(changed()).To(Equal(len(controlPlanes)))
}

func TestUpRejectsBadInputAndRecoversFromLostState(t *testing.T) {
	t.Parallel()

	l := newLab(t, installed, talossim.Options{Kubernetes: true}, 1, 2)

	l.rejectsBadInput()
	l.up(0, "--yes")
	l.removesTheHostOfADeletedFile()

	before := l.changes()

	// No preview shows this request, so only the API server keeps the controller from starting it.
	l.succeeds("rotate-ca", "--dir", folder, "--yes")
	l.Expect(l.up(2)).To(MatchRegexp(`this run also:\n +Rotates the Talos CA`))
	l.Expect(l.changes()).To(Equal(before))

	l.Expect(os.Rename(l.state(), filepath.Join(l.Home, "lost"))).To(Succeed())
	l.Expect(l.up(1, "--yes")).To(And(ContainSubstring("lab-cp-1: already has a config"), ContainSubstring("clusterctl-ichor adopt")))
	l.Expect(l.state()).NotTo(BeADirectory())

	l.Expect(os.RemoveAll(filepath.Join(l.Home, folder))).To(Succeed())
	l.succeeds("adopt", "--name", folder, "--output-dir", folder, "--secrets-file", "secrets.yaml", "--talosconfig", "lost/talosconfig",
		"--nodes", site.Addresses(l.nodes["lab-cp-1"], l.nodes["lab-worker-2"]))

	l.Expect(l.up(1)).To(ContainSubstring("--secrets-file"))
	l.Expect(l.up(0, "--secrets-file", "secrets.yaml")).To(ContainSubstring("node-operations: Enabled"))

	l.remove(adopt.ControlPlaneMachinesFile)
	l.write("sysctl.yaml", sysctlPatch)
	blocked := l.up(1, "--prune")
	l.Expect(blocked).To(And(ContainSubstring("is blocked"), Not(ContainSubstring("Delete ")), Not(ContainSubstring("kubectl"))))

	// The printed remedy works although up has exited, and starts no controller.
	remedy := regexp.MustCompile(`run 'clusterctl-ichor ([^']+)'`).FindStringSubmatch(blocked)
	l.Expect(remedy).To(HaveLen(2))
	l.Expect(l.succeeds(strings.Fields(remedy[1])...)).To(ContainSubstring("Enabled node operations"))
	l.Expect(l.changes()).To(Equal(before))
}

func (l *lab) rejectsBadInput() {
	l.write("typo.yaml", strings.Replace(sysctlPatch, "sysctls", "sysctl", 1))
	l.Expect(l.up(1, "--yes")).To(ContainSubstring("typo.yaml"))
	l.remove("typo.yaml")
	l.Expect(l.state()).NotTo(BeADirectory())

	busy, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	l.Expect(err).NotTo(HaveOccurred())

	port := strconv.Itoa(busy.Addr().(*net.TCPAddr).Port)
	l.Expect(l.up(2, "--yes", "--port", port)).To(ContainSubstring("--port " + port + " is not available"))
	l.Expect(busy.Close()).To(Succeed())

	// This invalid value passes the CRD's schema, so only Cluster API's webhook can reject it.
	l.edit("cluster.yaml", "maxUnavailable: 1", "maxUnavailable: x")
	l.Expect(l.up(1, "--yes")).To(ContainSubstring("lab/cluster.yaml: MachineDeployment default/lab-workers"))
	l.edit("cluster.yaml", "maxUnavailable: x", "maxUnavailable: 1")

	l.Expect(l.up(0, "--dry-run")).To(And(ContainSubstring("Create Cluster default/lab"), MatchRegexp(`ERASES.* lab-cp-1 .*: /dev/.*, model .*, serial `)))
	l.Expect(l.changes()).To(BeZero())
}

func (l *lab) removesTheHostOfADeletedFile() {
	removed, kept := l.nodes["lab-worker-1"], l.nodes["lab-worker-2"]

	l.remove("host-lab-worker-1.yaml")
	l.edit("cluster.yaml", "replicas: 2", "replicas: 1")
	l.Expect(l.up(1, "--yes")).To(ContainSubstring("add --prune"))

	l.Expect(l.up(0, "--yes", "--prune")).To(And(ContainSubstring("ERASES, to reset lab-worker-1"), Not(ContainSubstring("this run also"))))
	l.Expect(removed.Maintenance()).To(BeTrue())
	l.Expect(removed.CallCount("ApplyConfiguration")).To(Equal(1), "it keeps its patches until it is reset")
	l.Expect(kept.CallCount("Reset")).To(BeZero())
}
