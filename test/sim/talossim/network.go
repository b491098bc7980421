// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"
)

// Network carries the connections to the nodes' Talos APIs and in-memory API servers.
type Network interface {
	Listen(hostPort string) (net.Listener, error)
	DialContext(ctx context.Context, network, hostPort string) (net.Conn, error)
}

// sockets is the Network of the operating system.
type sockets struct{ net.Dialer }

// Listen waits for a listener that was just closed. A child process that is starting holds a copy of it until its exec.
func (*sockets) Listen(hostPort string) (net.Listener, error) {
	for deadline := time.Now().Add(time.Second); ; time.Sleep(time.Millisecond) { //nolint:forbidigo // The deadline bounds the wait, and no event ends it.
		listener, err := net.Listen("tcp", hostPort)
		if !errors.Is(err, syscall.EADDRINUSE) || time.Now().After(deadline) {
			return listener, err
		}
	}
}

func (w *World) network() Network {
	if w.options.Network == nil {
		return &sockets{}
	}

	return w.options.Network
}

// clientDialer returns nil for sockets, so that Kubernetes clients share their connections.
func (w *World) clientDialer() func(ctx context.Context, network, hostPort string) (net.Conn, error) {
	if w.options.Network == nil {
		return nil
	}

	return w.options.Network.DialContext
}
