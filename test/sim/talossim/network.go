// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"net"
)

// Network carries the connections to the nodes' Talos APIs and in-memory API servers.
type Network interface {
	Listen(hostPort string) (net.Listener, error)
	DialContext(ctx context.Context, network, hostPort string) (net.Conn, error)
}

// sockets is the Network of the operating system.
type sockets struct{ net.Dialer }

func (*sockets) Listen(hostPort string) (net.Listener, error) { return net.Listen("tcp", hostPort) }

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
