// SPDX-License-Identifier: Apache-2.0

package talossim

import "sync"

// handlers counts the calls that a boot carries out, so that its end can wait for them. gRPC's own count would have everyone wait who looks at a
// call: a look that cuts the node's power would wait for itself.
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

// enter counts a call, and tells whether the boot goes on. The caller leaves in any case.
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

// aside does something in a call that is not counted meanwhile, and tells whether the boot goes on after it.
func (h *handlers) aside(do func()) bool {
	h.leave()
	do()
	return h.enter()
}

// end waits until no call is carried out. One that comes back from aside later is told that the boot has ended.
func (h *handlers) end() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ended = true
	for h.running > 0 {
		h.idle.Wait()
	}
}
