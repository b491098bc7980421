// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/cel/celenv"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/expression"
)

const (
	// wholeDisk is the default maxSize, as Talos rejects a partition without a size. All supported releases accept it.
	wholeDisk = "100%"

	defaultFilesystem  = string(bootstrapv1.StorageFilesystemXFS)
	encryptionProvider = "luks2"

	sizes           = `must be a size above zero, for example "500GiB"`
	sizeOrShareRule = sizes + `, or a share of the disk from 1% to 100%`

	// maxKeySlot is the last key slot of LUKS2.
	maxKeySlot = 31
)

// userVolume returns a volume with a file system, which Talos mounts at /var/mnt/<name>. The default is a directory on
// EPHEMERAL, which never claims a disk that the user did not select. Talos' own Longhorn tests use the same setup.
func userVolume(name string, volume bootstrapv1.StorageVolume) (*block.UserVolumeConfigV1Alpha1, error) {
	document := block.NewUserVolumeConfigV1Alpha1()
	document.MetaName = name
	document.VolumeType = new(block.VolumeType)

	switch volume.Type {
	case "", bootstrapv1.StorageVolumeDirectory:
		err := checkDirectoryFields(volume)

		hasOtherFields := err != nil
		if hasOtherFields && volume.Type == "" {
			err = volumeError("type", "must be set to Partition or Disk with any other field of the volume")
		}

		return document, errors.Join(err, set(document.VolumeType, "directory"))
	case bootstrapv1.StorageVolumeDisk, bootstrapv1.StorageVolumePartition:
	default:
		return nil, volumeError("type", "%q is not a valid type: must be Directory, Partition or Disk", volume.Type)
	}

	errs := []error{
		setField("filesystem", "must be xfs or ext4", &document.FilesystemSpec.FilesystemType, cmp.Or(string(volume.Filesystem), defaultFilesystem)),
	}

	if volume.Type == bootstrapv1.StorageVolumeDisk {
		errs = append(errs, set(document.VolumeType, "disk"), checkWholeDiskFields(volume))
		volume.MinSize = ""
		volume.MaxSize = ""
	} else {
		errs = append(errs, set(document.VolumeType, "partition"))
		volume.MaxSize = cmp.Or(volume.MaxSize, wholeDisk)
	}

	var err error

	document.ProvisioningSpec, err = provisioning(volume)
	errs = append(errs, err, setGrowth(&document.ProvisioningSpec, volume))

	document.EncryptionSpec, err = encryption(volume.Encryption)

	return document, errors.Join(append(errs, err)...)
}

// rawVolume returns a partition without a file system, at /dev/disk/by-partlabel/r-<name>.
func rawVolume(name string, volume bootstrapv1.StorageVolume) (*block.RawVolumeConfigV1Alpha1, error) {
	document := block.NewRawVolumeConfigV1Alpha1()
	document.MetaName = name

	if volume.Type != bootstrapv1.StorageVolumePartition {
		return nil, volumeError("type", "must be Partition with preset %s, which needs a raw block device; without sizes it takes the whole disk",
			bootstrapv1.StoragePresetLonghornV2)
	}

	var errs []error

	if volume.Filesystem != "" {
		errs = append(errs, volumeError("filesystem", "must not be set with preset %s, which uses the block device itself", bootstrapv1.StoragePresetLonghornV2))
	}

	if volume.Grow == bootstrapv1.Enabled {
		errs = append(errs, volumeError("grow", "must not be Enabled with preset %s, because Talos would grow only the partition, not Longhorn's store in it",
			bootstrapv1.StoragePresetLonghornV2))
	}

	// The partition label refers to the raw LUKS device, so the storage system would overwrite the LUKS header.
	if len(volume.Encryption.Keys) > 0 {
		errs = append(errs, volumeError("encryption", "must not be set with preset %s, which would overwrite the encrypted partition's header",
			bootstrapv1.StoragePresetLonghornV2))
	}

	volume.MaxSize = cmp.Or(volume.MaxSize, wholeDisk)

	var err error

	document.ProvisioningSpec, err = provisioning(volume)

	return document, errors.Join(append(errs, err)...)
}

func provisioning(volume bootstrapv1.StorageVolume) (block.ProvisioningSpec, error) {
	spec := block.ProvisioningSpec{}

	var errs []error

	if volume.DiskSelector == "" {
		errs = append(errs, volumeError("diskSelector", `must be set with type %s, for example disk.transport == "nvme" && !system_disk`, volume.Type))
	} else if match, err := expression.ParseSelector(volume.DiskSelector, celenv.DiskLocator()); err != nil {
		errs = append(errs, volumeError("diskSelector", "%w", err))
	} else {
		spec.DiskSelectorSpec.Match = match
	}

	errs = append(errs,
		setField("minSize", sizes, &spec.ProvisioningMinSize, volume.MinSize),
		setField("maxSize", sizeOrShareRule, &spec.ProvisioningMaxSize, volume.MaxSize))

	if err := errors.Join(errs...); err != nil {
		return spec, err
	}

	return spec, checkSizes(volume, spec)
}

// setGrowth enables growth where its result is predictable. Source: Talos, controllers/block/internal/volumes/grow.go.
func setGrowth(spec *block.ProvisioningSpec, volume bootstrapv1.StorageVolume) error {
	switch {
	case volume.Grow != bootstrapv1.Enabled:
		return nil
	case volume.Type != bootstrapv1.StorageVolumePartition:
		return volumeError("grow", "must not be Enabled with type Disk, which uses the whole disk")
	case strings.HasSuffix(volume.MaxSize, "%") && volume.MaxSize != wholeDisk:
		return volumeError("maxSize", `%q: Talos ignores a percentage when it grows a volume; give a size such as "500GiB", or remove maxSize`, volume.MaxSize)
	}

	spec.ProvisioningGrow = new(true)

	return nil
}

