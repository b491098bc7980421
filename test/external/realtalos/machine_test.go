// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/test/framework/site"
)

// machineName is the name of the host given by the flag -machine, and of its pool and MachineDeployment.
const machineName = cluster + "-machine"

// machine is a host with two disks. The second has a partition in an MBR, which Talos does not recognize.
type machine struct {
	address, installDisk string

	// checksum returns the checksum of the second disk.
	checksum func() string
}

// machineFromFlags returns the host given by the flag -machine, or nil.
func (r *run) machineFromFlags() *machine {
	if *machineFlag == "" {
		return nil
	}

	address, disk, found := strings.Cut(*machineFlag, "=")
	words := strings.Fields(*checksumCommand)

	if !found || len(words) == 0 {
		r.T.Fatal("set -machine to ADDRESS=INSTALL_DISK, and -checksum-command to a command that prints a checksum of the other disk")
	}

	return &machine{address: address, installDisk: disk, checksum: func() string {
		output, err := exec.CommandContext(r.Ctx, words[0], words[1:]...).CombinedOutput()
		r.Expect(err).NotTo(HaveOccurred(), "-checksum-command: %s", output)
		r.Expect(output).NotTo(BeEmpty(), "-checksum-command")

		return string(output)
	}}
}

// machineLifecycle runs the test steps that need a real disk. It runs them all on one worker, so the other hosts may be
// containers.
func (r *run) machineLifecycle() {
	if r.machine == nil {
		r.T.Skip("-machine is not set")
	}

	checksum := r.machine.checksum()

	for _, phase := range []struct {
		name string
		do   func()
	}{
		{"install", r.installMachine},
		{"undone reboot", r.undoReboot},
		{"upgrade", r.upgradeMachine},
		{"reset and second claim", r.reclaimMachine},
		{"removal", r.removeMachine},
	} {
		started := time.Now()

		phase.do()
		r.T.Logf("The %s took %v", phase.name, since(started))
		r.Expect(r.machine.checksum()).To(Equal(checksum), "the second disk after the %s", phase.name)
	}
}

func (r *run) installMachine() {
	m := r.machine
	folder := r.T.TempDir()

	// `clusterctl ichor init` accepts only hosts of one kind, so generate this host's manifests as a separate cluster.
	arguments := []string{
		"init", cluster, "-n", r.Namespace, "--output-dir", folder, "--kubernetes-version", *fromKubernetes,
		"--control-plane", m.address, "--install-disk", m.address + "=" + m.installDisk,
	}

	output, exit := site.CLI(append(arguments, "--longhorn")...)
	r.Expect(exit).NotTo(BeZero(), output)
	r.Expect(output).To(And(ContainSubstring("HAS DATA"), ContainSubstring("choose the Longhorn disk")))

	output, exit = site.CLI(arguments...)
	r.Expect(exit).To(BeZero(), output)
	r.T.Log(output)

	r.runMachineOn(talos.InspectMaintenance(r.Ctx, m.address).Version)
	r.applyHostsPatch(folder)
	r.applyReplacing(filepath.Join(folder, "host-c-cp-1.yaml"), "c-cp-1", machineName, "role: control-plane", "role: machine")
	r.applyReplacing(filepath.Join("testdata", "machine.yaml"), "KUBERNETES_VERSION", r.ControlPlane().Spec.Version)
	r.machineIsUpToDate()
}

// applyHostsPatch applies the patch that selects the install disk in a folder of init, to the machine only.
func (r *run) applyHostsPatch(folder string) {
	file := filepath.Join(folder, "cluster.yaml")

	content, err := os.ReadFile(file)
	r.Expect(err).NotTo(HaveOccurred())

	patch := regexp.MustCompile(`apiVersion: .*\nkind: TalosConfigPatch\nmetadata:\n  name: c-hosts\n([ a-z].*\n)+`).Find(content)
	r.Expect(os.WriteFile(file, patch, 0o600)).To(Succeed())

	selector := "machineSelector: {matchLabels: {infrastructure.ichor.maesh.dev/host: " + machineName + "}}"
	r.applyReplacing(file, "c-hosts", machineName, "layer: Cluster", "layer: Machine\n  "+selector)
}

