// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/block"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"k8s.io/apimachinery/pkg/util/validation"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const (
	// LonghornCreateDiskLabel on a Node makes Longhorn create its disks, if the setting create-default-disk-labeled-nodes
	// is true. Source: Longhorn's documentation, "Configuring defaults for nodes and disks".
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

	// hugePages is the number of 2 MiB pages (2 GiB) that the V2 engine needs (Longhorn's manual, "V2 data engine").
	hugePages = "1024"
)

// longhornV2Modules lists the kernel modules that the V2 engine requires: NVMe over TCP, the userspace disk drivers,
// and the userspace block device. Source: Longhorn's documentation, "Talos Linux support".
var longhornV2Modules = []string{"nvme_tcp", "vfio_pci", "uio_pci_generic", "ublk_drv"}

// longhorn prepares the volume of each disk, and the label and annotations by which Longhorn finds them.
func longhorn(spec *bootstrapv1.TalosStorageSpec, contract version.Contract) (Preparation, error) {
	preparation := Preparation{NodeLabels: map[string]string{LonghornCreateDiskLabel: LonghornCreateFromConfig}, DiskPath: DiskPath(spec)}

	var errs []error

	entries := []longhornDisk{}

	for _, disk := range Disks(spec) {
		errs = append(errs, underField(disk.field, preparation.addVolume(disk)))

		// DisksReady gives the command that adds the other disks.
		if secondBlockDisk := disk.Type == LonghornBlockDisk && len(entries) > 0; secondBlockDisk || !disk.MayBeAnnotated() {
			continue
		}

		entries = append(entries, longhornDisk{
			Name: disk.Name, Path: disk.Path, DiskType: disk.Type, AllowScheduling: true,
			StorageReserved: disk.Reserved(), Tags: slices.Sorted(slices.Values(disk.DiskTags)),
		})
	}

	if err := errors.Join(errors.Join(errs...), checkAdditionalDisks(spec), checkNodeSettings(spec)); err != nil {
		return Preparation{}, err
	}

	preparation.Warnings = append(preparation.Warnings, sharedDiskWarnings(spec)...)

	if spec.Preset == bootstrapv1.StoragePresetLonghornV2 {
		preparation.Documents = append(preparation.Documents, kernel(contract)...)
	}

	preparation.NodeAnnotations = longhornAnnotations(entries, spec.NodeTags)

	return preparation, nil
}

// addVolume adds the volume under a disk. The fields of its errors are relative to the disk's settings.
//
// Longhorn's pods reach /var/mnt through the host namespace, so no kubelet mount is needed. Such mounts can hide the
// volume or accumulate until the disk is full (talos#13053, talos#13069). Longhorn runs its engine from
// /var/lib/longhorn, so the volume may be noexec.
func (p *Preparation) addVolume(disk Disk) error {
	document, limits, volumeErr := volumeOf(disk)
	if err := errors.Join(volumeErr, checkDiskSettings(disk)); err != nil {
		return err
	}

	warnings, err := checkReserved(disk, limits)
	p.Documents = append(p.Documents, document)
	p.Warnings = append(p.Warnings, warnings...)

	return err
}

