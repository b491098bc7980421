// SPDX-License-Identifier: Apache-2.0

package talossim

import "sync"

// handlers counts the Talos API calls in progress, so that the end of a boot can wait for them. gRPC's own count would
// include calls that are running an OnCall observer, so an observer that cuts the power would wait for itself.
type handlers struct {
	mu      sync.Mutex
	running int
	ended   bool
	idle    sync.Cond
}

func newHandlers() *handlers {
	h := &handlers{}
	h.idle.L = &h.mu
	return h
}

// enter counts a call as in progress, and reports whether the node is still in the same boot. The caller must call
// leave either way.
func (h *handlers) enter() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running++
	return !h.ended
}

func (h *handlers) leave() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running--
	h.idle.Broadcast()
}

// aside runs a function without counting the call as in progress, and reports whether the node is still in the same
// boot afterwards.
func (h *handlers) aside(do func()) bool {
	h.leave()
	do()
	return h.enter()
}

// end marks the boot as ended and waits until no Talos API call is in progress. It does not wait for a call that is
// inside aside; such a call learns from aside's result that the boot has ended.
func (h *handlers) end() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ended = true
	for h.running > 0 {
		h.idle.Wait()
	}
}
