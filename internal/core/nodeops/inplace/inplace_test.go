// SPDX-License-Identifier: Apache-2.0

package inplace_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops/inplace"
)

// Declining an in-place update makes Cluster API replace the whole group of workers. Ichor therefore accepts it if any
// worker is in a PlanOnly pool (planned), even if another worker needs a replacement. template is the pool that the
// group's new labels select.
func TestWorkerWhoseChangesAreOnlyReportedKeepsItsWholeGroup(t *testing.T) {
	in := func(pool string) map[string]string { return map[string]string{"pool": pool} }

	tcp := &controlplanev1.TalosControlPlane{}
	tcp.Annotations = map[string]string{controlplanev1.NodeOperationsAnnotation: controlplanev1.NodeOperationsEnabledValue}
	tcp.Spec.NodeOperations.Pools = []controlplanev1.NodeOperationsPool{
		{MachineSelector: &metav1.LabelSelector{MatchLabels: in("planned")}, Mode: controlplanev1.PlanOnlyMode},
		{MachineSelector: &metav1.LabelSelector{MatchLabels: in("replaced")}, Mode: controlplanev1.PlanOnlyMode, Strategy: controlplanev1.ReplacePool},
	}

	planned := inplace.Worker{Labels: in("planned")}
	replaced := inplace.Worker{Labels: in("replaced")}

	for name, test := range map[string]struct {
		template string
		workers  []inplace.Worker
		accepted bool
	}{
		"a worker to replace":                {workers: []inplace.Worker{{}, replaced}},
		"an unchangeable worker":             {workers: []inplace.Worker{{}, {Unchangeable: true}}},
		"a template that moves to Replace":   {template: "replaced", workers: []inplace.Worker{{}}},
		"only the template is planned":       {template: "planned", workers: []inplace.Worker{replaced}},
		"planned beside one to replace":      {workers: []inplace.Worker{replaced, planned}, accepted: true},
		"planned beside an unchangeable one": {workers: []inplace.Worker{{Unchangeable: true}, planned}, accepted: true},
	} {
		t.Run(name, func(t *testing.T) {
			spec := &bootstrapv1.TalosConfigSpec{}
			update := inplace.Update{Current: spec, Desired: spec, Labels: in(test.template), Workers: test.workers}
			NewWithT(t).Expect(inplace.Accepts(tcp, update)).To(Equal(test.accepted), name)
		})
	}
}

// Cluster API asks whether a worker's TalosConfig can be updated in place. Each case changes one field of an empty
// spec. A new installer image is accepted, but a first install disk is not: it makes the config install Talos.
func TestOnlyTheInstallerImageOfATalosConfigWithoutADiskChangesInPlace(t *testing.T) {
	for name, test := range map[string]struct {
		desired  bootstrapv1.TalosConfigSpec
		accepted bool
	}{
		"unchanged":        {accepted: true},
		"image":            {desired: bootstrapv1.TalosConfigSpec{Install: bootstrapv1.InstallSpec{Image: "x"}}, accepted: true},
		"install disk":     {desired: bootstrapv1.TalosConfigSpec{Install: bootstrapv1.InstallSpec{Disk: "/dev/sdb"}}},
		"kernel arguments": {desired: bootstrapv1.TalosConfigSpec{Install: bootstrapv1.InstallSpec{ExtraKernelArgs: []string{"quiet"}}}},
		"platform":         {desired: bootstrapv1.TalosConfigSpec{Platform: bootstrapv1.PlatformMetal}},
		"contract":         {desired: bootstrapv1.TalosConfigSpec{ConfigContract: "v1.14"}},
		"patches":          {desired: bootstrapv1.TalosConfigSpec{PatchRefs: []bootstrapv1.PatchReference{{Name: "x"}}}},
	} {
		t.Run(name, func(t *testing.T) {
			update := inplace.Update{Current: &bootstrapv1.TalosConfigSpec{}, Desired: &test.desired, Workers: []inplace.Worker{{}}}
			NewWithT(t).Expect(inplace.Accepts(&controlplanev1.TalosControlPlane{}, update)).To(Equal(test.accepted), name)
		})
	}
}

// A host keeps Talos on its disk, so replacing its Machine for another install disk would erase it for nothing.
func TestAnotherInstallDiskReplacesNoWorker(t *testing.T) {
	for name, install := range map[string]bootstrapv1.InstallSpec{
		"another path": {Disk: "/dev/sdb"},
		"a selector":   {DiskSelector: `disk.transport == "nvme"`},
		"wipe":         {Disk: "/dev/sda", Wipe: new(true)},
	} {
		t.Run(name, func(t *testing.T) {
			current := &bootstrapv1.TalosConfigSpec{Install: bootstrapv1.InstallSpec{Disk: "/dev/sda"}}
			update := inplace.Update{Current: current, Desired: &bootstrapv1.TalosConfigSpec{Install: install}, Workers: []inplace.Worker{{}}}
			NewWithT(t).Expect(inplace.Accepts(&controlplanev1.TalosControlPlane{}, update)).To(BeTrue())
		})
	}
}

// A pool has the strategy Replace, but its selector is invalid. The update must be accepted in place, because declining
// it would replace workers that may not belong to that pool.
func TestPoolWithAnInvalidSelectorGetsNoWorkerReplaced(t *testing.T) {
	invalid := &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "pool", Operator: "Is"}}}
	tcp := &controlplanev1.TalosControlPlane{}
	spec := &bootstrapv1.TalosConfigSpec{}
	tcp.Spec.NodeOperations.Pools = []controlplanev1.NodeOperationsPool{{MachineSelector: invalid, Strategy: controlplanev1.ReplacePool}}

	NewWithT(t).Expect(inplace.Accepts(tcp, inplace.Update{Current: spec, Desired: spec, Workers: []inplace.Worker{{}}})).To(BeTrue())
}