// checkSizes rejects sizes that parse but are invalid for a partition.
func checkSizes(volume bootstrapv1.StorageVolume, spec block.ProvisioningSpec) error {
	minSize := spec.ProvisioningMinSize
	maxSize := spec.ProvisioningMaxSize
	share, relative := maxSize.RelativeValue()
	maxValue := maxSize.Value()

	if relative {
		maxValue = share
	}

	switch {
	case volume.MinSize != "" && (minSize.IsNegative() || minSize.Value() == 0):
		return volumeError("minSize", "%q: %s", volume.MinSize, sizes)
	case volume.MaxSize != "" && (maxSize.IsNegative() || maxValue == 0):
		return volumeError("maxSize", "%q: %s", volume.MaxSize, sizeOrShareRule)
	case !relative && volume.MaxSize != "" && minSize.Value() > maxValue:
		return volumeError("minSize", "%s is more than maxSize %s", volume.MinSize, volume.MaxSize)
	}

	return nil
}

// encryption returns the LUKS2 settings. They hold no secrets: keys are generated on the node or sealed by a KMS.
func encryption(from bootstrapv1.StorageEncryption) (block.EncryptionSpec, error) {
	if len(from.Keys) == 0 {
		return block.EncryptionSpec{}, nil
	}

	spec := block.EncryptionSpec{}
	errs := []error{set(&spec.EncryptionProvider, encryptionProvider)}
	slots := map[int32]bool{}

	for i, key := range from.Keys {
		field := fmt.Sprintf("encryption.keys[%d].", i)

		switch made, err := encryptionKey(field, key); {
		case err != nil:
			errs = append(errs, err)
		case slots[*key.Slot]:
			errs = append(errs, volumeError(field+"slot", "%d is used twice", *key.Slot))
		default:
			slots[*key.Slot] = true
			spec.EncryptionKeys = append(spec.EncryptionKeys, made)
		}
	}

	return spec, errors.Join(errs...)
}

func encryptionKey(field string, from bootstrapv1.StorageEncryptionKey) (block.EncryptionKey, error) {
	if from.Slot == nil || *from.Slot < 0 || *from.Slot > maxKeySlot {
		return block.EncryptionKey{}, volumeError(field+"slot", "must be set, from 0 to %d", maxKeySlot)
	}

	key := block.EncryptionKey{KeySlot: int(*from.Slot)}

	switch from.Source {
	case bootstrapv1.StorageEncryptionKeyNodeID:
		key.KeyNodeID = &block.EncryptionKeyNodeID{}
	case bootstrapv1.StorageEncryptionKeyTPM:
		key.KeyTPM = &block.EncryptionKeyTPM{}
	case bootstrapv1.StorageEncryptionKeyKMS:
		if !validKMSEndpoint(from.KMSEndpoint) {
			// Omit the value, which may contain a credential.
			return key, volumeError(field+"kmsEndpoint", "must be the address of the service, https:// or grpc://, without credentials, ? and #")
		}

		key.KeyKMS = &block.EncryptionKeyKMS{KMSEndpoint: from.KMSEndpoint}
	default:
		return key, volumeError(field+"source", "%q is not a valid source: must be NodeID, TPM or KMS", from.Source)
	}

	if from.KMSEndpoint != "" && key.KeyKMS == nil {
		return key, volumeError(field+"kmsEndpoint", "must not be set with source %s", from.Source)
	}

	return key, nil
}

func validKMSEndpoint(address string) bool {
	endpoint, err := url.Parse(address)
	if err != nil {
		return false
	}

	knownScheme := endpoint.Scheme == "https" || endpoint.Scheme == "grpc"
	mayHoldCredentials := endpoint.User != nil || endpoint.RawQuery != "" || endpoint.Fragment != ""

	return knownScheme && endpoint.Host != "" && !mayHoldCredentials
}

// checkDirectoryFields rejects fields that do not apply to a directory. Talos also rejects them, but its error refers
// to a generated document.
func checkDirectoryFields(volume bootstrapv1.StorageVolume) error {
	var errs []error

	forbid := func(field string, isSet bool) {
		if isSet {
			errs = append(errs, volumeError(field, "must not be set with type Directory: it has the disk, size and file system of EPHEMERAL"))
		}
	}
	forbid("diskSelector", volume.DiskSelector != "")
	forbid("minSize", volume.MinSize != "")
	forbid("maxSize", volume.MaxSize != "")
	forbid("grow", volume.Grow == bootstrapv1.Enabled)
	forbid("filesystem", volume.Filesystem != "")
	forbid("encryption", len(volume.Encryption.Keys) > 0)

	return errors.Join(errs...)
}

func checkWholeDiskFields(volume bootstrapv1.StorageVolume) error {
	var errs []error

	if volume.MinSize != "" {
		errs = append(errs, volumeError("minSize", "must not be set with type Disk, which uses the whole disk"))
	}

	if volume.MaxSize != "" {
		errs = append(errs, volumeError("maxSize", "must not be set with type Disk, which uses the whole disk"))
	}

	return errors.Join(errs...)
}

// set unmarshals text into target, unless text is empty.
func set(target encoding.TextUnmarshaler, text string) error {
	if text == "" {
		return nil
	}

	return target.UnmarshalText([]byte(text))
}

// setField is like set for user input. rule describes the valid values in the error.
func setField(field, rule string, target encoding.TextUnmarshaler, text string) error {
	if set(target, text) != nil {
		return volumeError(field, "%q: %s", text, rule)
	}

	return nil
}

func volumeError(field, format string, arguments ...any) error {
	return fieldError("volume."+field, format, arguments...)
}
