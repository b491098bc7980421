// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"crypto/tls"
	stdx509 "crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/role"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// Metadata that a node adds to a proxied call. Source: Talos, pkg/grpc/middleware/authz and internal/app/apid/pkg/backend.
const (
	// roleKey holds the original caller's roles.
	roleKey = "talos-role"
	// passedOnKey marks a call that has reached its target node.
	passedOnKey = "proxyfrom"
)

// route returns the node to proxy a call to, or "" for a local call. Only a control-plane node proxies, because only it
// has an impersonator certificate. It dials itself like any other node. Source: Talos, internal/app/apid/pkg/director.
func (b *boot) route(ctx context.Context) (string, error) {
	sent, _ := metadata.FromIncomingContext(ctx)

	switch targets, config := sent.Get("node"), b.config(); {
	case len(sent.Get("nodes")) > 0:
		return "", notSimulated("calls to several nodes")
	case len(sent.Get(passedOnKey)) > 0, len(targets) == 0:
		return "", nil
	case len(targets) > 1:
		return "", status.Error(codes.InvalidArgument, "node metadata must be single-valued")
	case config != nil && config.controlPlane():
		return targets[0], nil
	case b.isLocal(targets[0]):
		return "", nil
	default:
		return "", status.Error(codes.PermissionDenied, "no request forwarding")
	}
}

func (b *boot) isLocal(target string) bool {
	if config := b.config(); config != nil && target == config.hostname(b.node) {
		return true
	}
	return target == b.node.address
}

// connections holds a node's connections to other nodes.
type connections struct {
	mu     sync.Mutex
	conns  map[string]*grpc.ClientConn
	closed bool
}

// connect returns the connection to a node, by its address or name. Connections are cached by the target as the caller
// wrote it, and brackets around it are dropped only for dialing. Source: Talos, internal/app/apid/pkg/backend,
// APIDFactory.Get and APID.GetConnection.
func (b *boot) connect(target string) (*grpc.ClientConn, error) {
	c := &b.peers
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, errGoingDown
	}
	if conn := c.conns[target]; conn != nil {
		return conn, nil
	}
	secured, err := b.clientTLS()
	if err != nil {
		return nil, status.Error(codes.Internal, err.Error())
	}
	address := b.node.world.resolve(strings.Trim(target, "[]"))
	secured.ServerName = address
	conn, err := grpc.NewClient("passthrough:///"+net.JoinHostPort(address, strconv.Itoa(constants.ApidPort)),
		grpc.WithTransportCredentials(credentials.NewTLS(secured)), QuickReconnect(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(constants.GRPCMaxMessageSize)),
		grpc.WithContextDialer(b.node.world.dial))
	if err != nil {
		return nil, status.Error(codes.Internal, err.Error())
	}
	if c.conns == nil {
		c.conns = map[string]*grpc.ClientConn{}
	}
	c.conns[target] = conn
	return conn, nil
}

// clientTLS returns the node's client certificate, which lets it impersonate its callers.
func (b *boot) clientTLS() (*tls.Config, error) {
	config := b.config()
	if config == nil || config.Machine().Security().IssuingCA() == nil {
		return nil, errNoConfig
	}
	ca, err := x509.NewCertificateAuthorityFromCertificateAndKey(config.Machine().Security().IssuingCA())
	if err != nil {
		return nil, fmt.Errorf("machine.ca: %w", err)
	}
	now := b.now()
	pair, err := x509.NewKeyPair(ca, x509.Organization(string(role.Impersonator)),
		x509.NotBefore(now), x509.NotAfter(now.Add(certificateValidity)),
		x509.KeyUsage(stdx509.KeyUsageDigitalSignature), x509.ExtKeyUsage([]stdx509.ExtKeyUsage{stdx509.ExtKeyUsageClientAuth}))
	if err != nil {
		return nil, err
	}
	roots := stdx509.NewCertPool()
	for _, accepted := range config.acceptedCAs() {
		roots.AppendCertsFromPEM(accepted)
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, RootCAs: roots, Certificates: []tls.Certificate{*pair.Certificate}, Time: b.now,
	}, nil
}

