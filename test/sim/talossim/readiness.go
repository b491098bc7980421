// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"fmt"
	"slices"
	"strings"

	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
)

// booted lets the boot sequence end once all services are up, unless another sequence has begun. A control-plane node
// keeps booting until its etcd is bootstrapped. Any node keeps booting while an extension's service waits or its
// kubelet is unhealthy. Source: Talos, v1alpha1 sequencer, StartAllServices; its issue 14373.
func (b *boot) booted() {
	b.mu.Lock()
	b.started = true
	b.mu.Unlock()
	b.publish()
}

// seeBooted moves the node from the stage Booting to Running if all its services are up.
func (b *boot) seeBooted() {
	for _, s := range b.services() {
		if s.state != "Finished" && (!s.running || !s.healthy) {
			return
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.started && b.stage == runtimeres.MachineStageBooting {
		b.stage = runtimeres.MachineStageRunning
	}
}

// unmet returns the conditions that keep the node from being ready. Source of the names: Talos,
// internal/app/machined/pkg/controllers/runtime, MachineStatusController.
func (b *boot) unmet() []runtimeres.UnmetCondition {
	var unmet []runtimeres.UnmetCondition
	config := b.config()
	if config == nil {
		return nil
	}
	if !b.timeSynced() {
		unmet = append(unmet, runtimeres.UnmetCondition{Name: "time", Reason: "not synchronized yet"})
	}
	var down []string
	for _, service := range b.services() {
		switch {
		case !service.running && slices.Contains(requiredServices, service.id):
			down = append(down, service.id+" not running")
		case service.running && !service.healthy:
			down = append(down, service.id+" not healthy")
		}
	}
	if len(down) > 0 {
		unmet = append(unmet, runtimeres.UnmetCondition{Name: "services", Reason: strings.Join(down, ", ")})
	}
	if b.control != nil {
		unmet = append(unmet, b.unreadyPods(config)...)
	}
	b.mu.Lock()
	registered := b.registered || !b.node.world.kubernetes()
	b.mu.Unlock()
	if !registered || b.nodeNotReady() {
		reason := fmt.Sprintf("node %q is not ready", config.nodename(b.node))
		unmet = append(unmet, runtimeres.UnmetCondition{Name: "nodeReady", Reason: reason})
	}
	return unmet
}

// unreadyPods returns an unmet condition for each static pod that Talos reports as not ready. Unless UseDelays is in
// effect, a pod without a status also counts as not ready.
func (b *boot) unreadyPods(config *nodeConfig) []runtimeres.UnmetCondition {
	var unmet []runtimeres.UnmetCondition
	pods := b.reportedPods()
	for _, one := range config.components(b) {
		if pod, reported := pods[one.id]; !pod.ready && (reported || !b.node.hasDelays()) {
			unmet = append(unmet, runtimeres.UnmetCondition{Name: "staticPods", Reason: systemNamespace + "/" + one.id + " not ready"})
		}
	}
	return unmet
}

// nodeNotReady reports whether the kubelet considers its Node not ready.
func (b *boot) nodeNotReady() bool {
	faults := b.node.Faults()
	return faults.NodeNotReady || imageMatches(b.image, faults.NeverReady)
}
