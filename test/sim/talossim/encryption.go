// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/constants"
)

// keySlots maps LUKS slots to a description of their keys. Two keys are the same if their descriptions are.
type keySlots map[int]string

const tpmKey = "tpm"

var errLocked = errors.New("error opening encrypted volume: no handlers available to get encryption keys from")

// slotsOf returns the configured keys, or nil without encryption. A TPM key's options are left out, because Talos
// unseals the key with the options stored in the LUKS header. Source: Talos, internal/pkg/encryption/keys.
func slotsOf(encryption config.EncryptionConfig) keySlots {
	if encryption == nil {
		return nil
	}
	slots := keySlots{}
	for _, key := range encryption.Keys() {
		description := "nodeID"
		switch {
		case key.Static() != nil:
			description = "static " + string(key.Static().Key())
		case key.KMS() != nil:
			description = "kms " + key.KMS().Endpoint()
		case key.TPM() != nil:
			description = tpmKey
		}
		slots[key.Slot()] = fmt.Sprintf("%s salted=%t", description, key.LockToSTATE())
	}
	return slots
}

// systemKeys returns the keys of a system volume. Its VolumeConfig takes precedence over the legacy field.
func (c *nodeConfig) systemKeys(id string) keySlots {
	if volume, _ := c.Volumes().ByName(id); volume.Encryption() != nil {
		return slotsOf(volume.Encryption())
	}
	return slotsOf(c.Machine().SystemDiskEncryption().Get(id))
}

// opening is the result of unlocking a partition.
type opening struct {
	// boot is the number of the boot in which the partition was unlocked.
	boot        int
	slot        int
	failedSyncs []string
}

// unlock opens an encrypted partition with the first configured key that its slot holds. It then enrolls the other
// configured keys and removes the rest. An open partition is left alone until the next boot. The caller holds the lock.
// Source: Talos, internal/pkg/encryption/encryption.go, Open and syncKeys.
func (n *Node) unlock(id string, configured keySlots) error {
	i := slices.IndexFunc(n.disk.partitions, func(p partition) bool { return p.volume == id })
	if i < 0 || !n.disk.partitions[i].encrypted() || n.disk.partitions[i].opened.boot == n.boots {
		return nil
	}
	p := &n.disk.partitions[i]
	slots := slices.Sorted(maps.Keys(configured))
	available := func(slot int) bool { return !n.faults.TPMFails || !strings.HasPrefix(configured[slot], tpmKey) }
	first := slices.IndexFunc(slots, func(slot int) bool { return available(slot) && p.keys[slot] == configured[slot] })
	if first < 0 {
		return errLocked
	}
	enrolled := keySlots{}
	p.opened = opening{boot: n.boots, slot: slots[first]}
	for _, slot := range slots {
		if available(slot) {
			enrolled[slot] = configured[slot]
			continue
		}
		p.opened.failedSyncs = append(p.opened.failedSyncs, fmt.Sprintf("error adding key slot %d: the TPM is unavailable", slot))
		if old, exists := p.keys[slot]; exists {
			enrolled[slot] = old
		}
	}
	p.keys = enrolled
	return nil
}

// unlockState opens STATE with the keys in META, because the config is on STATE.
// Source: Talos, controllers/block/internal/volumes/volumeconfig/system_volumes.go, manageStateNoConfig.
func (n *Node) unlockState() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.unlock(constants.StatePartitionLabel, n.disk.stateKeys)
}

// configureEncryption opens the volumes of a config that has become active, and overwrites STATE's keys in META whether
// or not they are enrolled. It reports whether EPHEMERAL stays locked. Source: Talos,
// controllers/block/volume_config.go, setupStateEncryption.
func (n *Node) configureEncryption(c *nodeConfig) (ephemeralLocked bool) {
	if !c.encrypts() {
		return false // such volumes are provisioned when they are first queried
	}
	volumes := n.provision(c)
	if keys := c.systemKeys(constants.StatePartitionLabel); keys != nil {
		n.mu.Lock()
		n.disk.stateKeys = keys
		n.mu.Unlock()
	}
	return slices.ContainsFunc(volumes, func(v volume) bool {
		return v.id == constants.EphemeralPartitionLabel && errors.Is(v.failed, errLocked)
	})
}

// encrypts reports whether the config has an encrypted volume.
func (c *nodeConfig) encrypts() bool {
	encrypted := func(document config.Document) bool {
		volume, ok := document.(interface {
			Encryption() config.EncryptionConfig
		})
		return ok && volume.Encryption() != nil
	}
	return slices.ContainsFunc(c.Documents(), encrypted) ||
		c.systemKeys(constants.StatePartitionLabel) != nil || c.systemKeys(constants.EphemeralPartitionLabel) != nil
}

// KeySlots returns the LUKS slots that hold a key on a volume such as STATE or u-data.
func (n *Node) KeySlots(volume string) []int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if p := n.disk.partition(volume); p != nil {
		return slices.Sorted(maps.Keys(p.keys))
	}
	return nil
}
