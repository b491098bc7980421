// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"crypto/tls"
	stdx509 "crypto/x509"
	"errors"
	"net"
	"slices"
	"time"

	cosiapi "github.com/cosi-project/runtime/api/v1alpha1"
	"github.com/cosi-project/runtime/pkg/state"
	cosiserver "github.com/cosi-project/runtime/pkg/state/protobuf/server"
	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	storageapi "github.com/siderolabs/talos/pkg/machinery/api/storage"
	timeapi "github.com/siderolabs/talos/pkg/machinery/api/time"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// newServer returns a server with the services of the boot's Talos version.
func (b *boot) newServer() *grpc.Server {
	server := grpc.NewServer(
		grpc.Creds(credentials.NewTLS(&tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: b.handshake})),
		grpc.MaxRecvMsgSize(constants.GRPCMaxMessageSize),
		grpc.NumStreamWorkers(8), // enough for one probe, and cheaper than growing a stack for each call
		grpc.UnaryInterceptor(b.unary),
		grpc.StreamInterceptor(b.stream),
	)
	machine.RegisterMachineServiceServer(server, &machineService{boot: b})
	if b.image.version.Contract().AtLeast(13) {
		machine.RegisterLifecycleServiceServer(server, &lifecycleService{boot: b})
		machine.RegisterImageServiceServer(server, &imageService{boot: b})
	}
	storageapi.RegisterStorageServiceServer(server, &storageService{boot: b})
	timeapi.RegisterTimeServiceServer(server, &timeService{boot: b})
	cosiapi.RegisterStateServer(server, cosiserver.NewState(state.Filter(&encodedState{CoreState: b.state, destroyed: &b.destroyed}, b.accessRule)))
	return server
}

func (b *boot) serve() {
	listener := b.node.gate.start()
	b.tasks.Go(func() {
		// Serve returns when the boot ends, and its error is irrelevant.
		_ = b.server.Serve(listener)
	})
}

// now returns the node's own time.
func (b *boot) now() time.Time {
	return time.Now().Add(b.node.Faults().ClockSkew)
}

// serveMaintenance opens the API with a self-signed certificate.
func (b *boot) serveMaintenance() error {
	ca, err := x509.NewSelfSignedCertificateAuthority(x509.Organization("maintenance"))
	if err != nil {
		return err
	}
	if err := b.issue(apiSecrets{ca: ca}); err != nil {
		return err
	}
	b.serve()
	return nil
}

// serveConfigured opens the API once it has a certificate from the cluster's CA. A control-plane node signs its own; a
// worker requests one from a control-plane node.
func (b *boot) serveConfigured() error {
	obtained, err := b.obtainCertificate()
	if err != nil {
		return err
	}
	if obtained {
		b.serve()
		return nil
	}
	// A control-plane node that has run before stands in for one that runs, so that tests can start nodes in any order.
	known := b.config().acceptedCAs()
	if len(known) == 0 {
		return errors.New("machine.ca: not set")
	}
	if b.node.world.trustd(known, "") != nil { // it has rejected the token
		b.tasks.Go(b.serveOnceAccepted)

		return nil
	}

	serve := func(ctx context.Context) error {
		ca, err := b.node.world.authority(ctx, known[0])
		if err != nil {
			return err
		}
		from := apiSecrets{ca: ca, accepted: known}
		if signer := b.node.world.trustd(known, ""); signer != nil {
			from.ca = signer.ca
			from.accepted = signer.accepted
		}
		if err := b.issue(from); err != nil {
			return err
		}
		b.serve()
		return nil
	}
	if b.node.world.knows(known[0]) {
		return serve(b.ctx)
	}
	b.tasks.Go(func() { _ = serve(b.ctx) })
	return nil
}

// acceptedCAs returns the CAs that the config trusts, starting with its own cluster's.
func (c *nodeConfig) acceptedCAs() [][]byte {
	var all [][]byte
	if ca := c.Machine().Security().IssuingCA(); ca != nil && len(ca.Crt) > 0 {
		all = append(all, ca.Crt)
	}
	for _, ca := range c.Machine().Security().AcceptedCAs() {
		if !slices.ContainsFunc(all, func(known []byte) bool { return string(known) == string(ca.Crt) }) {
			all = append(all, ca.Crt)
		}
	}
	return all
}

func (b *boot) sign(ca *x509.CertificateAuthority) (*x509.KeyPair, error) {
	now := b.now()
	names := []string{b.node.Name()}
	ips := []net.IP{net.ParseIP(b.node.address)}
	if c := b.config(); c != nil {
		names = append(names, c.hostname(b.node))
		for _, san := range c.Machine().Security().CertSANs() {
			if ip := net.ParseIP(san); ip != nil {
				ips = append(ips, ip)
			} else {
				names = append(names, san)
			}
		}
	} else {
		names = append(names, constants.MaintenanceServiceCommonName)
	}
	return x509.NewKeyPair(ca,
		x509.CommonName(names[len(names)-1]), x509.DNSNames(names), x509.IPAddresses(ips),
		x509.NotBefore(now), x509.NotAfter(now.Add(x509.DefaultCertificateValidityDuration)),
		x509.KeyUsage(stdx509.KeyUsageDigitalSignature),
		x509.ExtKeyUsage([]stdx509.ExtKeyUsage{stdx509.ExtKeyUsageServerAuth}),
	)
}

// handshake selects the serving certificate and client authentication for each connection.
func (b *boot) handshake(*tls.ClientHelloInfo) (*tls.Config, error) {
	api := b.api.Load()
	result := &tls.Config{
		MinVersion:   tls.VersionTLS13,
		NextProtos:   []string{"h2"},
		Certificates: []tls.Certificate{*api.server.Certificate},
		Time:         b.now,
	}
	faults := b.node.Faults()
	switch {
	case faults.WrongCA:
		pair, err := b.sign(b.node.world.ca)
		if err != nil {
			return nil, err
		}
		result.Certificates = []tls.Certificate{*pair.Certificate}
	case faults.ClockSkew != 0:
		if err := b.reissue(result); err != nil {
			return nil, err
		}
	}
	if b.config() == nil {
		return result, nil
	}
	result.ClientAuth = tls.RequireAndVerifyClientCert
	result.ClientCAs = stdx509.NewCertPool()
	for _, ca := range api.accepted {
		result.ClientCAs.AppendCertsFromPEM(ca)
	}
	result.VerifyConnection = func(connection tls.ConnectionState) error {
		if usage := connection.PeerCertificates[0].ExtKeyUsage; !slices.Equal(usage, []stdx509.ExtKeyUsage{stdx509.ExtKeyUsageClientAuth}) {
			return errors.New("certificate is not for client authentication alone")
		}
		return nil
	}
	return result, nil
}

// reissue signs the certificate using the node's current clock.
func (b *boot) reissue(to *tls.Config) error {
	if b.config() == nil {
		return nil
	}
	pair, err := b.sign(b.api.Load().ca)
	if err != nil {
		return err
	}
	to.Certificates = []tls.Certificate{*pair.Certificate}
	return nil
}
