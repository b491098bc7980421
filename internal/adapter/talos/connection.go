// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	cosiapi "github.com/cosi-project/runtime/api/v1alpha1"
	"github.com/cosi-project/runtime/pkg/state"
	cosiclient "github.com/cosi-project/runtime/pkg/state/protobuf/client"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
)

// Dialer opens a network connection to a host and port.
type Dialer func(ctx context.Context, address string) (net.Conn, error)

// connection is a reference-counted gRPC connection for one address and role.
type connection struct {
	grpc  *grpc.ClientConn
	trace *trace

	machine machineapi.MachineServiceClient
	state   state.State

	// until is when to replace the connection, so that it does not outlive its certificate.
	until time.Time

	mu      sync.Mutex
	uses    int
	dropped bool
}

// dial returns a connection that opens on first use. Opening it, with the TLS handshake, may take a third of timeout.
func dial(open Dialer, address string, config *tls.Config, until time.Time, timeout time.Duration) (*connection, error) {
	seen := &trace{}

	conn, err := grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(&tracedCredentials{TransportCredentials: credentials.NewTLS(config), trace: seen}),
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := open(ctx, address)
			seen.recordDial(err)

			return conn, err
		}),
		grpc.WithConnectParams(grpc.ConnectParams{
			// Try only once: a failed connection is discarded, and the next probe redials.
			Backoff: backoff.Config{BaseDelay: time.Minute, Multiplier: 1, MaxDelay: time.Minute}, MinConnectTimeout: timeout / 3,
		}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(constants.GRPCMaxMessageSize)),
		grpc.WithStreamInterceptor(limitStream),
		// Most connections last for one poll, and TLS already buffers what it reads.
		grpc.WithReadBufferSize(0),
		// Host names come from users, so do not look up service configs for them.
		grpc.WithDisableServiceConfig(),
	)
	if err != nil {
		return nil, err
	}

	return &connection{
		grpc: conn, trace: seen, until: until,
		machine: machineapi.NewMachineServiceClient(conn),
		state:   state.WrapCore(cosiclient.NewAdapter(cosiapi.NewStateClient(conn))),
	}, nil
}

// acquire takes a reference. It returns false if the connection was dropped.
func (c *connection) acquire() bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.dropped {
		return false
	}

	c.uses++

	return true
}

// release returns a reference, and closes a dropped connection if it was the last.
func (c *connection) release() {
	c.mu.Lock()
	c.uses--
	last := c.dropped && c.uses == 0
	c.mu.Unlock()

	if last {
		_ = c.grpc.Close() // fails only if already closed
	}
}

// drop prevents new uses and closes the connection once it is idle.
func (c *connection) drop() {
	c.mu.Lock()
	last := !c.dropped && c.uses == 0
	c.dropped = true
	c.mu.Unlock()

	if last {
		_ = c.grpc.Close() // fails only if already closed
	}
}

// trace records why a connection failed, which gRPC reports only as a string.
type trace struct {
	mu   sync.Mutex
	last failure
}

type failure struct {
	dial, handshake error
	alert           uint8
	connected       bool
}

func (t *trace) failure() failure {
	t.mu.Lock()
	defer t.mu.Unlock()

	return t.last
}

func (t *trace) recordDial(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.last = failure{dial: err}
}

func (t *trace) recordHandshake(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.last.handshake = err
	t.last.connected = err == nil

	if alert, ok := alertOf(err); ok {
		t.last.alert = alert
	}
}

type tracedCredentials struct {
	credentials.TransportCredentials

	trace *trace
}

func (c *tracedCredentials) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := c.TransportCredentials.ClientHandshake(ctx, authority, raw)
	if err != nil {
		c.trace.recordHandshake(err)

		return nil, nil, err
	}

	checked, err := awaitFirstByte(ctx, conn)
	c.trace.recordHandshake(err)

	if err != nil {
		_ = conn.Close() // return the handshake error instead

		return nil, nil, err
	}

	return checked, info, nil
}

// awaitFirstByte waits for the node's first byte; the server sends first. In TLS 1.3, a client certificate is rejected only after
// the client has completed its handshake. Writing at that point could reset the connection and lose the alert.
func awaitFirstByte(ctx context.Context, conn net.Conn) (net.Conn, error) {
	deadline, _ := ctx.Deadline()
	if err := conn.SetReadDeadline(deadline); err != nil {
		return nil, err
	}

	first := make([]byte, 1)
	if _, err := io.ReadFull(conn, first); err != nil {
		return nil, err
	}

	return &replayingConn{Conn: conn, first: first}, conn.SetReadDeadline(time.Time{})
}

func (c *tracedCredentials) Clone() credentials.TransportCredentials {
	return &tracedCredentials{TransportCredentials: c.TransportCredentials.Clone(), trace: c.trace}
}

type replayingConn struct {
	net.Conn

	first []byte
}

func (c *replayingConn) Read(b []byte) (int, error) {
	if len(c.first) > 0 && len(b) > 0 {
		n := copy(b, c.first)
		c.first = c.first[n:]

		return n, nil
	}

	return c.Conn.Read(b)
}

// TLS alerts that reject a certificate. Source: RFC 8446, section 6.
const (
	alertBadCertificate      uint8 = 42
	alertCertificateExpired  uint8 = 45
	alertUnknownAuthority    uint8 = 48
	alertCertificateRequired uint8 = 116
)

// alertOf extracts the peer's TLS alert. crypto/tls does not return it as a tls.AlertError, so strings are compared.
func alertOf(err error) (uint8, bool) {
	remote, ok := errors.AsType[*net.OpError](err)
	if !ok || remote.Op != "remote error" || remote.Err == nil {
		return 0, false
	}

	for _, alert := range []uint8{alertBadCertificate, alertCertificateExpired, alertUnknownAuthority, alertCertificateRequired} {
		if remote.Err.Error() == tls.AlertError(alert).Error() {
			return alert, true
		}
	}

	return 0, false
}
