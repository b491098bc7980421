// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"errors"
	"fmt"
	"net"
	"sync"
)

// gate is a node's simulated network interface. It outlives boots, so that a fault can refuse connections or silently
// drop their traffic in any state of the node.
type gate struct {
	network Network
	address string

	mu        sync.Mutex
	listener  net.Listener
	conns     map[*gatedConn]struct{}
	down      bool
	serving   bool
	blackHole bool
	filtered  bool
	// refused is the error with which listening on the address failed.
	refused error
	// open is a channel that connections wait on before they pass data. It is closed, so that they proceed, unless the
	// BlackHole fault is set.
	open chan struct{}
	// changed is closed and replaced when the listener may have been reopened.
	changed chan struct{}
}

func newGate(network Network, address string) *gate {
	open := make(chan struct{})
	close(open)
	return &gate{network: network, address: address, conns: map[*gatedConn]struct{}{}, open: open, changed: make(chan struct{})}
}

// set applies the injected network faults to the interface.
func (g *gate) set(down, blackHole bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.down = down
	if blackHole != g.blackHole {
		g.blackHole = blackHole
		if blackHole {
			g.open = make(chan struct{})
		} else {
			close(g.open)
		}
	}
	g.apply()
	if down {
		g.cut()
	}
}

// filter rejects new connections and keeps established ones, as a stateful firewall does.
func (g *gate) filter(filtered bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.filtered = filtered
	g.apply()
}

// apply opens or closes the listener. The caller holds the lock.
func (g *gate) apply() {
	listen := g.serving && !g.down && !g.filtered
	switch {
	case listen && g.listener == nil:
		listener, err := g.network.Listen(g.address)
		if err != nil {
			// Another process took the address despite the reservation. Record the error; the next call to apply tries to listen again.
			g.refused = fmt.Errorf("the Talos API cannot listen: %w", err)
			return
		}
		g.refused = nil
		g.listener = listener
	case !listen && g.listener != nil:
		_ = g.listener.Close()
		g.listener = nil
	}
	close(g.changed)
	g.changed = make(chan struct{})
}

// failure returns why listening failed, or nil.
func (g *gate) failure() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.refused
}

// cut closes all connections. The caller holds the lock.
func (g *gate) cut() {
	for conn := range g.conns {
		_ = conn.end()
	}
	clear(g.conns)
}

// start begins to listen for one boot's server.
func (g *gate) start() *bootListener {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.serving = true
	g.apply()
	return &bootListener{gate: g, closed: make(chan struct{})}
}

// stop stops listening and closes all connections.
func (g *gate) stop() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.serving = false
	g.apply()
	g.cut()
}

// bootListener is the listener for one boot's Talos API server. It stays valid while faults close and reopen the socket.
type bootListener struct {
	gate   *gate
	once   sync.Once
	closed chan struct{}
}

func (l *bootListener) Accept() (net.Conn, error) {
	g := l.gate
	for {
		g.mu.Lock()
		listener := g.listener
		changed := g.changed
		g.mu.Unlock()
		if listener != nil {
			conn, err := listener.Accept()
			if err == nil {
				return g.wrap(conn), nil
			}
		}
		select {
		case <-l.closed:
			return nil, net.ErrClosed
		default:
		}
		g.mu.Lock()
		same := g.listener == listener
		g.mu.Unlock()
		if !same {
			continue
		}
		select {
		case <-l.closed:
			return nil, net.ErrClosed
		case <-changed:
		}
	}
}

// Close makes Accept return. It does not close the accepted connections, which the gRPC server owns.
func (l *bootListener) Close() error {
	l.once.Do(func() {
		close(l.closed)
		l.gate.mu.Lock()
		defer l.gate.mu.Unlock()
		l.gate.serving = false
		l.gate.apply()
	})
	return nil
}

func (l *bootListener) Addr() net.Addr {
	address, err := net.ResolveTCPAddr("tcp", l.gate.address)
	if err != nil {
		return &net.TCPAddr{}
	}
	return address
}

func (g *gate) wrap(conn net.Conn) net.Conn {
	g.mu.Lock()
	defer g.mu.Unlock()
	gated := &gatedConn{Conn: conn, gate: g, closed: make(chan struct{})}
	g.conns[gated] = struct{}{}
	if !g.serving || g.down {
		_ = gated.end()
	}
	return gated
}

// gatedConn is a connection that passes no data while the BlackHole fault is set.
type gatedConn struct {
	net.Conn

	gate   *gate
	once   sync.Once
	closed chan struct{}
}

var errSwallowed = errors.New("connection closed while the node answered nothing")

func (c *gatedConn) wait() error {
	c.gate.mu.Lock()
	open := c.gate.open
	c.gate.mu.Unlock()
	select {
	case <-open:
		return nil
	case <-c.closed:
		return errSwallowed
	}
}

func (c *gatedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if waitErr := c.wait(); waitErr != nil {
		return 0, waitErr
	}
	return n, err
}

func (c *gatedConn) Write(b []byte) (int, error) {
	if err := c.wait(); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

func (c *gatedConn) Close() error {
	c.gate.mu.Lock()
	delete(c.gate.conns, c)
	c.gate.mu.Unlock()
	return c.end()
}

// end closes the connection, and unblocks calls that are waiting for a black hole to end.
func (c *gatedConn) end() error {
	err := net.ErrClosed
	c.once.Do(func() {
		close(c.closed)
		err = c.Conn.Close()
	})
	return err
}