func volumeOf(disk Disk) (config.Document, block.ProvisioningSpec, error) {
	if disk.Type == LonghornBlockDisk {
		document, err := rawVolume(disk.Name, disk.Volume)
		if err != nil {
			return nil, block.ProvisioningSpec{}, err
		}

		return document, document.ProvisioningSpec, nil
	}

	document, err := userVolume(disk.Name, disk.Volume)
	if err != nil {
		return nil, block.ProvisioningSpec{}, err
	}

	return document, document.ProvisioningSpec, nil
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
		modules := xslices.Map(longhornV2Modules, func(name string) *v1alpha1.KernelModuleConfig { return &v1alpha1.KernelModuleConfig{ModuleName: name} })
		legacy.MachineKernel = &v1alpha1.KernelConfig{KernelModules: modules}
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

// checkAdditionalDisks rejects a disk without its own file system or device, and one whose name Talos would reject.
func checkAdditionalDisks(spec *bootstrapv1.TalosStorageSpec) error {
	var errs []error

	disks := Disks(spec)

	for i, disk := range disks[1:] {
		name := spec.AdditionalDisks[i].Name
		repeated := slices.ContainsFunc(disks[:i+1], func(earlier Disk) bool { return earlier.Name == disk.Name })

		if repeated || len(disk.VolumeID) > constants.PartitionLabelLength || len(validation.IsDNS1123Label(name)) > 0 {
			errs = append(errs, fieldError(disk.field+".name", "%q must be unique, and a DNS label of at most 25 characters", name))
		}

		if !disk.dedicated() {
			errs = append(errs, fieldError(disk.field+".volume.type", "must be Partition or Disk, because Longhorn allows one disk per file system"))
		}
	}

	return errors.Join(errs...)
}

// sharedDiskWarnings names the partitions that leave room on a disk for another with the same selector.
func sharedDiskWarnings(spec *bootstrapv1.TalosStorageSpec) []string {
	var warnings []string

	disks := Disks(spec)
	for _, disk := range disks {
		leavesRoom := disk.Volume.Type == bootstrapv1.StorageVolumePartition && cmp.Or(disk.Volume.MaxSize, wholeDisk) != wholeDisk
		shared := slices.ContainsFunc(disks, func(other Disk) bool {
			return other.Name != disk.Name && other.Volume.DiskSelector == disk.Volume.DiskSelector
		})

		if leavesRoom && shared {
			warnings = append(warnings, disk.field+".volume.maxSize leaves room for another volume with the same diskSelector, so Talos can put both on one "+
				"disk, or create an empty copy there when a disk is missing: select each volume's own disk, as by its disk.bus_path. Remove maxSize only before the Machines exist")
		}
	}

	return warnings
}

func checkNodeSettings(spec *bootstrapv1.TalosStorageSpec) error {
	var errs []error

	for at, err := range invalidTags(spec.NodeTags) {
		errs = append(errs, fieldError(fmt.Sprintf("spec.nodeTags[%d]", at), "%w", err))
	}

	if spec.Namespace != "" {
		for _, problem := range validation.IsDNS1123Label(spec.Namespace) {
			errs = append(errs, fieldError("spec.namespace", "%q: %s", spec.Namespace, problem))
		}
	}

	return errors.Join(errs...)
}

func checkDiskSettings(disk Disk) error {
	var errs []error

	for at, err := range invalidTags(disk.DiskTags) {
		errs = append(errs, fieldError(fmt.Sprintf("diskTags[%d]", at), "%w", err))
	}

	if reserved := disk.StorageReserved; reserved != nil {
		if bytes, whole := reserved.AsInt64(); !whole || bytes < 0 {
			errs = append(errs, fieldError("storageReserved", "%s must be a whole number of bytes, zero or more, for example 10Gi", reserved))
		}
	}

	return errors.Join(errs...)
}

// checkReserved compares storageReserved with the volume's size limits. Longhorn ignores the whole annotation if the
// reservation exceeds the disk size.
func checkReserved(disk Disk, spec block.ProvisioningSpec) ([]string, error) {
	reserved := disk.StorageReserved
	if reserved == nil {
		return nil, nil
	}

	// Rendering another value for zero would change the config of existing Machines.
	if reserved.IsZero() {
		return []string{disk.field + ".storageReserved 0 has the same effect as leaving it unset: Longhorn reserves its " +
			"storage-reserved-percentage-for-default-disk, 30% by default; set it to 1 to reserve no space"}, nil
	}

	bytes := uint64(reserved.Value()) //nolint:gosec // above zero
	least, most := spec.ProvisioningMinSize.Value(), spec.ProvisioningMaxSize.Value()

	if most > 0 && bytes >= most {
		return nil, fieldError("storageReserved", "%s is not less than %s.volume.maxSize: nothing would be left for volumes", reserved, disk.field)
	}

	if least > 0 && bytes >= least {
		return []string{fmt.Sprintf("%[1]s.storageReserved %[2]s is not less than %[1]s.volume.minSize: on a disk of that size Longhorn ignores its disk configuration",
			disk.field, reserved)}, nil
	}

	return nil, nil
}

func longhornAnnotations(disks []longhornDisk, nodeTags []string) map[string]string {
	encoded, _ := json.Marshal(disks) // They have only plain values.

	annotations := map[string]string{LonghornDisksConfigAnnotation: string(encoded)}

	if len(nodeTags) > 0 {
		tags, _ := json.Marshal(slices.Sorted(slices.Values(nodeTags))) // Strings always encode.
		annotations[LonghornNodeTagsAnnotation] = string(tags)
	}

	return annotations
}
