// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
)

// timeout limits one request.
const timeout = 5 * time.Second

// Clients has a client for each workload cluster. Cluster API's ClusterCache is one.
type Clients interface {
	GetUncachedClient(ctx context.Context, cluster client.ObjectKey) (client.Client, error)
}

// Nodes lists a cluster's Nodes, bypassing the cache.
func Nodes(ctx context.Context, clients Clients, cluster client.ObjectKey) ([]controlplane.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	list := &corev1.NodeList{}

	c, err := clients.GetUncachedClient(ctx, cluster)
	if err == nil {
		list, err = bounded.List(ctx, bounded.From(c, list, ""), metav1.ListOptions{})
	}

	if err != nil {
		return nil, fmt.Errorf("nodes of cluster %s: %w", cluster.Name, err)
	}

	out := xslices.Map(list.Items, func(node corev1.Node) controlplane.Node {
		addresses := xslices.Map(node.Status.Addresses, func(a corev1.NodeAddress) string { return a.Address })

		return controlplane.Node{Name: node.Name, Addresses: controlplane.CanonicalIPs(addresses), Ready: health.NodeReady(&node)}
	})
	slices.SortFunc(out, func(a, b controlplane.Node) int { return strings.Compare(a.Name, b.Name) })

	return out, nil
}
