// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
)

// imageGracePeriod is how long unused system images are kept. Source: Talos, internal/app/machined/pkg/controllers/cri/image_gc.go.
const imageGracePeriod = time.Hour

// Elapse advances the timers of Talos that are too long to wait for. Unused images expire after an hour. An unfinished boot fails after
// 70 minutes, or after 35 if machine.files cannot be written: the node then reverts a pending upgrade and reboots.
// Source: Talos, v1alpha1 sequencer, StartAllServices and pauseOnFailure.
func (n *Node) Elapse(d time.Duration) {
	b := n.current()
	if b == nil || b.initial == nil {
		return
	}
	n.expireImages(d, b.config())
	timeout := constants.BootTimeout
	if b.stalled {
		timeout = constants.FailurePauseTimeout
	}
	b.mu.Lock()
	b.elapsed += d
	failed := b.stage == runtimeres.MachineStageBooting && b.elapsed >= timeout
	b.mu.Unlock()
	if failed {
		b.end(b.actor, bootSequence, context.DeadlineExceeded)
		n.leaveFor(b, func(*boot) error { return nil }, n.restartAfterFailure)
	}
}

func (n *Node) expireImages(d time.Duration, config *nodeConfig) {
	kubelet := config.K8sKubeletConfig()
	n.mu.Lock()
	defer n.mu.Unlock()
	for key, image := range n.images {
		inUse := key.store == podImages || kubelet != nil && image.ref == kubelet.Image()
		if image.age += d; image.age >= imageGracePeriod && !inUse {
			delete(n.images, key)
		}
	}
}
