// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/test/framework/scratch"
)

// egressConfig routes the API server's cluster traffic, which is calls to webhook Services, through a proxy. Webhooks
// with a URL bypass it.
const egressConfig = "egress.yaml"

// resolver finds the process behind a port of a Service's cluster IP or DNS name.
type resolver func(ctx context.Context, host string, port int) (string, error)

// egress is the proxy from the API server to Pod processes. It replaces kube-proxy and the pod network by connecting
// cluster IPs to local ports. Webhook configurations therefore stay as installed, and certificates are verified against
// the Service's name.
type egress struct {
	server  *http.Server
	resolve atomic.Pointer[resolver]

	// url serves the same proxy to Pods, as for Cluster API's calls to a runtime extension.
	url string
}

func (mc *ManagementCluster) startEgress() (*egress, error) {
	// A socket path is limited to about 100 characters, so the cluster's own directory may be too long.
	dir, err := scratch.Dir("egress")
	if err != nil {
		return nil, fmt.Errorf("egress: %w", err)
	}
	mc.parts = append(mc.parts, func() error { return scratch.Remove(dir) })
	socket := filepath.Join(dir, "proxy")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return nil, fmt.Errorf("egress: %w", err)
	}
	e := &egress{}
	e.server = &http.Server{Handler: e, ReadHeaderTimeout: time.Minute}
	go e.server.Serve(listener) //nolint:errcheck // It ends with Close.
	mc.parts = append(mc.parts, e.server.Close)

	forPods, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("egress: %w", err)
	}
	e.url = "http://" + forPods.Addr().String()
	go e.server.Serve(forPods) //nolint:errcheck // It ends with Close.

	content, err := yaml.Marshal(map[string]any{
		"apiVersion": "apiserver.k8s.io/v1beta1",
		"kind":       "EgressSelectorConfiguration",
		"egressSelections": []any{map[string]any{
			"name": "cluster",
			"connection": map[string]any{
				"proxyProtocol": "HTTPConnect",
				"transport":     map[string]any{"uds": map[string]any{"udsName": socket}},
			},
		}},
	})
	if err != nil {
		return nil, err
	}
	return e, os.WriteFile(filepath.Join(mc.dir, egressConfig), content, 0o600)
}

// egressArguments returns the API server's flags for the proxy.
func (mc *ManagementCluster) egressArguments() []string {
	if mc.egress == nil {
		return nil
	}
	return []string{"--egress-selector-config-file=" + filepath.Join(mc.dir, egressConfig)}
}

// ServeHTTP handles a CONNECT request.
func (e *egress) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodConnect {
		http.Error(w, "only CONNECT", http.StatusMethodNotAllowed)
		return
	}
	backend, err := e.dial(r.Context(), r.Host)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	if _, err := io.WriteString(client, "HTTP/1.1 200 Connection established\r\n\r\n"); err != nil {
		_ = errors.Join(client.Close(), backend.Close())
		return
	}
	go pipe(client, backend)
	go pipe(backend, client)
}

func (e *egress) dial(ctx context.Context, address string) (net.Conn, error) {
	host, digits, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.Atoi(digits)
	if err != nil {
		return nil, err
	}
	resolve := e.resolve.Load()
	if resolve == nil {
		return nil, errors.New("no Pods run yet")
	}
	endpoint, err := (*resolve)(ctx, host, port)
	if err != nil {
		return nil, err
	}
	return (&net.Dialer{}).DialContext(ctx, "tcp", endpoint)
}

// pipe copies in both directions until one side closes, and then closes both.
func pipe(to, from net.Conn) {
	_, _ = io.Copy(to, from)
	_ = errors.Join(to.Close(), from.Close())
}
