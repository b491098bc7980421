// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/resources/block"
)

// Running identifies the run of a Node's machine in which its pods run: from when its kubelet has registered after a boot until the machine goes
// down, or loses its power. It is empty while none runs. Kubernetes hears of that later, or not at all.
func (w *World) Running(node string) string {
	if b := w.bootOf(node); b != nil && b.podsRun() {
		return b.id
	}
	return ""
}

// Mounted says what is at a path of a Node's machine: a partition's UUID and size. The device of a raw volume is known by its label.
func (w *World) Mounted(node, at string) (id string, size int64, there bool) {
	b := w.bootOf(node)
	if b == nil {
		return "", 0, false
	}
	var found volume
	for _, v := range b.node.provision(b.config()) {
		if v.kind == block.VolumeTypeDirectory {
			continue // it is on the volume above
		}
		holds := v.target != "" && strings.HasPrefix(at+"/", v.target+"/") || at == "/dev/disk/by-partlabel/"+v.id
		if holds && len(v.target) >= len(found.target) {
			found = v
		}
	}
	if found.on == nil || found.id == b.node.Faults().NotMounted || at == constants.UserVolumeMountPoint {
		return "", 0, false
	}
	return found.on.uuid, int64(found.on.size), true
}

// OnRunning has look called whenever pods have begun to run on a machine, or have ended there with it. Nothing else happens to the machine until it
// has looked. The function that is returned ends that.
func (w *World) OnRunning(look func()) (stop func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.looked++
	id := w.looked
	w.lookers[id] = look
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.lookers, id)
	}
}

// runningChanged has those who look see where pods run. The caller holds no lock but power.
func (w *World) runningChanged() {
	w.mu.Lock()
	looks := make([]func(), 0, len(w.lookers))
	for _, look := range w.lookers {
		looks = append(looks, look)
	}
	w.mu.Unlock()
	for _, look := range looks {
		look()
	}
}

// bootOf is the boot of the machine that a Node is of, or nil.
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

// endPods is what each sequence does that ends a boot, once the Node is drained. Source: Talos, v1alpha1 sequencer, StopAllPods.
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
