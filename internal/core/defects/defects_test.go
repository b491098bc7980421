// SPDX-License-Identifier: Apache-2.0

package defects

import (
	"fmt"
	"os"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/gen/xslices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

func withDocument(document string) Machine {
	return Machine{Config: []byte("{version: v1alpha1, machine: {type: worker}}\n---\n{apiVersion: v1alpha1, " + document + "}")}
}

func withImage(content bootstrapv1.Schematic) Machine {
	return Machine{Settings: machineconfig.Talos{Schematic: &content}}
}

// A known defect of a Talos release is reported only for a machine that runs that release and uses the broken feature,
// as its image, config or hardware shows. A case without want expects no defect.
func TestDefectIsReportedOnlyToTheMachinesThatItAffects(t *testing.T) {
	onDisk := func(disk string) Machine {
		return Machine{Config: []byte("{version: v1alpha1, machine: {type: worker, install: {disk: " + disk + "}}}")}
	}
	verifying := func(pattern string) Machine {
		return withDocument(`kind: ImageVerificationConfig, rules: [{image: "` + pattern + `", keyless: {issuer: a, subject: b}}]`)
	}

	withTransport := withDocument("kind: KernelModuleConfig, name: drbd_transport_tcp")
	withTransport.Node.Extensions = []string{"drbd"}

	board := bootstrapv1.Schematic{Extensions: []string{"siderolabs/drbd"}}
	board.Overlay.Name = "rpi_generic"

	for name, test := range map[string]struct {
		talos   string
		machine Machine
		want    []version.Defect
	}{
		"nothing is used":    {talos: "v1.14.0"},
		"several at once":    {talos: "v1.14.0", machine: withImage(board), want: []version.Defect{version.BrokenDRBD, version.LostOverlay}},
		"the fixed release":  {talos: "v1.14.5", machine: withImage(board)},
		"DRBD's workaround":  {talos: "v1.14.2", machine: withTransport},
		"everyone":           {talos: "v1.14.4", want: []version.Defect{version.DeadPowerButton}},
		"Secure Boot":        {talos: "v1.14.0", machine: Machine{Node: Node{SecureBoot: true}}, want: []version.Defect{version.NoLockdown}},
		"an SD card":         {talos: "v1.14.1", machine: onDisk("/dev/mmcblk0"), want: []version.Defect{version.LateSDCard}},
		"a USB disk":         {talos: "v1.14.0", machine: onDisk("/dev/disk/by-id/usb-stick"), want: []version.Defect{version.LateUSBDisk}},
		"another disk":       {talos: "v1.14.0", machine: onDisk("/dev/nvme0n1")},
		"no isolation":       {talos: "v1.14.1", machine: withDocument("kind: SecurityProfileConfig, workloadIsolation: false")},
		"zfs":                {talos: "v1.13.0", machine: Machine{Node: Node{Extensions: []string{"zfs"}}}, want: []version.Defect{version.BrokenZFS}},
		"Kubernetes' images": {talos: "v1.13.2", machine: verifying("registry.k8s.io/kube-*"), want: []version.Defect{version.BrokenImageVerification}},
		"other images":       {talos: "v1.13.2", machine: verifying("ghcr.io/*")},
		"a routing rule":     {talos: "v1.13.0", machine: withDocument(`kind: RoutingRuleConfig, name: "100"`), want: []version.Defect{version.BrokenRoutingRules}},
		"an encrypted cache": {
			talos: "v1.12.5", machine: withDocument("kind: VolumeConfig, name: IMAGECACHE, encryption: {provider: luks2, keys: [{slot: 0, nodeID: {}}]}"),
			want: []version.Defect{version.UnencryptedImageCache},
		},
	} {
		t.Run(name, func(t *testing.T) {
			found := test.machine.Of(nodeopstest.Must(version.ParseTalos(test.talos)))
			NewWithT(t).Expect(xslices.Map(found, func(f Finding) version.Defect { return f.ID })).To(ConsistOf(test.want), name)
		})
	}
}

// Each defect ID that a Talos release lists needs an entry in catalog.go and a row in docs/talos-releases.md. The test
// tries patch releases 0 to 49 of each minor version.
func TestEveryDefectOfAReleaseIsDescribedAndDocumented(t *testing.T) {
	g := NewWithT(t)
	page := string(nodeopstest.Must(os.ReadFile("../../../docs/talos-releases.md")))

	for _, first := range version.Minors() {
		for patch := range 50 {
			talos := nodeopstest.Must(version.ParseTalos(fmt.Sprintf("%s.%d", first.MinorName(), patch)))

			for _, id := range talos.Defects() {
				g.Expect(Exists(id)).To(BeTrue(), "add %s to catalog.go", id)
				g.Expect(page).To(ContainSubstring("| `%s` |", id))
			}
		}
	}
}
