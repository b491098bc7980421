// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"

	"k8s.io/client-go/rest"
	"k8s.io/utils/lru"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
)

const maxClients = 1024

// Limited applies bounded.Transport to the configs and uncached clients of Cluster API's cache, which has no option for that.
func Limited(unlimited clustercache.ClusterCache) clustercache.ClusterCache {
	return limitedCache{ClusterCache: unlimited, clients: lru.New(maxClients)}
}

type limitedCache struct {
	clustercache.ClusterCache

	clients *lru.Cache
}

// clientPair is valid for as long as the cache returns the same unlimited client.
type clientPair struct{ unlimited, limited client.Client }

func (c limitedCache) GetRESTConfig(ctx context.Context, cluster client.ObjectKey) (*rest.Config, error) {
	config, err := c.ClusterCache.GetRESTConfig(ctx, cluster)
	if err != nil {
		return nil, err
	}

	config = rest.CopyConfig(config)
	config.Wrap(bounded.Transport)

	return config, nil
}

func (c limitedCache) GetUncachedClient(ctx context.Context, cluster client.ObjectKey) (client.Client, error) {
	unlimited, err := c.ClusterCache.GetUncachedClient(ctx, cluster)
	if err != nil {
		return nil, err
	}

	cached, _ := c.clients.Get(cluster)
	if pair, _ := cached.(clientPair); pair.unlimited == unlimited {
		return pair.limited, nil
	}

	config, err := c.GetRESTConfig(ctx, cluster)
	if err != nil {
		return nil, err
	}

	limited, err := client.New(config, client.Options{Scheme: unlimited.Scheme(), Mapper: unlimited.RESTMapper()})
	if err == nil {
		c.clients.Add(cluster, clientPair{unlimited, limited})
	}

	return limited, err
}
