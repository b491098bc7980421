// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"net"
	"net/http"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/workload/restconfig"
)

// Connect returns an uncached client for a workload cluster. If clients has no connection, it uses the kubeconfig
// Secret: the ClusterCache excludes other providers' control planes, and waits 30 seconds to reconnect.
func Connect(ctx context.Context, management client.Reader, clients Clients, cluster client.ObjectKey) (client.Client, error) {
	if c, err := clients.GetUncachedClient(ctx, cluster); err == nil {
		return c, nil
	}

	return ConnectDirectly(ctx, management, cluster)
}

// ConnectDirectly returns an uncached client with the current content of the kubeconfig Secret.
func ConnectDirectly(ctx context.Context, management client.Reader, cluster client.ObjectKey) (client.Client, error) {
	config, err := restConfig(ctx, management, cluster)
	if err != nil {
		return nil, err
	}

	return clientFor(config, cluster)
}

// ConnectToNode returns an uncached client for the API server at a node's own address.
func ConnectToNode(ctx context.Context, management client.Reader, cluster client.ObjectKey, hostPort string) (client.Client, error) {
	config, err := restConfig(ctx, management, cluster)
	if err != nil {
		return nil, err
	}

	config.Host = "https://" + hostPort
	config.ServerName = apiServerName
	config.Proxy = http.ProxyURL(nil)

	return clientFor(config, cluster)
}

func clientFor(config *rest.Config, cluster client.ObjectKey) (client.Client, error) {
	config.QPS = -1 // Requests are sequential, and the default limit would slow down paged lists.

	c, err := client.New(config, client.Options{})
	if err != nil {
		return nil, fmt.Errorf("kubeconfig of cluster %s: it cannot be used", cluster.Name) // The error may quote it.
	}

	return c, nil
}

func restConfig(ctx context.Context, reader client.Reader, cluster client.ObjectKey) (*rest.Config, error) {
	config, err := restconfig.Read(ctx, reader, cluster)
	if err != nil {
		return nil, err
	}

	config.Timeout = timeout
	config.Dial, _ = ctx.Value(dialerKey{}).(Dialer)

	return config, nil
}

// Dialer opens a network connection, like net.Dialer.DialContext.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

type dialerKey struct{}

// WithDialer returns a context in which the clients that this package builds from a cluster's kubeconfig connect through dial.
func WithDialer(ctx context.Context, dial Dialer) context.Context {
	return context.WithValue(ctx, dialerKey{}, dial)
}
