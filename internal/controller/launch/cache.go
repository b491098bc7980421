// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"fmt"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"

	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Secrets returns cache options that select Secrets with the cluster-name label, which belong to Ichor and Cluster API.
// Values are cached only if keep accepts the name: machine configs are never read back, and ten thousand would exhaust
// memory. The values of the common annotations are interned.
func Secrets(keep func(name string) bool, common ...string) cache.ByObject {
	labelled, err := labels.NewRequirement(clusterv1.ClusterNameLabel, selection.Exists, nil)
	utilruntime.Must(err) // the label is a constant

	return cache.ByObject{Label: labels.NewSelector().Add(*labelled), Transform: NewSlimmer().secret(keep, common)}
}

// NewMetadata returns a metadata-only cache of all Secrets and ConfigMaps. It is separate from the manager's cache,
// which selects by a label that user Secrets lack.
func NewMetadata(mgr ctrl.Manager, namespace string) (cache.Cache, error) {
	metadata, err := cache.New(mgr.GetConfig(), cache.Options{
		HTTPClient:        mgr.GetHTTPClient(),
		Scheme:            mgr.GetScheme(),
		Mapper:            mgr.GetRESTMapper(),
		DefaultNamespaces: namespaces(namespace),
		DefaultTransform:  NewSlimmer().Metadata(),
	})
	if err == nil {
		err = mgr.Add(standbyCache{metadata})
	}

	if err != nil {
		return nil, fmt.Errorf("cache of the metadata of Secrets and ConfigMaps: %w", err)
	}

	return metadata, nil
}

// standbyCache runs without leader election, like the manager's cache, so that a new leader starts with a warm cache.
type standbyCache struct{ cache.Cache }

func (standbyCache) NeedLeaderElection() bool { return false }

// within returns a selector that restricts a cache to namespace, or nil if that is empty. The cache then makes
// namespaced requests, so namespaced RBAC permissions suffice. With DefaultNamespaces instead, Cluster API's controller
// could not read the informers' resource versions, and every reconcile after a write would fail.
func within(namespace string) fields.Selector {
	if namespace == "" {
		return nil
	}

	return fields.OneTermEqualSelector("metadata.namespace", namespace)
}

func namespaces(namespace string) map[string]cache.Config {
	if namespace == "" {
		return nil
	}

	return map[string]cache.Config{namespace: {}}
}

// IsClusterSecret reports whether name is that of a cluster's secrets bundle or of a Secret derived from it.
func IsClusterSecret(name string) bool {
	_, ok := secrets.ClusterOf(name)

	return ok
}
