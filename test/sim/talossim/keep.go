// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/resources/block"
)

// machineFile stores a machine's identity and disk in the node's directory, next to its etcd data. It includes the
// machine config, and therefore secrets.
const machineFile = "machine.json"

// kept is the stored state from which another process restores a machine.
type kept struct {
	Options       NodeOptions
	Address, UUID string
	UserData      []byte
	Boots         int
	On            bool
	Disk          keptDisk
}

type keptDisk struct {
	Slots          [2]string
	Next, Fallback int
	Installed      bool
	Config         []byte
	StateKeys      keySlots
	Partitions     []keptPartition
	Overwritten    []string
}

type keptPartition struct {
	Volume, Disk string
	Index        int
	Offset, Size uint64
	Filesystem   block.FilesystemType
	Keys         keySlots
	UUID         string
}

// writeDown stores the machine's state if Options.Keep is set and it has changed. Closing the World acts as a power
// failure, and leaves the stored state unchanged.
func (n *Node) writeDown() {
	w := n.world
	w.mu.Lock()
	wanted := w.options.Keep && !w.closed
	w.mu.Unlock()
	if !wanted {
		return
	}
	n.keeping.Lock()
	defer n.keeping.Unlock()
	content, gone, err := n.kept()
	if gone || bytes.Equal(content, n.keptLast) {
		return
	}
	if err == nil {
		err = writeWhole(filepath.Join(n.dir(), machineFile), content)
	}
	if err != nil {
		n.fail(fmt.Errorf("keep the machine: %w", err))
		return
	}
	n.keptLast = content
}

func (n *Node) kept() (content []byte, gone bool, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	d := n.disk
	k := kept{
		Options: n.options, Address: n.address, UUID: n.uuid, UserData: n.userData, Boots: n.boots, On: n.on,
		Disk: keptDisk{
			Slots: [2]string{d.slots[0].ref, d.slots[1].ref}, Next: d.next, Fallback: d.fallback, Installed: d.installed, Config: d.config, StateKeys: d.stateKeys,
			Overwritten: d.overwritten,
		},
	}
	for _, p := range d.partitions {
		k.Disk.Partitions = append(k.Disk.Partitions, keptPartition{
			Volume: p.volume, Disk: p.disk, Index: p.index, Offset: p.offset, Size: p.size, Filesystem: p.filesystem, Keys: p.keys, UUID: p.uuid,
		})
	}
	content, err = json.Marshal(k)
	return content, n.gone, err
}

// writeWhole replaces a file atomically.
func writeWhole(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	part := path + ".part"
	return errors.Join(os.WriteFile(part, content, 0o600), os.Rename(part, path))
}

// Restore recreates the named machine that an earlier process left in Options.Dir, with its disk and address. If it was
// on, it boots as after a power failure; if that fails, the machine is returned with an error. The result is nil if no
// machine has that provider ID.
func (w *World) Restore(ctx context.Context, name, providerID string) (*Node, error) {
	content, err := os.ReadFile(filepath.Join(w.options.Dir, name, machineFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil //nolint:nilnil // there is none
	}
	if err != nil {
		return nil, err
	}
	k := kept{}
	if err := json.Unmarshal(content, &k); err != nil {
		return nil, fmt.Errorf("machine %s: %s: %w", name, machineFile, err)
	}
	if k.Options.ProviderID != providerID {
		return nil, nil //nolint:nilnil // it is another one, which was there before
	}
	n, err := w.restore(k)
	if err != nil {
		return nil, fmt.Errorf("restore machine %s: %w", name, err)
	}
	n.note("comes back")
	if !k.On {
		return n, nil
	}
	return n, n.PowerOn(ctx)
}

func (w *World) restore(k kept) (*Node, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.options.Name == k.Options.Name }) {
		return nil, errors.New("the world is closed, or has the machine already")
	}
	if err := w.addresses.Hold(k.Address); err != nil {
		return nil, err
	}
	n, err := newNode(w, host{k.Address, k.UUID}, k.Options)
	if err == nil {
		n.userData = k.UserData
		n.boots = k.Boots
		err = n.disk.restore(k.Disk)
	}
	if err != nil {
		return nil, errors.Join(err, w.addresses.Free(k.Address))
	}
	w.nodes = append(w.nodes, n)
	return n, nil
}

func (d *disk) restore(k keptDisk) error {
	var errs []error
	image := func(ref string) osImage {
		if ref == "" {
			return osImage{}
		}
		parsed, err := parseImage(ref)
		errs = append(errs, err)
		return parsed
	}
	*d = disk{
		slots: [2]osImage{image(k.Slots[0]), image(k.Slots[1])}, next: k.Next, fallback: k.Fallback, installed: k.Installed, config: k.Config,
		stateKeys: k.StateKeys, overwritten: k.Overwritten,
	}
	for _, p := range k.Partitions {
		d.partitions = append(d.partitions, partition{
			volume: p.Volume, disk: p.Disk, index: p.Index, offset: p.Offset, size: p.Size, filesystem: p.Filesystem, keys: p.Keys, uuid: p.UUID,
		})
	}
	return errors.Join(errs...)
}

// Configured reports whether the machine has a config, on its disk or from its platform.
func (n *Node) Configured() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.disk.config) > 0 || len(n.userData) > 0
}
