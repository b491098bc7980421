// SPDX-License-Identifier: Apache-2.0

package up_test

import (
	"bytes"
	"cmp"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"

	"github.com/maesh-dev/ichor/internal/cli/generate/adopt"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/test/framework/site"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const starting = "Starting the management cluster"

const sysctlPatch = `apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: sysctl}
spec:
  layer: Role
  role: Worker
  clusterName: lab
  documents: [{kind: Config, config: {machine: {sysctls: {vm.swappiness: "7"}}}}]
`

const volumePatch = `apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: volume}
spec:
  layer: Role
  role: Worker
  clusterName: lab
  documents:
  - kind: UserVolumeConfig
    userVolumeConfig: {name: data, provisioning: {diskSelector: {match: "!system_disk"}, minSize: 1GiB}}
`

// One cluster goes through its life with up: an interrupted run, a replaced patch, a Kubernetes upgrade, a Talos
// upgrade during which up is killed, and its deletion. The first argument of l.up is the expected exit code.
func TestUpAppliesEditsToTheManifestFolder(t *testing.T) {
	t.Parallel()

	l := newLab(t, installed, talossim.Options{Kubernetes: true}, 3, 1)
	l.write("sysctl.yaml", sysctlPatch)

	// An interrupted run names the unfinished nodes and leaves no process behind, and the next run finishes.
	interrupted := l.startUp("--yes")
	l.Eventually(interrupted.output).Should(gbytes.Say(`lab-cp-\d: `))
	l.Expect(interrupted.Process.Signal(syscall.SIGINT)).To(Succeed())
	l.Expect(l.exits(interrupted, 1)).To(MatchRegexp(`(?s)interrupted.*Unfinished:\n +lab-`))
	l.Expect(l.Processes()).To(BeEmpty())
	l.up(0, "--yes")
	l.replacesAPatchWithoutAQuestion()

	// CI has the story api-server-crashes-without-a-manager, and kills up during an upgrade.
	if tier.Long {
		l.resumesAChangeThatTalosHasUndone()
	}

	// Upgrade Kubernetes and Talos. Afterward, the folder matches all four nodes.
	l.edit("cluster.yaml", "version: v1.35.4", "version: v1.36.1")
	l.upgradesAlthoughKilled()
	l.Expect(l.kubernetesNodes()).To(HaveEach(HaveField("Status.NodeInfo.KubeletVersion", "v1.36.1")))

	l.Expect(l.succeeds("diff", "--dir", folder)).To(And(ContainSubstring("up is not running"), ContainSubstring("0 of 4 change")))
	l.succeeds("validate", "--dir", folder)
	l.Expect(l.exits(l.start("etcd", "restore", "--dir", folder, "snapshot"), 2)).To(ContainSubstring("up lab --watch"))
	l.Expect(l.watch.Check(t.Context())).To(Succeed())

	// The next run carries out a requested deletion.
	l.succeeds("delete-cluster", "--dir", folder, "--yes")
	l.Expect(l.up(0, "--yes")).To(ContainSubstring("The Cluster is deleted"))
	l.Expect(l.calls("Reset")).To(BeZero(), "the hosts are retained")
}

// replacesAPatchWithoutAQuestion needs no confirmation, because a sysctl disrupts no node.
func (l *lab) replacesAPatchWithoutAQuestion() {
	worker := l.nodes["lab-worker-1"]
	before := l.changes()

	l.remove("sysctl.yaml")
	l.Expect(l.up(0)).To(And(ContainSubstring("has no changes"), ContainSubstring("TalosConfigPatch default/sysctl is no longer in lab/sysctl.yaml")))
	l.Expect(l.changes()).To(Equal(before))
	l.Expect(string(worker.Config())).To(ContainSubstring("vm.swappiness"))

	l.write("cache.yaml", strings.NewReplacer("name: sysctl", "name: cache", "vm.swappiness", "vm.vfs_cache_pressure").Replace(sysctlPatch))

	watching := l.startUp("--prune", "--take-back-period=12s")
	l.Eventually(watching.output).Should(gbytes.Say("(?s)Create TalosConfigPatch default/cache.*Watching the config change"))
	l.losesItsNetwork()
	l.exits(watching, 0)
	l.Expect(string(worker.Config())).To(And(ContainSubstring("vm.vfs_cache_pressure"), Not(ContainSubstring("vm.swappiness"))))
}

// losesItsNetwork cuts the workstation off for longer than any node may be unreachable after a change.
func (l *lab) losesItsNetwork() {
	const outage = 10 * time.Second

	setFaults := func(faults talossim.Faults) {
		for _, node := range l.nodes {
			node.SetFaults(faults)
		}
	}

	setFaults(talossim.Faults{Unreachable: true})
	l.Expect(l.balancer.Close()).To(Succeed())
	l.Consistently(l.changes, outage).Should(Equal(l.changes()))
	setFaults(talossim.Faults{})

	var err error

	l.balancer, err = l.world.NewEndpointAt(l.endpoint, "6443")
	l.Expect(err).NotTo(HaveOccurred())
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

// The up command must change no node for bad input, a declined request or a changed endpoint. After its state and
// secrets file are lost, it must refuse to reinstall the hosts, and adopt must recover the cluster. The first argument
// of l.up is the expected exit code, and l.follow runs a command that the output suggests.
func TestUpRejectsBadInputAndRecoversFromLostState(t *testing.T) {
	t.Parallel()

	l := newLab(t, installed, talossim.Options{Kubernetes: true}, 1, 2)

	l.rejectsBadInput()
	l.Expect(l.up(0, "--yes")).To(And(
		ContainSubstring("ERASES"), ContainSubstring("lab-worker-1: Up to date"),
		MatchRegexp(`KUBECONFIG=\S+ +# expires on 2.*\n.*TALOSCONFIG=\S+ +# expires on 2`)))
	l.hasNothingToDoOnAnyComputer()
	l.declinesToOverwriteAndFormat()
	l.overwritesAndRemovesTheHostOfADeletedFile()

	before := l.changes()

	// No preview shows this request, so only the API server keeps the controller from starting it.
	l.succeeds("rotate-ca", "--dir", folder, "--yes")
	declined := l.up(2)
	l.Expect(declined).To(MatchRegexp(`this run also:\n +Rotates the Talos CA`))
	l.Expect(l.follow(declined, "rotate")).To(ContainSubstring("Canceled the request"))
	l.Expect(l.changes()).To(Equal(before))

	// A changed endpoint keeps its state, and is a move, which these nodes are too old for.
	l.edit("cluster.yaml", `host: "`+l.endpoint, `host: "lab.invalid`)
	l.Expect(l.up(1, "--yes")).To(And(ContainSubstring(l.state()), ContainSubstring("three phases"), ContainSubstring("Talos before 1.14")))
	l.Expect(l.changes()).To(Equal(before))
	l.edit("cluster.yaml", `host: "lab.invalid`, `host: "`+l.endpoint)

	// Without the state and the secrets file, up must not reinstall the hosts.
	l.Expect(os.Rename(l.state(), filepath.Join(l.Home, "lost"))).To(Succeed())
	l.Expect(os.Remove(filepath.Join(l.Home, secretsFile))).To(Succeed())
	l.Expect(l.up(1, "--yes")).To(And(ContainSubstring("lab-cp-1: already has a config"), ContainSubstring("clusterctl-ichor adopt")))
	l.Expect(l.state()).NotTo(BeADirectory())

	// adopt regenerates the folder and the secrets file from the running nodes.
	l.Expect(os.RemoveAll(filepath.Join(l.Home, folder))).To(Succeed())
	l.succeeds("adopt", "--name", folder, "--output-dir", folder, "--secrets-file", "secrets.yaml", "--talosconfig", "lost/talosconfig",
		"--nodes", site.Addresses(l.nodes["lab-cp-1"], l.nodes["lab-worker-2"]))

	l.Expect(l.up(1)).To(ContainSubstring("--secrets-file"))
	l.Expect(l.up(2, "--secrets-file", "secrets.yaml")).To(And(ContainSubstring(`is managed by "up on`), ContainSubstring("--take-over")))
	l.Expect(l.upWithPipedSecrets("n")).To(ContainSubstring("node-operations: Enabled"))

	// A patch is blocked until node operations are enabled, and --prune deletes no control-plane Machine.
	l.remove(adopt.ControlPlaneMachinesFile)
	l.write("sysctl.yaml", sysctlPatch)
	blocked := l.up(1, "--prune")
	l.Expect(blocked).To(And(ContainSubstring("is blocked"), Not(ContainSubstring("Delete ")), Not(ContainSubstring("kubectl"))))

	// The printed remedy works although up has exited, and starts no controller.
	l.Expect(l.follow(blocked, "enable-operations")).To(ContainSubstring("Enabled node operations"))
	l.Expect(l.changes()).To(Equal(before))
}

func endsWithoutAManagementCluster() OmegaMatcher {
	return And(ContainSubstring("All nodes are up to date"), Not(ContainSubstring(starting)))
}

// hasNothingToDoOnAnyComputer leaves the state of a second computer.
func (l *lab) hasNothingToDoOnAnyComputer() {
	l.Expect(l.up(0)).To(endsWithoutAManagementCluster())
	l.Expect(os.RemoveAll(l.state())).To(Succeed())
	l.Expect(l.up(0, "--dry-run")).To(endsWithoutAManagementCluster())
	l.Expect(l.kubernetesNodes()).To(HaveLen(3), "it has written the kubeconfig")

	stored, err := l.storedState()
	l.Expect(err).NotTo(HaveOccurred())
	l.Expect(new(local.State).Decode(stored)).Error().To(HaveOccurred(), "the copy is encrypted")
}

// declinesToOverwriteAndFormat leaves a config on lab-worker-2 that was changed by hand.
func (l *lab) declinesToOverwriteAndFormat() {
	worker := l.nodes["lab-worker-2"]
	l.applyByHand(worker, bytes.Replace(worker.Config(), []byte("\nmachine:\n"), []byte("\nmachine:\n    sysfs: {a.b: c}\n"), 1))
	l.write("volume.yaml", volumePatch)

	before := l.changes()

	l.Expect(l.up(0, "--dry-run")).To(ContainSubstring("FORMAT, for a volume on lab-worker-2"))
	l.Expect(l.up(2)).To(And(
		ContainSubstring("May overwrite a config that was changed from elsewhere, on lab-worker-2"),
		MatchRegexp(`FORMAT, for a volume on lab-worker-2 .* of the blank disk /dev/vdb, .* serial lab-worker-2-b\n`),
		Not(ContainSubstring("/dev/vda")),
		ContainSubstring("--yes")))
	l.Expect(l.changes()).To(Equal(before))
	l.remove("volume.yaml")
}

func (l *lab) applyByHand(node *talossim.Node, config []byte) {
	c, err := talosclient.New(l.t.Context(), talosclient.WithConfigFromFile(l.state("talosconfig")), talosclient.WithEndpoints(node.Address()))
	l.Expect(err).NotTo(HaveOccurred())

	_, err = c.ApplyConfiguration(l.t.Context(), &machineapi.ApplyConfigurationRequest{Data: config, Mode: machineapi.ApplyConfigurationRequest_NO_REBOOT})
	l.Expect(errors.Join(err, c.Close())).To(Succeed())
}

// upWithPipedSecrets adopts the cluster, and answers the offer at its end on a terminal, although standard input is a pipe.
func (l *lab) upWithPipedSecrets(answer string) string {
	secrets, err := os.ReadFile(filepath.Join(l.Home, "secrets.yaml"))
	l.Expect(err).NotTo(HaveOccurred())

	keyboard, terminal, err := pty.Open()
	l.Expect(err).NotTo(HaveOccurred())

	defer func() { l.Expect(errors.Join(keyboard.Close(), terminal.Close())).To(Succeed()) }()

	const firstExtraFile = 3

	cmd := l.Command(l.t.Context(), upArguments("--secrets-file", "-", "--take-over")...)
	cmd.Stdin = bytes.NewReader(secrets)
	cmd.ExtraFiles = []*os.File{terminal}
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.Setsid = true
	cmd.SysProcAttr.Setctty = true
	cmd.SysProcAttr.Ctty = firstExtraFile

	// Only an answer after the question counts.
	l.Expect(keyboard.WriteString("y\n")).Error().NotTo(HaveOccurred())

	up := l.launch(cmd)
	l.Eventually(up.output.Contents).Should(ContainSubstring("Enable node operations? No change is pending. [y/N]"))
	l.Expect(keyboard.WriteString(answer + "\n")).Error().NotTo(HaveOccurred())

	return l.exits(up, 0)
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
	l.Expect(l.up(2, "--yes", "--take-back-period=1ms")).To(And(ContainSubstring("--take-back-period is 1ms"), Not(ContainSubstring("Starting"))))

	// This invalid value passes the CRD's schema, so only Cluster API's webhook can reject it.
	l.edit("cluster.yaml", "maxUnavailable: 1", "maxUnavailable: x")
	l.Expect(l.up(1, "--yes")).To(ContainSubstring("lab/cluster.yaml: MachineDeployment default/lab-workers"))
	l.edit("cluster.yaml", "maxUnavailable: x", "maxUnavailable: 1")

	l.Expect(l.up(0, "--dry-run")).To(And(ContainSubstring("Create Cluster default/lab"), MatchRegexp(`ERASES.* lab-cp-1 .*: /dev/.*, model .*, serial `)))
	l.Expect(l.changes()).To(BeZero())
}

func (l *lab) overwritesAndRemovesTheHostOfADeletedFile() {
	removed, kept := l.nodes["lab-worker-1"], l.nodes["lab-worker-2"]

	l.remove("host-lab-worker-1.yaml")
	l.edit("cluster.yaml", "replicas: 2", "replicas: 1")

	l.Expect(l.up(0, "--yes", "--prune")).To(And(
		ContainSubstring("May overwrite"), ContainSubstring("ERASES, to reset lab-worker-1"), Not(MatchRegexp("this run also|annotate"))))
	l.Expect(removed.Maintenance()).To(BeTrue())
	l.Expect(removed.CallCount("ApplyConfiguration")).To(Equal(1), "it keeps its patches until it is reset")
	l.Expect(kept.CallCount("Reset")).To(BeZero())
	l.Expect(string(kept.Config())).NotTo(ContainSubstring("sysfs"))
	l.Expect(l.kubernetesNodes()).To(HaveLen(2))
	l.Expect(l.up(0)).To(endsWithoutAManagementCluster())
}
