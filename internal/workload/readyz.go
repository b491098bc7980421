// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"errors"
	"net/http"
	"syscall"
	"time"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// readyzTimeout exceeds the two seconds that the API server's own etcd check may take.
const readyzTimeout = 3 * time.Second

// Readyz queries /readyz of one API server at its node's own address, with the credentials of the cluster's kubeconfig. It uses a new
// connection, because a firewall keeps established ones. The problem is empty if the server is ready.
func Readyz(ctx context.Context, management client.Reader, cluster client.ObjectKey, hostPort string) (responded bool, problem string) {
	ctx, cancel := context.WithTimeout(ctx, readyzTimeout)
	defer cancel()

	transport, err := directTransport(ctx, management, cluster)
	if err != nil {
		return false, err.Error()
	}

	return readyz(ctx, transport, "https://"+hostPort)
}

func readyz(ctx context.Context, transport http.RoundTripper, server string) (responded bool, problem string) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, server+"/readyz", nil)
	if err != nil {
		return false, err.Error()
	}

	hostPort := request.URL.Host

	response, err := transport.RoundTrip(request)

	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return false, hostPort + " refuses connections"
	case err != nil:
		return false, "no response from " + hostPort
	}

	_ = response.Body.Close()

	if response.StatusCode != http.StatusOK {
		return true, "/readyz returned " + response.Status
	}

	return true, ""
}

func directTransport(ctx context.Context, management client.Reader, cluster client.ObjectKey) (http.RoundTripper, error) {
	config, err := restConfig(ctx, management, cluster)
	if err != nil {
		return nil, err
	}

	config.ServerName = "kubernetes" // A node's address behind NAT is not in the certificate.

	tlsConfig, err := rest.TLSConfigFor(config)
	if err != nil {
		return nil, errors.New("the cluster's kubeconfig has invalid certificates")
	}

	return rest.HTTPWrappersForConfig(config, &http.Transport{TLSClientConfig: tlsConfig, DisableKeepAlives: true})
}
