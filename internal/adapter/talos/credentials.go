// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"crypto/sha256"
	"crypto/tls"
	stdx509 "crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/role"
	"k8s.io/utils/clock"

	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const (
	// readerLife is the lifetime of a read-only certificate. Connections are reused for half of it.
	readerLife = time.Hour

	// adminLife is the lifetime of a privileged certificate. Calls within adminReuse share one, because issuing it costs
	// as much as a handshake.
	adminLife  = 10 * time.Minute
	adminReuse = 10 * time.Second
)

// Credentials holds what is needed to connect to a cluster's nodes.
type Credentials struct {
	// Bundle is the cluster's secrets bundle. Its Talos CA signs client certificates and verifies nodes.
	Bundle *secrets.Bundle

	// AcceptedCAs are additional PEM-encoded CAs to trust during a CA rotation.
	AcceptedCAs []byte
}

// fingerprint identifies the credentials without retaining their secrets.
func (c Credentials) fingerprint() ([sha256.Size]byte, error) {
	if c.Bundle == nil || c.Bundle.Certs == nil || c.Bundle.Certs.OS == nil {
		return [sha256.Size]byte{}, errors.New("secrets bundle: certs.os is missing")
	}

	hash := sha256.New()

	for _, part := range [][]byte{c.Bundle.Certs.OS.Crt, c.Bundle.Certs.OS.Key, c.AcceptedCAs} {
		sum := sha256.Sum256(part)
		hash.Write(sum[:])
	}

	return [sha256.Size]byte(hash.Sum(nil)), nil
}

type authority struct {
	cluster string
	bundle  *secrets.Bundle
	roots   *stdx509.CertPool
	clock   clock.PassiveClock

	mu     sync.Mutex
	issued map[role.Role]issued
}

// issued is a certificate and the time to stop using it.
type issued struct {
	certificate *tls.Certificate
	until       time.Time
}

func newAuthority(cluster string, credentials Credentials, clock clock.PassiveClock) (*authority, error) {
	roots := stdx509.NewCertPool()
	if !roots.AppendCertsFromPEM(credentials.Bundle.Certs.OS.Crt) {
		return nil, errors.New("secrets bundle: certs.os.crt is not a PEM certificate")
	}

	if len(credentials.AcceptedCAs) > 0 && !roots.AppendCertsFromPEM(credentials.AcceptedCAs) {
		return nil, errors.New("accepted CAs: no PEM certificate found")
	}

	a := &authority{cluster: cluster, bundle: credentials.Bundle, roots: roots, clock: clock, issued: map[role.Role]issued{}}

	// Fail once here, instead of for each node, if the bundle cannot sign.
	_, err := a.certificate(role.Reader)

	return a, err
}

// certificate returns a certificate for a role, which it reuses for a part of its lifetime.
func (a *authority) certificate(forRole role.Role) (issued, error) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if cached := a.issued[forRole]; a.clock.Now().Before(cached.until) {
		return cached, nil
	}

	made, err := a.issue(forRole)
	a.issued[forRole] = made

	return made, err
}

func (a *authority) issue(forRole role.Role) (issued, error) {
	life := adminLife
	reuse := adminReuse
	if forRole == role.Reader {
		life = readerLife
		reuse = readerLife / 2
	}

	now := a.clock.Now()

	pair, err := secrets.ClientCertificate(a.bundle, a.cluster, role.MakeSet(forRole), life, now)
	if err != nil {
		return issued{}, err
	}

	certificate, err := tls.X509KeyPair(pair.Crt, pair.Key)
	if err != nil {
		// The underlying error may quote the key pair.
		return issued{}, fmt.Errorf("client certificate for cluster %s: cannot be read back", a.cluster)
	}

	return issued{certificate: &certificate, until: now.Add(reuse)}, nil
}

// config returns a mutual TLS config. The node's certificate must come from a trusted CA, and cover the dialed host or
// one of the backends: the addresses of the control-plane nodes to which the host may forward as a load balancer.
// The certificate of a node that predates the load balancer lacks the host, and adding the host needs this connection.
func (a *authority) config(clientCert issued, host string, backends []string) *tls.Config {
	config := &tls.Config{
		MinVersion: tls.VersionTLS13, RootCAs: a.roots, Certificates: []tls.Certificate{*clientCert.certificate}, Time: a.clock.Now,
	}

	if len(backends) > 0 {
		config.InsecureSkipVerify = true // crypto/tls verifies only one name, so VerifyConnection takes its place
		config.VerifyConnection = func(state tls.ConnectionState) error { return a.verify(state.PeerCertificates, host, backends) }
	}

	return config
}

// verify checks that a server's chain is trusted and covers host or a backend. crypto/tls has rejected an empty chain.
func (a *authority) verify(chain []*stdx509.Certificate, host string, backends []string) error {
	options := stdx509.VerifyOptions{DNSName: host, Roots: a.roots, Intermediates: stdx509.NewCertPool(), CurrentTime: a.clock.Now()}

	if i := slices.IndexFunc(backends, func(address string) bool { return chain[0].VerifyHostname(address) == nil }); i >= 0 {
		options.DNSName = backends[i]
	}

	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}

	if _, err := chain[0].Verify(options); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}

	return nil
}
