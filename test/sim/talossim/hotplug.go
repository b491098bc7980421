// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"cmp"
	"slices"
)

// pulledDisk is a data disk that has been taken out of its machine.
type pulledDisk struct {
	name       string
	partitions []partition
}

// LoseDiskAtBoot makes one data disk disappear at the next boot.
func (n *Node) LoseDiskAtBoot(name string) { n.toPull.Store(&name) }

// PullDisk takes a data disk out of the running machine. Talos drops the disk and its partitions from its lists, and
// keeps their volumes ready until the next boot. Source: Talos, controllers/block/disks.go, discovery.go and volume_manager.go.
func (n *Node) PullDisk(name string) {
	n.pulled.Store(&pulledDisk{name: name})
	n.LoseDiskAtBoot(name)
	n.refresh()
}

// CloneDisk adds a disk with a copy of another, as dd makes it: with the same labels and UUIDs.
func (n *Node) CloneDisk(from string, to Disk) {
	n.mu.Lock()
	n.options.Disks = append(slices.Clone(n.options.Disks), to)

	for _, p := range slices.Clone(n.disk.partitions) {
		if p.disk == from {
			p.disk = to.Name
			n.disk.partitions = append(n.disk.partitions, p)
		}
	}

	n.mu.Unlock()
	n.refresh()
}

// DiskOf returns the disk on which Talos uses a volume.
func (n *Node) DiskOf(volume string) string {
	n.mu.Lock()
	defer n.mu.Unlock()

	return n.disk.partition(volume).disk
}

// ReturnDisk plugs the lost disk in again.
func (n *Node) ReturnDisk() {
	n.mu.Lock()
	n.disk.partitions = append(n.disk.partitions, n.pulled.Swap(nil).partitions...)
	n.mu.Unlock()

	n.refresh()
}

// ReplaceDisk plugs a blank disk into the bay of the lost one.
func (n *Node) ReplaceDisk() {
	n.pulled.Store(nil)
	n.refresh()
}

// detectDisks begins a boot. Of two partitions with one label, Talos then takes that on the first disk by name. The
// caller holds the lock.
func (n *Node) detectDisks() {
	slices.SortStableFunc(n.disk.partitions, func(a, b partition) int { return cmp.Compare(a.disk, b.disk) })

	name := n.toPull.Swap(nil)
	if name == nil {
		return
	}

	onDisk := func(p partition) bool { return p.disk == *name }
	elsewhere := func(p partition) bool { return !onDisk(p) }

	n.pulled.Store(&pulledDisk{name: *name, partitions: slices.DeleteFunc(slices.Clone(n.disk.partitions), elsewhere)})
	n.disk.partitions = slices.DeleteFunc(n.disk.partitions, onDisk)
}
