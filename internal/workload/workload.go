// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/rollout"
)

// timeout limits one request.
const timeout = 5 * time.Second

// Clients has a client for each workload cluster. Cluster API's ClusterCache is one.
type Clients interface {
	GetUncachedClient(ctx context.Context, cluster client.ObjectKey) (client.Client, error)
}

// Nodes lists a cluster's Nodes, bypassing the cache.
func Nodes(ctx context.Context, clients Clients, cluster client.ObjectKey) ([]rollout.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	c, err := clients.GetUncachedClient(ctx, cluster)
	if err != nil {
		return nil, fmt.Errorf("nodes of cluster %s: %w", cluster.Name, err)
	}

	list := &corev1.NodeList{}
	if err := c.List(ctx, list); err != nil {
		return nil, fmt.Errorf("nodes of cluster %s: %w", cluster.Name, err)
	}

	out := make([]rollout.Node, len(list.Items))
	for i := range list.Items {
		out[i] = rollout.Node{Name: list.Items[i].Name, Addresses: addresses(&list.Items[i]), Ready: NodeReady(&list.Items[i])}
	}

	slices.SortFunc(out, func(a, b rollout.Node) int { return strings.Compare(a.Name, b.Name) })

	return out, nil
}

// addresses returns a Node's canonical IP addresses.
func addresses(node *corev1.Node) []string {
	var out []string

	for _, address := range node.Status.Addresses {
		if parsed, err := netip.ParseAddr(address.Address); err == nil {
			out = append(out, parsed.Unmap().String())
		}
	}

	slices.Sort(out)

	return slices.Compact(out)
}

// Answers returns nil if the cluster's API server reports ready. It uses the kubeconfig directly, because the ClusterCache
// may take another 30 seconds to connect.
func Answers(ctx context.Context, reader client.Reader, cluster client.ObjectKey) error {
	config, err := restConfig(ctx, reader, cluster)
	if err != nil {
		return err
	}

	answering, err := rest.HTTPClientFor(config)
	if err != nil {
		return fmt.Errorf("kubeconfig of cluster %s: it cannot be used", cluster.Name)
	}
	defer answering.CloseIdleConnections()

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(config.Host, "/")+"/readyz", nil)
	if err != nil {
		return fmt.Errorf("query cluster %s: %w", cluster.Name, err)
	}

	response, err := answering.Do(request)
	if err != nil {
		return fmt.Errorf("query cluster %s: %w", cluster.Name, err)
	}

	if err := response.Body.Close(); err != nil {
		return fmt.Errorf("query cluster %s: %w", cluster.Name, err)
	}

	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("cluster %s: the API server returned %s", cluster.Name, response.Status)
	}

	return nil
}

// Serves returns nil if server, such as https://10.0.0.10:6443, presents a certificate signed by the given CA, regardless of
// its health. A timeout, a refused connection or any other certificate is an error. It sends no credentials and takes at
// most five seconds.
func Serves(ctx context.Context, server string, authorityPEM []byte) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	authorities, err := cert.ParseCertsPEM(authorityPEM)
	if err != nil {
		return fmt.Errorf("cluster CA: %w", err)
	}

	var proved atomic.Bool

	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{
			MinVersion:         tls.VersionTLS12,
			InsecureSkipVerify: true, //nolint:gosec // VerifyConnection checks the chain but not the name, which a new owner of the cluster may have changed.
			VerifyConnection: func(state tls.ConnectionState) error {
				if err := vouchedFor(state.PeerCertificates, authorities); err != nil {
					return err
				}

				proved.Store(true)

				return nil
			},
		},
	}
	defer transport.CloseIdleConnections()

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, server+"/readyz", nil)
	if err != nil {
		return fmt.Errorf("probe %s: %w", server, err)
	}

	response, err := transport.RoundTrip(request)
	if err == nil {
		err = response.Body.Close()
	}

	// A verified handshake is enough, even if the server is too busy to respond.
	if proved.Load() {
		return nil
	}

	if err == nil {
		err = errors.New("no certificate was presented")
	}

	return fmt.Errorf("probe %s: %w", server, err)
}

// vouchedFor verifies that one of the CAs issued the server's certificate. It ignores the validity period: clocks may be
// wrong, and a control plane with expired certificates still has etcd data.
func vouchedFor(chain []*x509.Certificate, authorities []*x509.Certificate) error {
	if len(chain) == 0 {
		return errors.New("no certificate was presented")
	}

	// A CA renewed with the same key may have become valid only after the certificate expired.
	if slices.ContainsFunc(authorities, func(authority *x509.Certificate) bool { return chain[0].CheckSignatureFrom(authority) == nil }) {
		return nil
	}

	roots, between := x509.NewCertPool(), x509.NewCertPool()
	for _, authority := range authorities {
		roots.AddCert(authority)
	}

	for _, certificate := range chain[1:] {
		between.AddCert(certificate)
	}

	options := x509.VerifyOptions{Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}

	_, err := chain[0].Verify(options)
	if err != nil {
		options.CurrentTime = chain[0].NotBefore
		_, err = chain[0].Verify(options)
	}

	return err
}