// undoReboot checks that a change that breaks the boot is undone. It adds a file that Talos accepts in a config but
// fails to write at boot.
func (r *run) undoReboot() {
	const patch = "unwritable-file"

	object := &controlplanev1.TalosControlPlane{}
	r.Patch(object, controlPlane, func() { object.Spec.NodeOperations.ReadyTimeoutSeconds = int32(r.readyTimeout.Seconds()) })

	previous, err := r.configOf(r.machine.address)
	r.Expect(err).NotTo(HaveOccurred())

	defer r.remove(patch)

	r.start(change{name: patch, spec: `layer: Machine, machineSelector: {matchLabels: {` + infrastructurev1.HostLabel + `: ` + machineName + `}},
documents: [{kind: Config, config: {machine: {files: [{op: append, path: /var/missing.conf, permissions: 420, content: text}]}}}]`})

	r.Eventually(func(g Gomega) {
		g.Expect(r.Summary(g)).To(HaveField("Message", ContainSubstring("reverted the change")))
		g.Expect(r.configOf(r.machine.address)).To(Equal(previous))
		g.Expect(r.Leases(g)).To(BeEmpty())
		r.haveHealthyNodes(g, r.controlPlanes+2)
	}).Should(Succeed())

	r.remove(patch)
	r.Patch(object, controlPlane, func() { object.Spec.NodeOperations.ReadyTimeoutSeconds = 0 })
	r.machineIsUpToDate()
}

func (r *run) upgradeMachine() {
	r.Expect(r.toTalos).NotTo(BeEmpty(), "-machine needs -upgrade-talos")

	holder := r.MachineOn(machineName)

	r.runMachineOn(r.toTalos)
	r.Eventually(r.Host).WithArguments(machineName).Should(HaveField("Status.TalosVersion", r.toTalos))
	r.machineIsUpToDate()
	r.Expect(r.MachineOn(machineName)).To(Equal(holder), "the upgrade must keep the Machine")
}

func (r *run) reclaimMachine() {
	old := r.MachineOn(machineName)

	r.Delete(&clusterv1.Machine{}, old)
	r.machineIsUpToDate()
	r.Expect(r.MachineOn(machineName)).NotTo(Equal(old))
	r.Expect(r.Host(machineName).Status.TalosVersion).To(Equal(r.toTalos))
}

func (r *run) removeMachine() {
	r.Delete(&clusterv1.MachineDeployment{}, machineName)
	r.HostIs(machineName, infrastructurev1.HostAvailable, infrastructurev1.AvailableReason)
	r.settle()
}

// runMachineOn sets the Talos version of the machine's pool.
func (r *run) runMachineOn(version string) {
	config := &bootstrapv1.TalosClusterConfig{}
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{clusterv1.MachineDeploymentNameLabel: machineName}}
	pool := bootstrapv1.TalosPool{Name: machineName, MachineSelector: selector, Version: version, Installer: bootstrapv1.InstallerSpec{Platform: "metal"}}

	r.Patch(config, cluster, func() { config.Spec.Talos.Pools = []bootstrapv1.TalosPool{pool} })
}

func (r *run) machineIsUpToDate() {
	r.T.Helper()
	r.UpToDate(r.controlPlanes + 2)
	r.Eventually(r.Host).WithArguments(machineName).Should(HaveField("Status.Phase", infrastructurev1.HostProvisioned))
}

// applyReplacing applies a file after it replaces pairs of old and new strings.
func (r *run) applyReplacing(file string, pairs ...string) {
	content, err := os.ReadFile(file)
	r.Expect(err).NotTo(HaveOccurred())

	edited := filepath.Join(r.T.TempDir(), filepath.Base(file))
	r.Expect(os.WriteFile(edited, []byte(strings.NewReplacer(pairs...).Replace(string(content))), 0o600)).To(Succeed())
	r.Apply(edited)
}
