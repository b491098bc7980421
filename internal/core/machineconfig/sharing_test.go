// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// The kubelet exits with this sysctl, which is an error unless the node already runs with it.
func TestNodesThatShareACacheAreJudgedByTheirOwnConfigs(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := input(t, "v1.14", asWorker)
	in.Descriptive = true
	harmless := mustRender(t, in).Bytes

	in.Patches = []*machineconfig.Patch{
		patch(t, "metadata: {name: p}\nspec: {layer: Cluster, clusterName: c1, documents: [{kind: SysctlConfig, sysctlConfig: {params: {kernel.panic: '0'}}}]}"),
	}
	harmful := mustRender(t, in).Bytes
	in.RunningCache = machineconfig.NewRunningCache()

	for range 2 {
		in.Running = harmful
		in.Previous = mustRender(t, in)

		in.Running = harmless
		g.Expect(machineconfig.Render(in)).Error().To(MatchError(ContainSubstring("the kubelet exits")))
	}
}

func TestEachMachineGetsItsOwnInstallDisk(t *testing.T) {
	t.Parallel()

	for _, disk := range []string{"/dev/sda", "/dev/sdb", "/dev/sda"} {
		in := input(t, "v1.14", asWorker)
		withInstall(&in)
		in.TalosConfig.Spec.Install.DiskSelector = ""
		in.TalosConfig.Spec.Install.Disk = disk

		NewWithT(t).Expect(string(mustRender(t, in).Bytes)).To(ContainSubstring(fmt.Sprintf("disk.dev_path == %q", disk)))
	}
}

func TestConfigIsOnlyForTheNodeThatItWasValidatedFor(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)

	talos, err := version.ParseTalos("v1.14.1")
	g.Expect(err).NotTo(HaveOccurred())

	later, err := version.ParseTalos("v1.14.2")
	g.Expect(err).NotTo(HaveOccurred())

	in := input(t, "v1.14", asWorker)
	in.Talos = talos
	withoutNode := mustRender(t, in)
	in.Running = withoutNode.Bytes

	config := mustRender(t, in)
	kubernetes := in.Machine.KubernetesVersion

	g.Expect(config.IsFor(talos, kubernetes, in.Running)).To(BeTrue())
	g.Expect(config.IsFor(later, kubernetes, in.Running)).To(BeFalse(), "another Talos version")
	g.Expect(config.IsFor(talos, "v1.35.0", in.Running)).To(BeFalse(), "another Kubernetes version")
	g.Expect(config.IsFor(talos, kubernetes, in.Running[1:])).To(BeFalse(), "another running config")
	g.Expect(withoutNode.IsFor(talos, kubernetes, in.Running)).To(BeFalse(), "validated without a node")
	g.Expect(machineconfig.Config{}.IsFor(version.Talos{}, "", nil)).To(BeFalse(), "not rendered")
}
