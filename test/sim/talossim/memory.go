// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"crypto/tls"
	stdx509 "crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	netutils "k8s.io/utils/net"
	inmemoryruntime "sigs.k8s.io/cluster-api/test/infrastructure/inmemory/pkg/runtime"
	"sigs.k8s.io/cluster-api/test/infrastructure/inmemory/pkg/server/api"
	ctrl "sigs.k8s.io/controller-runtime"
)

// memory is the in-memory Kubernetes that Options.Kubernetes enables: for each cluster, the API of Cluster API's in-memory provider, plus
// the controller manager behavior that Machine health depends on. It has Nodes, Pods and the other kinds that Cluster API needs. It has no
// leases, admission, server-side apply, evictions or garbage collection, and any client with a cluster certificate is authorized. Scenarios
// that need more use Options.Full.
type memory struct {
	manager inmemoryruntime.Manager
	cancel  context.CancelFunc
	tasks   sync.WaitGroup
	// grace is the node lifecycle controller's grace period.
	grace time.Duration

	mu       sync.Mutex
	handlers map[string]http.Handler // by cluster
}

const (
	nodeMonitorPeriod = time.Second
	nodeMonitorGrace  = 50 * time.Second

	// memoryServerHeader is the timeout for reading a request's headers.
	memoryServerHeader = 10 * time.Second
)

func newMemory(grace time.Duration) (*memory, error) {
	scheme := runtime.NewScheme()
	if err := clientgoscheme.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("kubernetes in memory: %w", err)
	}
	ctx, cancel := context.WithCancel(ctrl.LoggerInto(context.Background(), logr.Discard()))
	m := &memory{manager: inmemoryruntime.NewManager(scheme), cancel: cancel, grace: grace, handlers: map[string]http.Handler{}}
	if m.grace == 0 {
		m.grace = nodeMonitorGrace
	}
	if err := m.manager.Start(ctx); err != nil {
		cancel()
		return nil, fmt.Errorf("kubernetes in memory: %w", err)
	}
	m.tasks.Go(func() { m.monitorNodes(ctx) })
	return m, nil
}

func (m *memory) close() {
	m.cancel()
	m.tasks.Wait()
}

// handler returns a cluster's API, creating it on first use.
func (m *memory) handler(cluster string) http.Handler {
	m.mu.Lock()
	defer m.mu.Unlock()
	if known := m.handlers[cluster]; known != nil {
		return known
	}
	group := hex.EncodeToString([]byte(cluster)) // used as a metric label
	m.manager.AddResourceGroup(group)
	upstream := api.NewAPIServerHandler(m.manager, logr.Discard(), func(string) (string, error) { return group, nil })
	m.handlers[cluster] = withPersistentVolumes(upstream, m.manager.GetResourceGroup(group).GetClient())
	return m.handlers[cluster]
}

// groups returns the clusters' names in the API's store.
func (m *memory) groups() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []string
	for cluster := range m.handlers {
		all = append(all, hex.EncodeToString([]byte(cluster)))
	}
	return all
}

// monitorNodes sets a Node's conditions to Unknown when its kubelet stops reporting, as the node lifecycle controller does.
func (m *memory) monitorNodes(ctx context.Context) {
	ticker := time.NewTicker(nodeMonitorPeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		for _, group := range m.groups() {
			m.monitor(ctx, group)
		}
	}
}

func (m *memory) monitor(ctx context.Context, group string) {
	c := m.manager.GetResourceGroup(group).GetClient()
	// List the Nodes as unstructured objects. The in-memory store keeps patched objects in that form, which makes a typed list fail.
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	if c.List(ctx, list) != nil {
		return // there is none yet
	}
	for i := range list.Items {
		node := &corev1.Node{}
		if runtime.DefaultUnstructuredConverter.FromUnstructured(list.Items[i].Object, node) != nil {
			continue
		}
		lost := false
		for j := range node.Status.Conditions {
			condition := &node.Status.Conditions[j]
			if condition.Status == corev1.ConditionUnknown || time.Since(condition.LastHeartbeatTime.Time) < m.grace {
				continue
			}
			condition.Status, condition.Reason, condition.Message = corev1.ConditionUnknown, "NodeStatusUnknown", "Kubelet stopped posting node status."
			condition.LastTransitionTime.Time = time.Now()
			lost = true
		}
		if lost {
			_ = c.Update(ctx, node) // on a conflict, the next round retries
		}
	}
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
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", p.config.serverAddress(p.node.address))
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

// memoryHandler adds what the in-memory API lacks: health endpoints, the status subresource, and failing while etcd is unavailable.
func (p *controlPlane) memoryHandler() http.Handler {
	handler := p.node.world.memory.handler(p.node.etcdKey)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := p.etcdServes(r.Context()); err != nil {
			http.Error(w, "etcdserver: "+err.Error(), http.StatusInternalServerError)
			return
		}
		switch r.URL.Path {
		case "/readyz", "/livez", "/healthz":
			w.WriteHeader(http.StatusOK)
			return
		}
		r.URL.Path = strings.TrimSuffix(r.URL.Path, "/status")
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
	_, subnet, err := net.ParseCIDR(services[0].String())
	if err != nil {
		return nil, err
	}
	service, err := netutils.GetIndexedIP(subnet, 1)
	if err != nil {
		return nil, err
	}
	names, addresses := p.serverNames(service)
	pair, err := signPair(ca.IssuingCA(), "kube-apiserver", withoutIPs(names), addresses, []stdx509.ExtKeyUsage{stdx509.ExtKeyUsageServerAuth})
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
