// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
)

// Storage reads the storage of one workload cluster. Its cached reads need Clients to be a Clusters, and are live otherwise.
type Storage struct {
	Management client.Reader
	Clients    Clients
	Cluster    client.ObjectKey
}

// Cached returns Longhorn's state from the cache, which suits waiting and reporting. namespace is where to look first.
func (s Storage) Cached(ctx context.Context, namespace string) *longhorn.State {
	clusters, hasCache := s.Clients.(Clusters)
	if !hasCache {
		return s.Fresh(ctx, namespace)
	}

	return clusters.Longhorn.State(ctx, s.Cluster, namespace, func() (longhornapi.Source, error) { return s.source(ctx) })
}

// Fresh returns a state that is at least as recent as the call. Only such a state may permit a disruption.
func (s Storage) Fresh(ctx context.Context, namespace string) *longhorn.State {
	source, err := s.source(ctx)
	if err != nil {
		return longhorn.Unreachable(err)
	}

	if clusters, hasCache := s.Clients.(Clusters); hasCache {
		return clusters.Longhorn.Fresh(ctx, s.Cluster, namespace, source)
	}

	return source.Read(ctx, namespace)
}

// Source returns live access for the other storage systems.
func (s Storage) Source(ctx context.Context) storage.Source {
	return NewStorageSource(ctx, func() (longhornapi.Source, error) { return s.source(ctx) })
}

// ReadStorage reads the storage of a workload cluster once, for a command.
func ReadStorage(ctx context.Context, management client.Reader, cluster client.ObjectKey) *longhorn.State {
	source, err := StorageSource(ctx, management, cluster)
	if err != nil {
		return longhorn.Unreachable(err)
	}

	return source.Read(ctx, storage.LonghornDefaultNamespace)
}

// ConnectStorage is Storage.Source for a caller without a ClusterCache.
func ConnectStorage(ctx context.Context, management client.Reader, cluster client.ObjectKey) storage.Source {
	return NewStorageSource(ctx, func() (longhornapi.Source, error) { return StorageSource(ctx, management, cluster) })
}

// StorageSource connects to a workload cluster with its kubeconfig Secret, for a command.
func StorageSource(ctx context.Context, management client.Reader, cluster client.ObjectKey) (longhornapi.Source, error) {
	reader, readerErr := ConnectDirectly(ctx, management, cluster)
	config, configErr := restConfig(ctx, management, cluster)

	return longhornapi.Source{Reader: reader, Config: config}, cmp.Or(readerErr, configErr)
}

// Nodes returns the cluster's Nodes, from the ClusterCache if that is connected. They must not be modified.
func (s Storage) Nodes(ctx context.Context) ([]corev1.Node, error) {
	list := &corev1.NodeList{}

	if clusters, hasCache := s.Clients.(Clusters); hasCache {
		if cached, err := clusters.GetReader(ctx, s.Cluster); err == nil {
			err = cached.List(ctx, list, client.UnsafeDisableDeepCopy)

			return list.Items, err
		}
	}

	live, err := Connect(ctx, s.Management, s.Clients, s.Cluster)
	if err == nil {
		list, err = bounded.List(ctx, bounded.From(live, list, ""), metav1.ListOptions{})
	}

	return list.Items, err
}

// source returns a connection for reading Longhorn, from the ClusterCache if possible and else from the kubeconfig.
func (s Storage) source(ctx context.Context) (source longhornapi.Source, err error) {
	if source.Reader, err = Connect(ctx, s.Management, s.Clients, s.Cluster); err != nil {
		return source, err
	}

	if clusters, ok := s.Clients.(clustercache.ClusterCache); ok {
		if source.Config, err = clusters.GetRESTConfig(ctx, s.Cluster); err == nil {
			return source, nil
		}
	}

	source.Config, err = restConfig(ctx, s.Management, s.Cluster)

	return source, err
}
