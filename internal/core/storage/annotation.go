// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/text/suggest"
)

// The types of a Longhorn disk.
const (
	diskTypeFilesystem = "filesystem"
	LonghornBlockDisk  = "block"
)

// diskDrivers lists the V2 engine's block disk drivers. An empty value lets Longhorn choose.
var diskDrivers = []string{"", "auto", "aio", "nvme"}

// longhornDisk is one entry of the annotation LonghornDisksConfigAnnotation, in Longhorn's own field names and order.
type longhornDisk struct {
	Name              string   `json:"name,omitempty"`
	Path              string   `json:"path"`
	DiskType          string   `json:"diskType,omitempty"`
	DiskDriver        string   `json:"diskDriver,omitempty"`
	AllowScheduling   bool     `json:"allowScheduling"`
	EvictionRequested bool     `json:"evictionRequested,omitempty"`
	StorageReserved   int64    `json:"storageReserved,omitempty"`
	Tags              []string `json:"tags,omitempty"`
}

// CheckDisksConfig validates a LonghornDisksConfigAnnotation value as far as possible without the node. Longhorn
// ignores an invalid annotation entirely and only logs the error. Errors identify a disk by its index.
func CheckDisksConfig(value string) error {
	var disks []longhornDisk

	// Like Longhorn, ignore unknown fields.
	if err := json.Unmarshal([]byte(value), &disks); err != nil {
		return fmt.Errorf("not a JSON list of Longhorn disks, and Longhorn would ignore it: %w", err)
	}

	var errs []error

	names := map[string]int{}
	paths := map[string]int{}
	volumes := map[string]int{}

	for i, disk := range disks {
		errs = append(errs,
			checkDisk(i, disk),
			checkUnique(names, i, "name", disk.Name),
			cmp.Or(checkUnique(paths, i, "path", cleanPath(disk.Path)), checkOneDiskPerVolume(volumes, i, disk)))
	}

	return errors.Join(errs...)
}

// DiskPaths returns the paths of the file system disks in a LonghornDisksConfigAnnotation value.
func DiskPaths(value string) []string {
	var (
		disks []longhornDisk
		paths []string
	)

	_ = json.Unmarshal([]byte(value), &disks) // absent, or reported by CheckDisksConfig

	for _, disk := range disks {
		if disk.DiskType != LonghornBlockDisk {
			paths = append(paths, cleanPath(disk.Path))
		}
	}

	return paths
}

// UnknownDiskFields returns a message for each unknown field in a LonghornDisksConfigAnnotation value. Longhorn ignores
// such fields, so a typo silently misconfigures the disk.
func UnknownDiskFields(value string) []string {
	var disks []map[string]json.RawMessage

	if json.Unmarshal([]byte(value), &disks) != nil {
		return nil // absent, or reported by CheckDisksConfig
	}

	var known []string

	for field := range reflect.TypeFor[longhornDisk]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		known = append(known, name)
	}

	var unknown []string

	for i, disk := range disks {
		for _, name := range slices.Sorted(maps.Keys(disk)) {
			// Longhorn matches field names case-insensitively.
			if slices.ContainsFunc(known, func(field string) bool { return strings.EqualFold(field, name) }) {
				continue
			}

			message := fmt.Sprintf("disk %d: Longhorn has no field %q and would ignore it", i, name)
			if near := cmp.Or(suggest.Nearest(name, known), suggest.Longer(name, known), fieldWithPrefix(name, known)); near != "" {
				message += fmt.Sprintf("; did you mean %q?", near)
			}

			unknown = append(unknown, message)
		}
	}

	return unknown
}

// fieldWithPrefix returns the field that starts with name minus its last character, as allowScheduling for allowSchedule.
func fieldWithPrefix(name string, fields []string) string {
	return lists.First(fields, func(field string) bool { return len(name) > 4 && strings.HasPrefix(field, name[:len(name)-1]) })
}

func checkDisk(i int, disk longhornDisk) error {
	var errs []error

	fault := func(field, format string, arguments ...any) {
		errs = append(errs, fmt.Errorf("disk %d: %s: %w", i, field, fmt.Errorf(format, arguments...)))
	}

	switch {
	case disk.Path == "":
		fault("path", "must be set")
	case disk.DiskType != LonghornBlockDisk && !path.IsAbs(disk.Path):
		fault("path", "%q must be an absolute path", disk.Path)
	}

	if disk.DiskType != "" && disk.DiskType != diskTypeFilesystem && disk.DiskType != LonghornBlockDisk {
		fault("diskType", "%q must be %s or %s", disk.DiskType, diskTypeFilesystem, LonghornBlockDisk)
	}

	if !slices.Contains(diskDrivers, disk.DiskDriver) {
		fault("diskDriver", "%q must be one of auto, aio and nvme, or empty", disk.DiskDriver)
	}

	if disk.StorageReserved < 0 {
		fault("storageReserved", "%d must not be negative", disk.StorageReserved)
	}

	if disk.AllowScheduling && disk.EvictionRequested {
		fault("evictionRequested", "must not be true together with allowScheduling: Longhorn rejects the node")
	}

	for at, err := range invalidTags(disk.Tags) {
		errs = append(errs, fmt.Errorf("disk %d: tags[%d]: %w", i, at, err))
	}

	return errors.Join(errs...)
}

// CheckNodeTags validates a LonghornNodeTagsAnnotation value. Longhorn ignores all of it if one tag is invalid.
func CheckNodeTags(value string) error {
	var tags []string

	if err := json.Unmarshal([]byte(value), &tags); err != nil {
		return fmt.Errorf("not a JSON list of Longhorn tags, and Longhorn would ignore it: %w", err)
	}

	var errs []error
	for at, err := range invalidTags(tags) {
		errs = append(errs, fmt.Errorf("tags[%d]: %w", at, err))
	}

	return errors.Join(errs...)
}

// invalidTags yields an index and an error for each tag that Longhorn rejects: a duplicate, or no qualified name.
func invalidTags(tags []string) iter.Seq2[int, error] {
	return func(yield func(int, error) bool) {
		for i, tag := range tags {
			for _, problem := range validation.IsQualifiedName(tag) {
				if !yield(i, fmt.Errorf("%q: %s", tag, problem)) {
					return
				}
			}

			if slices.Contains(tags[:i], tag) && !yield(i, fmt.Errorf("%q is given twice", tag)) {
				return
			}
		}
	}
}

func checkUnique(seen map[string]int, i int, field, value string) error {
	if value == "" {
		return nil
	}

	if earlier, found := seen[value]; found {
		return fmt.Errorf("disk %d: %s: %q is also used by disk %d", i, field, value, earlier)
	}

	seen[value] = i

	return nil
}

// checkOneDiskPerVolume rejects a second disk in one user volume. Longhorn allows one per file system (longhorn#1285).
func checkOneDiskPerVolume(seen map[string]int, i int, disk longhornDisk) error {
	below, found := strings.CutPrefix(cleanPath(disk.Path), constants.UserVolumeMountPoint+"/")
	if !found || disk.DiskType == LonghornBlockDisk {
		return nil
	}

	volume, _, _ := strings.Cut(below, "/")

	if earlier, found := seen[volume]; found {
		return fmt.Errorf("disk %d: path: shares the user volume %q with disk %d; Longhorn allows one disk per file system", i, volume, earlier)
	}

	seen[volume] = i

	return nil
}

func cleanPath(p string) string {
	if p == "" {
		return ""
	}

	return path.Clean(p)
}
