// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// readyzTimeout exceeds the two seconds that the API server's own etcd check may take.
const readyzTimeout = 3 * time.Second

// apiServerName is in every API server's certificate. A node's address behind NAT is not.
const apiServerName = "kubernetes"

// Readyz queries /readyz of one API server at its node's own address, with the credentials of the cluster's kubeconfig.
// The problem is empty if the server is ready.
func Readyz(ctx context.Context, management client.Reader, cluster client.ObjectKey, hostPort string) (responded bool, problem string) {
	ctx, cancel := context.WithTimeout(ctx, readyzTimeout)
	defer cancel()

	config, err := restConfig(ctx, management, cluster)
	if err != nil {
		return false, err.Error()
	}

	config.ServerName = apiServerName

	transport, err := unpooledTransport(config, nil)
	if err != nil {
		return false, err.Error()
	}

	return readyz(ctx, transport, "https://"+hostPort)
}

// Endpoint queries /readyz at the control-plane endpoint, and returns why that failed, or "". It also returns "" for an
// unusable kubeconfig, which the CertificatesAvailable condition reports.
func Endpoint(ctx context.Context, management client.Reader, cluster client.ObjectKey) string {
	ctx, cancel := context.WithTimeout(ctx, readyzTimeout)
	defer cancel()

	config, err := restConfig(ctx, management, cluster)
	if err != nil {
		return ""
	}

	if config.Proxy == nil {
		config.Proxy = http.ProxyFromEnvironment
	}

	transport, err := unpooledTransport(config, config.Proxy)
	if err != nil {
		return ""
	}

	_, problem := readyz(ctx, transport, config.Host)

	return problem
}

func readyz(ctx context.Context, transport http.RoundTripper, server string) (responded bool, problem string) {
	address, err := url.Parse(server)
	if err != nil {
		return false, err.Error()
	}

	switch failedStatus, err := getReadyz(ctx, transport.RoundTrip, server); {
	case errors.Is(err, syscall.ECONNREFUSED):
		return false, address.Host + " refuses connections"
	case err != nil:
		return false, "no response from " + address.Host
	case failedStatus != "":
		return true, "/readyz returned " + failedStatus
	default:
		return true, ""
	}
}

// getReadyz requests /readyz. It returns the status of the response unless that is 200 OK.
func getReadyz(ctx context.Context, send func(*http.Request) (*http.Response, error), server string) (failedStatus string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, server+"/readyz", nil)
	if err != nil {
		return "", err
	}

	response, err := send(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close() //nolint:errcheck // The body is not read.

	if response.StatusCode != http.StatusOK {
		return response.Status, nil
	}

	return "", nil
}

// unpooledTransport opens a connection per request, because a firewall lets established ones pass. proxy may be nil.
func unpooledTransport(config *rest.Config, proxy func(*http.Request) (*url.URL, error)) (http.RoundTripper, error) {
	tlsConfig, err := rest.TLSConfigFor(config)
	if err != nil {
		return nil, errors.New("the cluster's kubeconfig has invalid certificates")
	}

	return rest.HTTPWrappersForConfig(config, &http.Transport{TLSClientConfig: tlsConfig, DisableKeepAlives: true, Proxy: proxy, DialContext: config.Dial})
}

// CheckReady returns nil if the cluster's API server reports ready. It uses the kubeconfig directly, because the
// ClusterCache may take another 30 seconds to connect.
func CheckReady(ctx context.Context, reader client.Reader, cluster client.ObjectKey) error {
	config, err := restConfig(ctx, reader, cluster)
	if err != nil {
		return err
	}

	httpClient, err := rest.HTTPClientFor(config)
	if err != nil {
		return fmt.Errorf("kubeconfig of cluster %s: it cannot be used", cluster.Name)
	}
	defer httpClient.CloseIdleConnections()

	failedStatus, err := getReadyz(ctx, httpClient.Do, strings.TrimSuffix(config.Host, "/"))
	if err != nil {
		return fmt.Errorf("query cluster %s: %w", cluster.Name, err)
	}

	if failedStatus != "" {
		return fmt.Errorf("cluster %s: the API server returned %s", cluster.Name, failedStatus)
	}

	return nil
}

// Serves returns nil if server, such as https://10.0.0.10:6443, presents a certificate signed by the given CA,
// regardless of its health. A timeout, a refused connection or any other certificate is an error. It sends no
// credentials and takes at most five seconds.
func Serves(ctx context.Context, server string, caPEM []byte) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	cas, err := cert.ParseCertsPEM(caPEM)
	if err != nil {
		return fmt.Errorf("cluster CA: %w", err)
	}

	var verified atomic.Bool

	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{
			MinVersion:         tls.VersionTLS12,
			InsecureSkipVerify: true, //nolint:gosec // VerifyConnection checks the chain but not the name, which a new owner of the cluster may have changed.
			VerifyConnection: func(state tls.ConnectionState) error {
				if err := verifyIssuer(state.PeerCertificates, cas); err != nil {
					return err
				}

				verified.Store(true)

				return nil
			},
		},
	}
	defer transport.CloseIdleConnections()

	_, err = getReadyz(ctx, transport.RoundTrip, server)

	// A verified handshake is enough, even if the server is too busy to respond.
	if verified.Load() {
		return nil
	}

	return fmt.Errorf("probe %s: %w", server, cmp.Or(err, errNoCertificate))
}

var errNoCertificate = errors.New("no certificate was presented")

// verifyIssuer verifies that one of the CAs issued the server's certificate. It ignores the validity period: clocks may
// be wrong, and a control plane with expired certificates still has etcd data.
func verifyIssuer(chain []*x509.Certificate, cas []*x509.Certificate) error {
	if len(chain) == 0 {
		return errNoCertificate
	}

	// A CA renewed with the same key may have become valid only after the certificate expired.
	if slices.ContainsFunc(cas, func(ca *x509.Certificate) bool { return chain[0].CheckSignatureFrom(ca) == nil }) {
		return nil
	}

	roots, intermediates := x509.NewCertPool(), x509.NewCertPool()
	for _, ca := range cas {
		roots.AddCert(ca)
	}

	for _, certificate := range chain[1:] {
		intermediates.AddCert(certificate)
	}

	options := x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}

	_, err := chain[0].Verify(options)
	if err != nil {
		options.CurrentTime = chain[0].NotBefore
		_, err = chain[0].Verify(options)
	}

	return err
}
