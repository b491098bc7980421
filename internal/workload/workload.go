// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/nodeops/health"
	"github.com/maesh-dev/ichor/internal/rollout"
	"github.com/maesh-dev/ichor/internal/workload/restconfig"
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

	list := &corev1.NodeList{}

	c, err := clients.GetUncachedClient(ctx, cluster)
	if err == nil {
		err = c.List(ctx, list)
	}

	if err != nil {
		return nil, fmt.Errorf("nodes of cluster %s: %w", cluster.Name, err)
	}

	out := make([]rollout.Node, len(list.Items))
	for i := range list.Items {
		out[i] = rollout.Node{Name: list.Items[i].Name, Addresses: addresses(&list.Items[i]), Ready: health.NodeReady(&list.Items[i])}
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

// Connect returns an uncached client for a workload cluster. If clients has no connection, it builds one from the kubeconfig Secret:
// the ClusterCache excludes other providers' control planes, and waits 30 seconds between attempts to reconnect.
func Connect(ctx context.Context, management client.Reader, clients Clients, cluster client.ObjectKey) (client.Client, error) {
	if c, err := clients.GetUncachedClient(ctx, cluster); err == nil {
		return c, nil
	}

	return connectDirectly(ctx, management, cluster)
}

func connectDirectly(ctx context.Context, management client.Reader, cluster client.ObjectKey) (client.Client, error) {
	config, err := restConfig(ctx, management, cluster)
	if err != nil {
		return nil, err
	}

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

	return config, nil
}
