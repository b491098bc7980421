// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"maps"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
)

// Running returns an ID for the boot in which a Node's pods run: from the kubelet's registration until shutdown or
// power loss. It is empty at other times. Kubernetes learns of these changes later, or never.
func (w *World) Running(node string) string {
	if b := w.bootOf(node); b != nil && b.podsRun() {
		return b.id
	}
	return ""
}

// Mounted returns the UUID and size of the partition at a path on a Node's machine. A raw volume's device is identified
// by its label.
func (w *World) Mounted(node, at string) (id string, size int64, there bool) {
	b := w.bootOf(node)
	if b == nil {
		return "", 0, false
	}
	var found volume
	for _, v := range b.node.provision(b.config()) {
		if v.kind == block.VolumeTypeDirectory {
			continue // it is on the parent volume
		}
		holds := (v.target != "" && strings.HasPrefix(at+"/", v.target+"/")) || at == "/dev/disk/by-partlabel/"+v.id
		if holds && len(v.target) >= len(found.target) {
			found = v
		}
	}
	if found.on == nil || found.id == b.node.Faults().NotMounted || at == constants.UserVolumeMountPoint {
		return "", 0, false
	}
	return found.on.uuid, int64(found.on.size), true
}

// OnRunning calls observer whenever pods start running on a machine or stop with it. The machine waits until observer
// returns. The returned function unregisters it.
func (w *World) OnRunning(observer func()) (stop func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.observerCount++
	id := w.observerCount
	w.observers[id] = observer
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.observers, id)
	}
}

// runningChanged runs the OnRunning observers. The caller holds no lock except power.
func (w *World) runningChanged() {
	w.mu.Lock()
	current := slices.Collect(maps.Values(w.observers))
	w.mu.Unlock()
	for _, observer := range current {
		observer()
	}
}

// bootOf returns the current boot of a Node's machine, or nil.
func (w *World) bootOf(node string) *boot {
	for _, n := range w.Nodes() {
		if b := n.current(); b != nil && b.config() != nil && b.config().nodename(n) == node {
			return b
		}
	}
	return nil
}

func (b *boot) podsRun() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ctx.Err() == nil && !b.podsEnded && (b.registered || !b.node.world.kubernetes())
}

// endPods stops all pods, as every sequence that ends a boot does after the drain. Source: Talos, v1alpha1 sequencer,
// StopAllPods.
func (b *boot) endPods() {
	b.mu.Lock()
	b.podsEnded = true
	b.mu.Unlock()
	b.node.world.runningChanged()
}

// Registered reports whether the kubelet has registered its Node in the current boot.
func (n *Node) Registered() bool {
	b := n.current()
	return b != nil && b.hasRegistered()
}
