// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"fmt"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/storage/volumes"
)

func storageOn(name, serial string) string {
	return fmt.Sprintf(`{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosStorage, metadata: {name: %s},
	  spec: {clusterName: lab, preset: longhorn-v1, volume: {type: Partition, diskSelector: 'disk.serial == "%s"'}}}`, name, serial)
}

// The TalosStorages a and b both select the only machine, and the first by name applies. b must be reported as unused,
// with the reason.
func TestStorageThatGovernsNoMachineIsReported(t *testing.T) {
	g := NewWithT(t)
	side := controlPlaneWith(g, storageOn("b", "1"), storageOn("a", "2"))
	side.Findings.warnUnused(side.Subjects)

	g.Expect(side.Findings.All()).To(ConsistOf(And(HaveField("Object.Name", "b"), HaveField("Message", ContainSubstring("TalosStorage a comes first")))))
}

// The edit moves Longhorn's volume from disk 1 to disk 2. From the files alone that is impossible. If the node reports
// that the volume has failed, so that it was never created, the change applies immediately.
func TestFilesAreComparedWithTheVolumesThatANodeHas(t *testing.T) {
	failed := &nodeStorage{volumes: volumes.Statuses{{ID: "u-longhorn", Phase: volumes.PhaseFailed}}}

	for effect, known := range map[string]*nodeStorage{"Impossible": nil, "Immediate": failed} {
		t.Run(effect, func(t *testing.T) {
			g := NewWithT(t)

			after := controlPlaneWith(g, storageOn("a", "2"))
			after.Node = func(manifest.Ref) MachineDiff { return MachineDiff{storage: known} }

			g.Expect(CompareFiles(controlPlaneWith(g, storageOn("a", "1")), after, true)).To(ConsistOf(HaveField("Effect", effect)))
		})
	}
}

// Talos 1.14 mounts user and existing volumes with noexec by default. The diff of an upgrade from 1.13 notes that for
// each such document, unless it sets mount.secure itself.
func TestUpgradeThatMountsAVolumeNoexecIsNoted(t *testing.T) {
	for document, noted := range map[string]bool{
		"kind: UserVolumeConfig":                         true,
		"kind: ExistingVolumeConfig":                     true,
		"kind: UserVolumeConfig, mount: {secure: false}": false,
		"kind: UserVolumeConfig, volumeType: directory":  true,
	} {
		t.Run(document, func(t *testing.T) {
			diff := MachineDiff{Current: nodeops.System{Version: "v1.13.9"}, Target: nodeops.System{Version: "v1.14.1"}}
			diff.noteChangedDefaults([]byte("machine: {type: worker}\n---\n{apiVersion: v1alpha1, name: a, " + document + "}"))

			NewWithT(t).Expect(ContainElement(ContainSubstring("noexec")).Match(diff.Notes)).To(Equal(noted), document)
		})
	}
}
