// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
	"github.com/siderolabs/talos/pkg/machinery/role"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	sourceKeys      = "Talos source: internal/pkg/encryption/encryption.go, Open and syncKeys"
	sourceStateKeys = "Talos source: controllers/block/volume_config.go, setupStateEncryption"

	oldKey = "{slot: 0, static: {passphrase: old}}"
	newKey = "{slot: 1, static: {passphrase: new}}"
)

func volumeKeys(volume, keys string) string {
	return "apiVersion: v1alpha1\nkind: VolumeConfig\nname: " + volume + "\nencryption: {provider: luks2, keys: [" + keys + "]}\n"
}

func encryptedWorker(patch string) subjectOptions {
	return subjectOptions{image: image113, worker: true, patches: []string{patch}}
}

func patchWorker(s *subject, mode machine.ApplyConfigurationRequest_Mode, patch string) error {
	_, err := apply(s, s.as(role.Admin), mode, s.config(machinetype.TypeWorker, patch))
	return err
}

func bootWith(s *subject, patch string) {
	s.Expect(patchWorker(s, machine.ApplyConfigurationRequest_STAGED, patch)).To(Succeed())
	s.Expect(s.node.Crash(s.ctx)).To(Succeed())
}

var encryptionCases = []claim{
	{
		behavior: "keys are enrolled and removed when a volume opens, not when they are applied", source: sourceKeys,
		options: encryptedWorker(volumeKeys("EPHEMERAL", oldKey)),
		check: func(_ *testing.T, s *subject) {
			s.Expect(patchWorker(s, machine.ApplyConfigurationRequest_NO_REBOOT, volumeKeys("EPHEMERAL", oldKey+","+newKey))).To(Succeed())
			s.Expect(s.node.KeySlots("EPHEMERAL")).To(Equal([]int{0}))
			s.Expect(s.node.Crash(s.ctx)).To(Succeed())
			s.Expect(s.node.KeySlots("EPHEMERAL")).To(Equal([]int{0, 1}))
			s.Expect(volumeStatus(s, "EPHEMERAL").EncryptionSlot).To(HaveValue(Equal(0)))
			bootWith(s, volumeKeys("EPHEMERAL", newKey))
			s.Expect(s.node.KeySlots("EPHEMERAL")).To(Equal([]int{1}))
			s.Expect(volumeStatus(s, "EPHEMERAL").EncryptionSlot).To(HaveValue(Equal(1)))
		},
	},
	{
		behavior: "a volume stays locked unless a configured key is in its own slot", source: sourceKeys,
		options: encryptedWorker("{machine: {systemDiskEncryption: {ephemeral: {provider: luks2, keys: [" + oldKey + "]}}}}"),
		check: func(_ *testing.T, s *subject) {
			for _, key := range []string{"{slot: 0, static: {passphrase: new}}", "{slot: 1, static: {passphrase: old}}"} {
				bootWith(s, volumeKeys("EPHEMERAL", key))
				s.Expect(volumeStatus(s, "EPHEMERAL").Phase).To(Equal(block.VolumePhaseFailed))
				s.Expect(ready(s)).To(BeFalse())
			}
			bootWith(s, volumeKeys("EPHEMERAL", oldKey))
			s.Expect(volumeStatus(s, "EPHEMERAL").Phase).To(Equal(block.VolumePhaseReady))
		},
	},
	{
		behavior: "a key that cannot be enrolled is reported, and the volume opens", source: sourceKeys,
		options: encryptedWorker(volumeKeys("EPHEMERAL", oldKey)),
		check: func(_ *testing.T, s *subject) {
			s.node.SetFaults(talossim.Faults{TPMFails: true})
			bootWith(s, volumeKeys("EPHEMERAL", oldKey+", {slot: 1, tpm: {}}"))
			s.Expect(volumeStatus(s, "EPHEMERAL")).To(And(HaveField("Phase", block.VolumePhaseReady), HaveField("EncryptionFailedSyncs", HaveLen(1))))
			s.Expect(s.node.KeySlots("EPHEMERAL")).To(Equal([]int{0}))
		},
	},
	{
		behavior: "STATE gets a staged key at the second boot", source: sourceStateKeys,
		options: encryptedWorker(volumeKeys("STATE", oldKey)),
		check: func(_ *testing.T, s *subject) {
			bootWith(s, volumeKeys("STATE", oldKey+","+newKey))
			s.Expect(s.node.KeySlots("STATE")).To(Equal([]int{0}))
			s.Expect(s.node.Crash(s.ctx)).To(Succeed())
			s.Expect(s.node.KeySlots("STATE")).To(Equal([]int{0, 1}))
		},
	},
	{
		behavior: "STATE survives one boot after its only key is replaced", source: sourceStateKeys,
		options: encryptedWorker(volumeKeys("STATE", oldKey)),
		check: func(_ *testing.T, s *subject) {
			bootWith(s, volumeKeys("STATE", newKey))
			s.Expect(volumeStatus(s, "STATE").Phase).To(Equal(block.VolumePhaseReady))
			s.Expect(s.node.Crash(s.ctx)).To(MatchError(ContainSubstring("STATE: error opening encrypted volume")))
		},
	},
}
