// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/resources/secrets"
)

// apiSecrets are what a node's API works with. A control-plane node derives them from its config. A worker gets them
// from trustd on a control-plane node, whose accepted CAs replace its own. Source: Talos,
// internal/app/machined/pkg/controllers/secrets/api.go and internal/app/trustd/internal/reg.
type apiSecrets struct {
	ca       *x509.CertificateAuthority
	server   *x509.KeyPair
	accepted [][]byte

	// trustd is true if the node signs the certificates of workers.
	trustd bool

	// token is the only one that trustd accepts. Source: Talos, internal/app/trustd/main.go.
	token string
}

// issue signs the node's certificate, and makes it take effect for new connections.
func (b *boot) issue(from apiSecrets) error {
	var err error
	if from.server, err = b.sign(from.ca); err != nil {
		return fmt.Errorf("server certificate: %w", err)
	}
	b.api.Store(&from)
	return nil
}

// obtainCertificate reports false if the node is a worker and no trustd that it trusts is running.
func (b *boot) obtainCertificate() (bool, error) {
	b.issuing.Lock()
	defer b.issuing.Unlock()
	config := b.config()
	issuing := config.Machine().Security().IssuingCA()
	if !config.controlPlane() || issuing == nil {
		signer := b.node.world.trustd(config.acceptedCAs(), config.token())
		if signer == nil {
			return false, nil
		}
		return true, b.issue(apiSecrets{ca: signer.ca, accepted: signer.accepted})
	}
	ca, err := x509.NewCertificateAuthorityFromCertificateAndKey(issuing)
	if err != nil {
		return false, fmt.Errorf("machine.ca: %w", err)
	}
	if err := b.issue(apiSecrets{ca: ca, accepted: config.acceptedCAs(), trustd: true, token: config.token()}); err != nil {
		return false, err
	}
	b.node.world.announce(ca)
	b.node.world.wake()
	return true, nil
}

// renewCertificate follows a change of the config's CAs. Until it succeeds, the node keeps its certificate and its
// accepted CAs. apid then closes its connections to other nodes. Source: Talos, internal/app/apid/service.go.
func (b *boot) renewCertificate() {
	changed := b.node.world.nextChange()
	if obtained, err := b.obtainCertificate(); obtained || err != nil {
		b.peers.flush()
		b.publish()
		return
	}
	b.tasks.Go(func() {
		select {
		case <-changed:
			b.renewCertificate()
		case <-b.ctx.Done():
		}
	})
}

func (c *nodeConfig) token() string { return c.Machine().Security().Token() }

// serveOnceAccepted opens the API of a worker when a trustd accepts its token.
func (b *boot) serveOnceAccepted() {
	for {
		changed := b.node.world.nextChange()

		if obtained, _ := b.obtainCertificate(); obtained {
			b.serve()

			return
		}

		select {
		case <-changed:
		case <-b.ctx.Done():
			return
		}
	}
}

// nextChange returns a channel that the next call of wake closes.
func (w *World) nextChange() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.changed
}

// trustd returns the secrets of a running control-plane node whose certificate is from a trusted CA, or nil. A real
// worker may reach any of them. This one reaches the oldest that accepts its token. An empty token matches all.
func (w *World) trustd(trusted [][]byte, token string) *apiSecrets {
	for _, n := range w.Nodes() {
		b := n.current()
		if b == nil || b.ctx.Err() != nil {
			continue
		}
		api := b.api.Load()
		if api != nil && api.trustd && (token == "" || token == api.token) && slices.ContainsFunc(trusted, func(ca []byte) bool { return bytes.Equal(ca, api.ca.CrtPEM) }) {
			return api
		}
	}
	return nil
}

// resource returns the secrets as Talos reports them, except for the client certificate.
func (s *apiSecrets) resource() *secrets.API {
	r := secrets.NewAPI()
	r.TypedSpec().Server = x509.NewCertificateAndKeyFromKeyPair(s.server)
	for _, ca := range s.accepted {
		r.TypedSpec().AcceptedCAs = append(r.TypedSpec().AcceptedCAs, &x509.PEMEncodedCertificate{Crt: ca})
	}
	return r
}

// flush closes all connections, and allows new ones.
func (c *connections) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.conns {
		_ = conn.Close()
	}
	c.conns = nil
}
