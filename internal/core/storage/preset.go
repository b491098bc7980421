// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const (
	// LonghornCreateDiskLabel on a Node makes Longhorn create its disks, where Longhorn's setting create-default-disk-labeled-nodes is
	// true. Source: Longhorn's documentation, "Configuring defaults for nodes and disks".
	LonghornCreateDiskLabel = "node.longhorn.io/create-default-disk"

	// LonghornDisksConfigAnnotation on a Node lists the disks that Longhorn creates, as JSON. Longhorn reads it once.
	LonghornDisksConfigAnnotation = "node.longhorn.io/default-disks-config"

	// LonghornNodeTagsAnnotation on a Node lists the node's tags, as JSON. Longhorn reads it once.
	LonghornNodeTagsAnnotation = "node.longhorn.io/default-node-tags"

	// LonghornCSIDriver is the driver of Longhorn's PersistentVolumes.
	LonghornCSIDriver = "driver.longhorn.io"

	// LonghornDefaultNamespace is Longhorn's namespace unless a TalosStorage specifies another.
	LonghornDefaultNamespace = "longhorn-system"

	// LonghornCreateFromConfig is the value of the label that makes Longhorn read the annotation.
	LonghornCreateFromConfig = "config"

	longhornName = "longhorn"

	hugePagesSysctl = "vm.nr_hugepages"

	// hugePages is the number of 2 MiB pages (2 GiB) that the V2 engine requires. Source: Longhorn's documentation, "V2 data
	// engine".
	hugePages = "1024"
)

// Where the presets put Longhorn's disk.
const (
	longhornMount  = constants.UserVolumeMountPoint + "/" + longhornName
	longhornDevice = "/dev/disk/by-partlabel/" + constants.RawVolumePrefix + longhornName
)

// DiskPath returns where a preset puts Longhorn's disk.
func DiskPath(spec *bootstrapv1.TalosStorageSpec) string {
	if spec.Preset == bootstrapv1.StoragePresetLonghornV2 {
		return longhornDevice
	}

	return longhornMount
}

// longhornV2Modules lists the kernel modules that the V2 engine requires: NVMe over TCP, the userspace disk drivers, and the
// userspace block device. Source: Longhorn's documentation, "Talos Linux support".
var longhornV2Modules = []string{"nvme_tcp", "vfio_pci", "uio_pci_generic", "ublk_drv"}

// longhornV1 prepares a volume with a file system. Longhorn's pods reach /var/mnt through the host namespace, so no kubelet
// mount is needed. Such mounts can hide the volume or accumulate until the disk is full (talos#13053, talos#13069).
func longhornV1(spec *bootstrapv1.TalosStorageSpec) (Preparation, error) {
	document, volumeErr := userVolume(longhornName, spec.Volume)

	disk, diskErr := longhornDiskOf(spec, longhornDisk{Path: longhornMount, DiskType: diskTypeFilesystem})
	if err := errors.Join(volumeErr, diskErr); err != nil {
		return Preparation{}, err
	}

	return longhornNode(spec, disk, document.ProvisioningSpec, []config.Document{document})
}

// longhornV2 prepares a raw block device, and the kernel for the V2 engine.
func longhornV2(spec *bootstrapv1.TalosStorageSpec, contract version.Contract) (Preparation, error) {
	document, volumeErr := rawVolume(longhornName, spec.Volume)

	disk, diskErr := longhornDiskOf(spec, longhornDisk{Path: longhornDevice, DiskType: LonghornBlockDisk})
	if err := errors.Join(volumeErr, diskErr); err != nil {
		return Preparation{}, err
	}

	return longhornNode(spec, disk, document.ProvisioningSpec, append([]config.Document{document}, kernel(contract)...))
}

// kernel configures the V2 engine's modules and huge pages, using dedicated documents if the contract supports them.
func kernel(contract version.Contract) []config.Document {
	modern := contract.Machinery()

	var documents []config.Document

	legacy := &v1alpha1.MachineConfig{}

	if modern.MultidocKernelModuleConfigSupported() {
		for _, name := range longhornV2Modules {
			documents = append(documents, runtime.NewKernelModuleConfigV1Alpha1(name))
		}
	} else {
		legacy.MachineKernel = &v1alpha1.KernelConfig{}
		for _, name := range longhornV2Modules {
			legacy.MachineKernel.KernelModules = append(legacy.MachineKernel.KernelModules, &v1alpha1.KernelModuleConfig{ModuleName: name})
		}
	}

	parameters := map[string]string{hugePagesSysctl: hugePages}

	if modern.MultidocSysctlConfigSupported() {
		sysctl := runtime.NewSysctlConfigV1Alpha1()
		sysctl.Params = parameters
		documents = append(documents, sysctl)
	} else {
		legacy.MachineSysctls = parameters
	}

	if legacy.MachineKernel != nil || legacy.MachineSysctls != nil {
		documents = append(documents, &v1alpha1.Config{ConfigVersion: "v1alpha1", MachineConfig: legacy})
	}

	return documents
}

