// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// osImage is an installed Talos.
type osImage struct {
	ref       string
	version   version.Talos
	schematic string
}

var schematicID = regexp.MustCompile(`^[0-9a-f]{64}$`)

// parseImage parses an installer image reference in the Image Factory's format: the tag is the version, and a path
// element of 64 hexadecimal digits is the schematic.
func parseImage(ref string) (osImage, error) {
	name, _, _ := strings.Cut(ref, "@")
	i := strings.LastIndex(name, ":")
	if i < 0 || strings.Contains(name[i:], "/") {
		return osImage{}, fmt.Errorf("image %q: has no tag that says its version", ref)
	}
	talos, err := version.ParseTalos(name[i+1:])
	if err != nil {
		return osImage{}, fmt.Errorf("image %q: %w", ref, err)
	}
	image := osImage{ref: ref, version: talos}
	for element := range strings.SplitSeq(name[:i], "/") {
		if schematicID.MatchString(element) {
			image.schematic = element
		}
	}
	return image, nil
}

// disk is what a machine keeps when it is off.
type disk struct {
	// slots are the two boot entries, and next is the boot loader's default. An empty slot has no reference.
	slots [2]osImage
	next  int
	// staleDefault is the firmware's default until the next install, if that names no entry on this disk.
	staleDefault string
	// fallback is the index of the boot entry to revert to if the first boot after an upgrade fails, or -1 if there is none.
	fallback int
	// installed is false for a machine that was booted from the network or a medium.
	installed bool
	// config is the machine configuration of the next boot.
	config []byte

	// stateKeys are the keys of STATE, which META holds.
	stateKeys keySlots
	// partitions lists the partitions of all the machine's disks.
	partitions []partition
	// overwritten names the disks that no longer have the content of their options.
	overwritten []string
}

// install writes an image to the non-default entry and makes it the default. A failed boot reverts to the previous
// default. A second install before the reboot therefore overwrites the running entry.
func (d *disk) install(image osImage) {
	old := d.next
	d.next = 1 - old
	d.slots[d.next] = image
	d.fallback = old
	d.staleDefault = ""
	d.installed = true
}

// revert makes the other entry the default. It leaves a fallback in place, which swaps the default again.
func (d *disk) revert() error {
	other := 1 - d.next
	if d.slots[other].ref == "" {
		return fmt.Errorf("cannot roll back: there is no other boot entry")
	}
	if d.fallback >= 0 {
		d.fallback = d.next
	}
	d.next = other
	return nil
}

// wipe resets the whole system disk, or only the partitions with these labels.
func (d *disk) wipe(all bool, labels map[string]bool, system string) {
	if all || labels[constants.StatePartitionLabel] {
		d.config = nil
	}
	if all || labels[constants.MetaPartitionLabel] {
		d.stateKeys = nil
		d.fallback = -1
	}
	if all {
		d.installed = false
	}
	d.drop(func(p partition) bool { return labels[p.volume] || (all && p.disk == system) })
}
