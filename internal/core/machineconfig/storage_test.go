// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Each case breaks the valid TalosStorage longhorn that withStorage adds. The render must report one error for each
// invalid field in want, with that object as its source.
func TestStorageErrorsNameTheObjectAndField(t *testing.T) {
	t.Parallel()

	broken := &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "pool", Operator: "Is"}}}

	cases := map[string]struct {
		change func(*bootstrapv1.TalosStorageSpec)
		want   []string
	}{
		"machine selector with an unknown operator": {
			change: func(s *bootstrapv1.TalosStorageSpec) { s.MachineSelector = broken },
			want:   []string{"spec.machineSelector"},
		},
		"cluster selector with an unknown operator": {
			change: func(s *bootstrapv1.TalosStorageSpec) {
				s.ClusterName = ""
				s.ClusterSelector = broken
			},
			want: []string{"spec.clusterSelector"},
		},
		"cluster by name and by selector": {
			change: func(s *bootstrapv1.TalosStorageSpec) { s.ClusterSelector = &metav1.LabelSelector{} },
			want:   []string{"spec"},
		},
		"several fields of the volume": {
			change: func(s *bootstrapv1.TalosStorageSpec) {
				s.Volume.DiskSelector = "disk.transprt == 1"
				s.Volume.MinSize = "large"
			},
			want: []string{"spec.volume.diskSelector", "spec.volume.minSize"},
		},
		"encryption key": {
			change: func(s *bootstrapv1.TalosStorageSpec) {
				s.Volume.Encryption.Keys = []bootstrapv1.StorageEncryptionKey{{Slot: new(int32(0)), Source: bootstrapv1.StorageEncryptionKeyKMS}}
			},
			want: []string{"spec.volume.encryption.keys[0].kmsEndpoint"},
		},
		"tag": {
			change: func(s *bootstrapv1.TalosStorageSpec) { s.NodeTags = []string{"rack a"} },
			want:   []string{"spec.nodeTags[0]"},
		},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, "v1.14", asWorker)
			withStorage(&in)
			tc.change(&in.Storages[0].Spec)

			_, err := machineconfig.Render(in)

			var got []string

			for _, fault := range machineconfig.Errors(err) {
				got = append(got, fault.Field)

				check.Equal(t, machineconfig.Source{Layer: machineconfig.LayerSystem, Kind: machineconfig.KindTalosStorage, Name: "longhorn"}, fault.Source)
				check.Equal(t, machineconfig.ReasonRenderFailed, fault.Reason)
			}

			check.EqualIn(t, fmt.Sprint(err), tc.want, got)
		})
	}
}

// Talos cannot evaluate system_disk in the selector of a whole-disk volume. Such a selector is an error, except on a
// node that already runs it, where it causes a warning until it is corrected. onNode takes the desired config, then the
// running one.
func TestWholeDiskSelectorWithSystemDiskIsAnErrorUnlessTheNodeRunsIt(t *testing.T) {
	t.Parallel()

	const finding = "Talos has no system_disk for whole-disk volume longhorn"

	for _, contract := range []string{"v1.12", "v1.13", "v1.14"} {
		t.Run(contract, func(t *testing.T) {
			g := NewWithT(t)
			in := input(t, contract, asWorker)
			without := mustRender(t, in).Bytes

			withStorage(&in)
			in.Storages[0].Spec.Volume = bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumeDisk, DiskSelector: `disk.transport == "nvme" && !system_disk`}

			changed := in
			first := in
			corrected := input(t, contract, asWorker)
			changed.Running = without
			first.FirstInstall = true

			withStorage(&corrected)

			g.Expect(renderWarnings(t, onNode(t, in, in))).To(ContainSubstring(finding))
			g.Expect(renderWarnings(t, onNode(t, corrected, in))).NotTo(ContainSubstring(finding))
			g.Expect(machineconfig.Render(in)).Error().To(MatchError(ContainSubstring(finding)))
			g.Expect(machineconfig.Render(changed)).Error().To(MatchError(ContainSubstring(finding)))
			g.Expect(machineconfig.Render(first)).Error().To(MatchError(ContainSubstring(finding)))
		})
	}
}