// close closes all connections and prevents new ones.
func (c *connections) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.flush()
}

// resolve returns the address of the named node. Any other string is treated as an address.
func (w *World) resolve(target string) string {
	for _, n := range w.Nodes() {
		b := n.current()
		if n.Name() == target || (b != nil && b.config() != nil && b.config().hostname(n) == target) {
			return n.address
		}
	}
	return target
}

// dial connects only to simulated nodes.
func (w *World) dial(ctx context.Context, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address)
	if !slices.ContainsFunc(w.Nodes(), func(n *Node) bool { return n.address == host }) {
		return nil, errors.New("dial: no route to host")
	}
	return w.network().DialContext(ctx, "tcp", address)
}

func passedOn(ctx context.Context, roles role.Set) context.Context {
	return metadata.NewOutgoingContext(ctx, metadata.MD{roleKey: roles.Strings(), passedOnKey: []string{"apid"}})
}

// method holds the protobuf descriptor of a gRPC method, with its request and response types.
type method struct {
	protoreflect.MethodDescriptor

	in, out protoreflect.MessageType
}

func describe(full string) (method, error) {
	service, name, _ := strings.Cut(strings.TrimPrefix(full, "/"), "/")
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(service))
	if err != nil {
		return method{}, status.Error(codes.Unimplemented, err.Error())
	}
	described, ok := found.(protoreflect.ServiceDescriptor)
	if !ok || described.Methods().ByName(protoreflect.Name(name)) == nil {
		return method{}, status.Errorf(codes.Unimplemented, "unknown method %s", full)
	}
	m := method{MethodDescriptor: described.Methods().ByName(protoreflect.Name(name))}
	if m.in, err = protoregistry.GlobalTypes.FindMessageByName(m.Input().FullName()); err != nil {
		return method{}, status.Error(codes.Internal, err.Error())
	}
	if m.out, err = protoregistry.GlobalTypes.FindMessageByName(m.Output().FullName()); err != nil {
		return method{}, status.Error(codes.Internal, err.Error())
	}
	return m, nil
}

// forward proxies a call to one node and returns its response unchanged.
func (b *boot) forward(ctx context.Context, target, full string, roles role.Set, request any) (proto.Message, error) {
	m, err := describe(full)
	if err != nil {
		return nil, err
	}
	conn, err := b.connect(target)
	if err != nil {
		return nil, err
	}
	answer := m.out.New().Interface()
	if err := conn.Invoke(passedOn(ctx, roles), full, request, answer); err != nil {
		return nil, err
	}
	return answer, nil
}

// forwardStream proxies a stream in both directions.
func (b *boot) forwardStream(stream grpc.ServerStream, target, full string, roles role.Set) error {
	m, err := describe(full)
	if err != nil {
		return err
	}

	conn, err := b.connect(target)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(passedOn(stream.Context(), roles))
	defer cancel()

	upstream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: m.IsStreamingClient(), ServerStreams: true}, full)
	if err != nil {
		return err
	}

	go func() {
		// Ignore send errors here, because the same errors are returned when the node's responses are read.
		send := func(request any) error {
			_ = upstream.SendMsg(request)

			return nil
		}

		if passMessages(stream.RecvMsg, send, m.in) != nil {
			cancel()

			return
		}

		_ = upstream.CloseSend()
	}()

	return passMessages(upstream.RecvMsg, stream.SendMsg, m.out)
}

// passMessages copies the messages of one direction until it ends.
func passMessages(receive, send func(any) error, of protoreflect.MessageType) error {
	for {
		message := of.New().Interface()

		err := receive(message)
		if errors.Is(err, io.EOF) {
			return nil
		}

		if err != nil {
			return err
		}

		if err := send(message); err != nil {
			return err
		}
	}
}
