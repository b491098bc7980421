// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cosi-project/runtime/pkg/safe"
	"github.com/siderolabs/crypto/x509"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/client/dialer"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/maesh-dev/ichor/internal/adapter/talos/nodeaddress"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// maintenanceConnection is a connection without credentials. A node in maintenance mode serves any client with a
// self-signed certificate, which it replaces at each boot.
type maintenanceConnection struct {
	*connection

	mu          sync.Mutex
	fingerprint string
}

// dialMaintenance returns a connection that accepts only the certificate with the fingerprint, or if "", the first one.
func dialMaintenance(address, fingerprint string, timeout time.Duration) (_ *maintenanceConnection, err error) {
	c := &maintenanceConnection{fingerprint: fingerprint}

	c.connection, err = dial(dialer.DynamicProxyDialer, address, &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, //nolint:gosec // No CA has signed the certificate.
		VerifyConnection:   c.pin,
	}, time.Time{}, timeout)

	return c, err
}

func (c *maintenanceConnection) pin(state tls.ConnectionState) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	presented := x509.SPKIFingerprint(state.PeerCertificates[0]).String()
	if c.fingerprint != "" && c.fingerprint != presented {
		return errors.New("the server's certificate has changed")
	}

	c.fingerprint = presented

	return nil
}

func (c *maintenanceConnection) pinned() string {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.fingerprint
}

func (c *maintenanceConnection) inMaintenance(ctx context.Context) (bool, error) {
	found, err := safe.StateGetByID[*runtimeres.MachineStatus](ctx, c.state, runtimeres.MachineStatusID)

	return err == nil && found.TypedSpec().Stage == runtimeres.MachineStageMaintenance, err
}

// inMaintenance reports whether the server is an unconfigured Talos node. The check sends no credentials or data.
func (c *Cluster) inMaintenance(ctx context.Context, route candidate) bool {
	conn, err := dialMaintenance(route.dial, "", c.timeout)
	if err != nil {
		return false
	}

	defer conn.drop()

	ctx, cancel := context.WithTimeout(ctx, c.timeout/2)
	defer cancel()

	found, _ := conn.inMaintenance(ctx)

	return found
}

// InspectMaintenance describes the host at an address, if it is in maintenance mode. It sends no credentials or data.
func InspectMaintenance(ctx context.Context, address string) hosts.Node {
	route := candidate{dial: nodeaddress.WithPort(address)}

	conn, err := dialMaintenance(route.dial, "", DefaultTimeout)
	if err != nil {
		return hosts.Node{Problem: fmt.Sprintf("%q cannot be dialed", address)}
	}

	defer conn.drop()

	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()

	node, err := conn.describe(ctx)
	if err == nil {
		return node
	}

	failure := classify(ctx, err, conn.trace.failure(), route)
	if errors.Is(failure, ErrRefused) {
		return hosts.Node{Mode: hosts.Foreign, Problem: "the node at " + address + " has a config"}
	}

	return hosts.Node{Problem: failure.message}
}

func (c *maintenanceConnection) describe(ctx context.Context) (hosts.Node, error) {
	switch inMaintenance, err := c.inMaintenance(ctx); {
	case err != nil:
		return hosts.Node{}, err
	case !inMaintenance:
		return hosts.Node{}, &nodeError{ErrNotReady, "its node is starting"}
	}

	node := hosts.Node{Mode: hosts.Maintenance, Boot: c.pinned()}

	err := c.readVersion(ctx, &node)
	if err != nil {
		return hosts.Node{}, err
	}

	if err := readSystem(ctx, c.state, &node); err != nil {
		return hosts.Node{}, err
	}

	if err := readDisks(ctx, c.state, &node); err != nil {
		return hosts.Node{}, err
	}

	node.Links, err = readLinks(ctx, c.state)

	return node, err
}

// readVersion reads the Talos version and platform. On Talos 1.12, which lacks the call here, it reads resources.
func (c *maintenanceConnection) readVersion(ctx context.Context, into *hosts.Node) error {
	response, err := c.machine.Version(ctx, &emptypb.Empty{})
	for _, message := range response.GetMessages() {
		into.Version = reportable(message.GetVersion().GetTag())
		into.Platform = reportable(message.GetPlatform().GetName())
		into.Architecture = reportable(message.GetVersion().GetArch())
	}

	if codeOf(err) != codes.Unimplemented {
		return err
	}

	release, releaseErr := safe.StateGet[*runtimeres.Version](ctx, c.state, runtimeres.NewVersion().Metadata())
	metadata, metadataErr := safe.StateGetByID[*runtimeres.PlatformMetadata](ctx, c.state, runtimeres.PlatformMetadataID)

	if err := cmp.Or(releaseErr, metadataErr); err != nil {
		return err
	}

	into.Version = reportable(release.TypedSpec().Version)
	into.Platform = reportable(metadata.TypedSpec().Platform)

	return nil
}

// ApplyInMaintenance sends a first config to the server that has the fingerprint, and to no other. The node then
// installs Talos if necessary, and boots. Errors never quote Talos' response, which may contain parts of the config.
func ApplyInMaintenance(ctx context.Context, address, fingerprint string, config []byte) error {
	return callInMaintenance(ctx, address, fingerprint, func(ctx context.Context, conn *connection) error {
		_, err := conn.machine.ApplyConfiguration(ctx, &machineapi.ApplyConfigurationRequest{Data: config, Mode: machineapi.ApplyConfigurationRequest_AUTO})

		return err
	}, func(err error) error {
		if codeOf(err) == codes.FailedPrecondition {
			return &nodeError{ErrNotReady, "the node is applying another config"}
		}

		return &nodeError{ErrPrecondition, fmt.Sprintf(
			"Talos rejected the config (%s); its response may contain secrets, so run %s to see it, with the rendered config",
			codeOf(err), prose.Talosctl(address, "apply-config", "--insecure", "--dry-run", "--file", "FILE"))}
	})
}

// callInMaintenance makes a call only to the server with the fingerprint. rejection describes an error from the server.
func callInMaintenance(ctx context.Context, address, fingerprint string, call func(context.Context, *connection) error, rejection func(error) error) error {
	route := candidate{dial: nodeaddress.WithPort(address)}

	conn, err := dialMaintenance(route.dial, fingerprint, DefaultTimeout)
	if err != nil {
		return &nodeError{ErrNoAddress, fmt.Sprintf("%q cannot be dialed", address)}
	}

	defer conn.drop()

	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()

	err = call(ctx, conn.connection)

	switch code := codeOf(err); code {
	case codes.OK:
		return nil
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled:
		return conn.trace.failure().classify(code, route)
	default:
		return rejection(err)
	}
}