// A storage setting that Talos accepts but that probably will not work, such as a Longhorn disk on no volume, causes a
// warning. Each case maps a patch to part of that warning, or to "" if there must be none.
func TestStorageThatMayNotWorkIsAWarning(t *testing.T) {
	t.Parallel()

	const (
		disks = `nodeAnnotations: {node.longhorn.io/default-disks-config: '[{"path":"/var/mnt/a/replicas"}]'}`
		label = "nodeLabels: {node.longhorn.io/create-default-disk: '%s'}"
		plain = "install: {disk: /dev/sda, image: 'factory.talos.dev/metal-installer/" + machineconfig.VanillaSchematic + ":v1.13.9'}"
	)

	directory := "\n---\n" + document("UserVolumeConfig", "name: a, volumeType: directory")

	for patch, want := range map[string]string{
		"machine: {" + disks + "}" + directory: "",
		"machine: {" + plain + "}":             "",
		"machine: {" + disks + "}":             "no volume is mounted at /var/mnt/a/replicas",
		"machine: {" + disks + ", " + fmt.Sprintf(label, "true") + "}" + directory:                                                             "Longhorn ignores its disks annotation",
		"machine: {" + plain + ", " + fmt.Sprintf(label, "config") + "}":                                                                       "add siderolabs/iscsi-tools and siderolabs/util-linux-tools",
		document("UserVolumeConfig", `name: a, volumeType: disk, provisioning: {diskSelector: {match: 'disk.serial == "a" || !system_disk'}}`): "whole-disk-selector",
	} {
		t.Run(patch, func(t *testing.T) {
			in := input(t, "v1.13", asWorker)
			in.Proposed = true
			in.Patches = []*machineconfig.Patch{talosPatch(t, "storage", bootstrapv1.PatchLayerCluster, patch)}

			if got := renderWarnings(t, in); !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("%s: got %q, want %q", patch, got, want)
			}
		})
	}
}

// Longhorn disks on the instances of a MachinePool risk data loss, whether a TalosStorage or a patch's node label adds
// them. The render fails unless a patch allows the rule data-loss (withPatch's third argument), or the TalosStorage
// stops selecting the pool.
func TestLonghornDisksOnAMachinePoolAreAnError(t *testing.T) {
	t.Parallel()

	pool := func(contract string) machineconfig.Input {
		in := input(t, contract, asWorker)
		in.Machine.Kind = machineconfig.KindMachinePool
		in.Machine.Name = "spot"
		in.FirstInstall = true

		return in
	}
	rejected := func(cause string) OmegaMatcher {
		return MatchError(And(ContainSubstring(cause), ContainSubstring("MachinePool spot"), ofRule("data-loss")))
	}

	g := NewWithT(t)
	governed := pool("v1.14")
	withStorage(&governed)
	g.Expect(machineconfig.Render(governed)).Error().To(rejected("TalosStorage longhorn"))

	label := legacySpec("machine: {nodeLabels: {node.longhorn.io/create-default-disk: 'true'}}")
	g.Expect(machineconfig.Render(withPatch(t, pool("v1.12"), allowNoRule, label))).Error().To(rejected("TalosConfigPatch harm"))
	g.Expect(renderWarnings(t, withPatch(t, pool("v1.12"), "data-loss", label))).To(ContainSubstring("[rule: data-loss]"))
	g.Expect(renderWarnings(t, withPatch(t, governed, "data-loss", legacySpec("machine: {sysctls: {vm.swappiness: '7'}}")))).To(ContainSubstring("[rule: data-loss]"))

	governed.Storages[0].Spec.MachineSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"storage": "longhorn"}}
	g.Expect(renderWarnings(t, governed)).To(BeEmpty(), "the remedy")
}
