// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"bytes"
	"context"
	"crypto/tls"
	stdx509 "crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/maesh-dev/ichor/test/sim/kubesim"
)

// memory holds the in-memory Kubernetes API of each cluster, which Options.Kubernetes enables. See package kubesim for
// its limits.
type memory struct {
	options kubesim.Options

	mu      sync.Mutex
	servers map[string]*kubesim.Server // by cluster
}

// memoryServerHeader is the timeout for reading a request's headers.
const memoryServerHeader = 10 * time.Second

func (m *memory) close() {
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, server := range m.servers {
		server.Close()
	}
}

// handler returns a cluster's API, creating it on first use.
func (m *memory) handler(cluster string) *kubesim.Server {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.servers[cluster] == nil {
		m.servers[cluster] = kubesim.New(m.options)
	}

	return m.servers[cluster]
}

// deletionLog is the path of an audit log that keeps only deletions.
type deletionLog string

func (path deletionLog) Write(event []byte) (int, error) {
	if !bytes.Contains(event, []byte(`"verb":"delete`)) {
		return len(event), nil
	}
	file, err := os.OpenFile(string(path), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return 0, err
	}
	n, err := file.Write(event)
	return n, errors.Join(err, file.Close())
}

// memoryServer serves a cluster's API at one of its control-plane nodes.
type memoryServer struct {
	server *http.Server
	ended  atomic.Bool
}

func (s *memoryServer) Ended() bool { return s.ended.Load() }

func (s *memoryServer) Kill() error { return s.server.Close() }

// Stop is as abrupt as Kill: clients cannot tell the difference, and watches would block a graceful shutdown.
func (s *memoryServer) Stop() error { return s.Kill() }

// startMemoryServer serves the cluster's API at the node's address, with a certificate from the config's CA.
func (p *controlPlane) startMemoryServer(ctx context.Context) error {
	config, err := p.memoryTLS()
	if err != nil {
		return fmt.Errorf("kube-apiserver: %w", err)
	}
	if err := p.etcdServes(ctx); err != nil {
		return fmt.Errorf("kube-apiserver: %w", err)
	}
	listener, err := p.node.world.network().Listen(p.config.serverAddress(p.node.address))
	if err != nil {
		return fmt.Errorf("kube-apiserver: %w", err)
	}
	s := &memoryServer{server: &http.Server{Handler: p.memoryHandler(), ReadHeaderTimeout: memoryServerHeader, ErrorLog: log.New(io.Discard, "", 0)}}
	go func() {
		defer s.ended.Store(true)
		_ = s.server.Serve(tls.NewListener(listener, config)) // it ends when it is closed
	}()
	p.processes["kube-apiserver"] = s
	return nil
}

// etcdServes returns an error while the node's etcd member is down or has no quorum.
func (p *controlPlane) etcdServes(ctx context.Context) error {
	member := p.node.member()
	if member == nil || !member.running() {
		return errNotRunning
	}
	_, err := member.list(ctx, true)
	return err
}

// memoryHandler serves the API while etcd is available.
func (p *controlPlane) memoryHandler() http.Handler {
	var handler http.Handler = p.node.MemoryAPI()
	if wrap := p.node.world.options.WrapAPI; wrap != nil {
		handler = wrap(p.node, handler)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := p.etcdServes(r.Context()); err != nil {
			http.Error(w, "etcdserver: "+err.Error(), http.StatusInternalServerError)
			return
		}
		handler.ServeHTTP(w, r)
	})
}

// memoryTLS returns the serving certificate and the client authentication settings.
func (p *controlPlane) memoryTLS() (*tls.Config, error) {
	c := p.config
	services := c.K8sNetworkConfig().ServiceCIDRs()
	ca := c.K8sAPIServerCAConfig()
	if len(services) == 0 || ca == nil || ca.IssuingCA() == nil {
		return nil, errors.New("the configuration lacks service subnets or the certificate authority")
	}
	names, addresses := p.serverNames()
	pair, err := signPair(ca.IssuingCA(), "kube-apiserver", names, addresses, []stdx509.ExtKeyUsage{stdx509.ExtKeyUsageServerAuth})
	if err != nil {
		return nil, err
	}
	clients := stdx509.NewCertPool()
	clients.AppendCertsFromPEM(joinPEM(ca.AcceptedCAs()))
	return &tls.Config{
		Certificates: []tls.Certificate{*pair.Certificate}, ClientCAs: clients, ClientAuth: tls.RequireAndVerifyClientCert,
		MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"},
	}, nil
}

// MemoryAPI returns the in-memory Kubernetes API of a control-plane node's cluster. The model's snapshots have no keys,
// so the API stays the same when a restore gives the cluster another etcd.
func (n *Node) MemoryAPI() *kubesim.Server { return n.world.memory.handler(n.clusterKey) }