// longhornDiskOf applies the spec's settings to a disk.
func longhornDiskOf(spec *bootstrapv1.TalosStorageSpec, disk longhornDisk) (longhornDisk, error) {
	disk.Name = longhornName
	disk.AllowScheduling = true
	disk.Tags = slices.Sorted(slices.Values(spec.DiskTags))

	var errs []error

	for at, err := range invalidTags(spec.NodeTags) {
		errs = append(errs, fieldError(fmt.Sprintf("spec.nodeTags[%d]", at), "%w", err))
	}

	for at, err := range invalidTags(spec.DiskTags) {
		errs = append(errs, fieldError(fmt.Sprintf("spec.diskTags[%d]", at), "%w", err))
	}

	if spec.Namespace != "" {
		for _, problem := range validation.IsDNS1123Label(spec.Namespace) {
			errs = append(errs, fieldError("spec.namespace", "%q: %s", spec.Namespace, problem))
		}
	}

	if reserved := spec.StorageReserved; reserved != nil {
		bytes, whole := reserved.AsInt64()
		if !whole || bytes < 0 {
			errs = append(errs, fieldError("spec.storageReserved", "%s must be a whole number of bytes, zero or more, for example 10Gi", reserved))
		}

		disk.StorageReserved = bytes
	}

	return disk, errors.Join(errs...)
}

// checkReserved compares storageReserved with the volume's size limits. Longhorn ignores the whole annotation if the
// reservation exceeds the disk size.
func checkReserved(reserved *resource.Quantity, spec block.ProvisioningSpec) ([]string, error) {
	if reserved == nil {
		return nil, nil
	}

	// Rendering another value for zero would change the config of existing Machines.
	if reserved.IsZero() {
		return []string{"spec.storageReserved 0 has the same effect as leaving it unset: Longhorn reserves its " +
			"storage-reserved-percentage-for-default-disk, 30% by default; set it to 1 to reserve no space"}, nil
	}

	bytes := uint64(reserved.Value()) //nolint:gosec // above zero
	least, most := spec.ProvisioningMinSize.Value(), spec.ProvisioningMaxSize.Value()

	if most > 0 && bytes >= most {
		return nil, fieldError("spec.storageReserved", "%s is not less than spec.volume.maxSize: nothing would be left for volumes", reserved)
	}

	if least > 0 && bytes >= least {
		return []string{fmt.Sprintf("spec.storageReserved %s is not less than spec.volume.minSize: on a disk of that size Longhorn ignores its disk configuration",
			reserved)}, nil
	}

	return nil, nil
}

// longhornNode adds the label and annotations by which Longhorn finds its disk.
func longhornNode(spec *bootstrapv1.TalosStorageSpec, disk longhornDisk, limits block.ProvisioningSpec, documents []config.Document) (Preparation, error) {
	warnings, err := checkReserved(spec.StorageReserved, limits)
	if err != nil {
		return Preparation{}, err
	}

	disks, err := json.Marshal([]longhornDisk{disk})
	if err != nil {
		return Preparation{}, fmt.Errorf("encode Longhorn's disks: %w", err)
	}

	annotations := map[string]string{LonghornDisksConfigAnnotation: string(disks)}

	if len(spec.NodeTags) > 0 {
		tags, err := json.Marshal(slices.Sorted(slices.Values(spec.NodeTags)))
		if err != nil {
			return Preparation{}, fmt.Errorf("encode Longhorn's node tags: %w", err)
		}

		annotations[LonghornNodeTagsAnnotation] = string(tags)
	}

	return Preparation{
		Documents:       documents,
		NodeLabels:      map[string]string{LonghornCreateDiskLabel: LonghornCreateFromConfig},
		NodeAnnotations: annotations,
		DiskPath:        disk.Path,
		Warnings:        warnings,
	}, nil
}
