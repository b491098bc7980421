// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/config/types/container"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// Values that LUKS2 supports.
var (
	luksCiphers = []string{"aes-xts-plain64", "xchacha12,aes-adiantum-plain64", "xchacha20,aes-adiantum-plain64"}
	luksSectors = []uint64{512, 1024, 2048, 4096}
	luksOptions = []string{"same_cpu_crypt", "submit_from_crypt_cpus", "no_read_workqueue", "no_write_workqueue"}
)

// luksSlots is the number of key slots in a LUKS2 volume.
const luksSlots = 32

// volumeValues finds invalid encryption settings and container mounts. The node would wait forever for the volume,
// which may be STATE.
func (s *valueChecker) volumeValues(document config.Document) {
	switch typed := document.(type) {
	case *block.UserVolumeConfigV1Alpha1:
		s.luks("/encryption", typed.EncryptionSpec)
	case *block.RawVolumeConfigV1Alpha1:
		s.luks("/encryption", typed.EncryptionSpec)
	case *block.SwapVolumeConfigV1Alpha1:
		s.luks("/encryption", typed.EncryptionSpec)
	case *block.VolumeConfigV1Alpha1:
		s.luks("/encryption", typed.EncryptionSpec)
	case *v1alpha1.Config:
		disks := orEmpty(orEmpty(typed.MachineConfig).MachineSystemDiskEncryption)
		s.legacyLUKS("/machine/systemDiskEncryption/state", disks.StatePartition)
		s.legacyLUKS("/machine/systemDiskEncryption/ephemeral", disks.EphemeralPartition)
	case *container.ContainerConfigV1Alpha1:
		for i, mount := range typed.MountsConfig {
			if mount.TmpfsMount != nil && mount.TmpfsMount.MountSize != "" && new(block.ByteSize).UnmarshalText([]byte(mount.TmpfsMount.MountSize)) != nil {
				s.add(fmt.Sprintf("/mounts/%d/tmpfs/size", i), withRule(IneffectiveValue, errors.New("is not a valid size, so the container would not start: write it as 64MiB")))
			}
		}
	}
}

func (s *valueChecker) legacyLUKS(pointer string, spec *v1alpha1.EncryptionConfig) {
	if spec == nil {
		return
	}

	// An empty provider defaults to luks2.
	if spec.EncryptionProvider != "" && spec.EncryptionProvider != "luks2" {
		s.add(pointer+"/provider", fmt.Errorf("is %q: use luks2, the only provider", spec.EncryptionProvider))
	}

	s.luks(pointer, spec)
}

func kindsOf(key config.EncryptionKey) []string {
	set := map[string]bool{"static": key.Static() != nil, "nodeID": key.NodeID() != nil, "kms": key.KMS() != nil, "tpm": key.TPM() != nil}

	return slices.DeleteFunc([]string{"static", "nodeID", "kms", "tpm"}, func(kind string) bool { return !set[kind] })
}

// luks checks the encryption of a volume, in either layout.
func (s *valueChecker) luks(pointer string, volume config.EncryptionConfig) {
	for i, key := range volume.Keys() {
		at := fmt.Sprintf("%s/keys/%d", pointer, i)

		if key.Slot() < 0 || key.Slot() >= luksSlots {
			s.add(at+"/slot", fmt.Errorf("is %d, but LUKS has slots 0 to %d", key.Slot(), luksSlots-1))
		}

		if kinds := kindsOf(key); len(kinds) > 1 {
			s.add(at, withRule(IneffectiveValue, fmt.Errorf("has %s, but Talos uses only one: give each its own key slot", strings.Join(kinds, " and "))))
		}

		if kms := key.KMS(); kms != nil && !isKMS(kms.Endpoint()) {
			s.add(at+"/kms/endpoint", errors.New("is not a valid key server address: write it as https://kms.example.com:4050"))
		}
	}

	if volume.Cipher() != "" && !slices.Contains(luksCiphers, volume.Cipher()) {
		s.add(pointer+"/cipher", fmt.Errorf("is not known: use one of %q, or leave it out", luksCiphers))
	}

	if size := volume.KeySize(); size != 0 && size != 256 && size != 512 {
		s.add(pointer+"/keySize", fmt.Errorf("is %d bits, which no cipher supports: 512 or 256 with aes-xts-plain64, 256 with the others, or leave it out", size))
	}

	if volume.BlockSize() != 0 && !slices.Contains(luksSectors, volume.BlockSize()) {
		s.add(pointer+"/blockSize", fmt.Errorf("is %d bytes: use one of %v, or leave it out", volume.BlockSize(), luksSectors))
	}

	for i, option := range volume.Options() {
		if !slices.Contains(luksOptions, option) {
			s.add(fmt.Sprintf("%s/options/%d", pointer, i), fmt.Errorf("is not known: choose from %q, or leave it out", luksOptions))
		}
	}
}

// isKMS reports whether endpoint is a URL or a host with an optional port.
func isKMS(endpoint string) bool {
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}

	server, err := url.Parse(endpoint)

	return err == nil && isHost(server.Hostname())
}

// mountedVolumes returns the documents of the volumes that Talos mounts below /var/mnt, by name.
func mountedVolumes(documents []config.Document) map[string]merge.ID {
	volumes := map[string]merge.ID{}

	for _, document := range documents {
		switch id := merge.IDOf(document); id.Kind {
		case block.UserVolumeConfigKind, block.ExistingVolumeConfigKind, block.ExternalVolumeConfigKind:
			volumes[id.Name] = id
		}
	}

	return volumes
}

// missingVolumes finds container mounts of undefined volumes. The container would wait for them forever.
func missingVolumes(documents []config.Document) []Finding {
	var findings []Finding

	volumes := mountedVolumes(documents)

	for _, document := range merge.FindAll[*container.ContainerConfigV1Alpha1](documents) {
		for i, mount := range document.MountsConfig {
			name := orEmpty(mount.UserVolumeMount).VolumeName
			if _, defined := volumes[name]; name != "" && !defined {
				findings = append(findings, findingf(merge.IDOf(document), fmt.Sprintf("/mounts/%d/userVolume/name", i),
					"the machine has no volume %q, and the container would wait for it: add a UserVolumeConfig of that name, or correct it", name))
			}
		}
	}

	return findings
}
