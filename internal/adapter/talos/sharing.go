// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"sync"
)

// Sharing returns a client whose consecutive admin calls to a node reuse one connection, and a function that closes it.
// Only the first call then proves that the node accepts a new connection. Use it for one reconcile.
func (n *Nodes) Sharing() (_ *Nodes, stop func()) {
	sharing := *n
	sharing.idle = &idleSession{}

	return &sharing, sharing.idle.stop
}

// refresh rereads the status of a reused session's node, and verifies its identity again if the boot ID differs.
func (s *session) refresh(ctx context.Context) error {
	if !s.reused {
		return nil
	}

	// The boot ID is read last: if it is unchanged, the status was read in the same boot too.
	var now facts
	if err := s.readStatus(ctx, &s.facts); err != nil {
		return err
	}

	if err := s.readBootID(ctx, &now); err != nil {
		return err
	}

	if sameBoot := now.bootID != "" && now.bootID == s.facts.bootID; sameBoot {
		return nil
	}

	return s.verifyIdentity(ctx)
}

// idleSession holds a session between two calls. A nil one holds none.
type idleSession struct {
	mu      sync.Mutex
	session *session
	stopped bool
}

// take returns the session if it is that of the Machine, or nil.
func (i *idleSession) take(m *Machine) *session {
	if i == nil {
		return nil
	}

	i.mu.Lock()
	defer i.mu.Unlock()

	s := i.session
	if s == nil || s.m != m {
		return nil
	}

	i.session = nil
	s.reused = true

	return s
}

// keep stores a session for reuse. It returns false, and the caller must close it, if it failed or the slot is taken.
func (i *idleSession) keep(s *session) bool {
	if i == nil || s.failed.Load() {
		return false
	}

	i.mu.Lock()
	defer i.mu.Unlock()

	if i.stopped || i.session != nil {
		return false
	}

	i.session = s

	return true
}

func (i *idleSession) stop() {
	i.mu.Lock()
	defer i.mu.Unlock()

	if i.session != nil {
		i.session.close()
	}

	i.session = nil
	i.stopped = true
}
