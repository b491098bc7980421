// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/lru"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/version"
)

// maxStates limits the number of clusters in stateCache.
const maxStates = 4096

// State describes a cluster's secrets.
type State struct {
	// Bundle is the Secret with the bundle, nil when the cluster has none.
	Bundle *corev1.Secret

	// Fault is the current problem, if any.
	Fault *FaultError
}

// stateCache caches each cluster's result by Secret versions. Decoding hundreds of bundles a minute would be wasteful and
// evict the bundles used for rendering.
type stateCache struct{ known *lru.Cache }

func newStateCache() *stateCache { return &stateCache{lru.New(maxStates)} }

type knownState struct {
	versions []inputs.Version
	err      error
}

func (c *stateCache) once(cluster types.UID, versions []inputs.Version, look func() error) error {
	cached, _ := c.known.Get(cluster)
	if last, ok := cached.(knownState); ok && slices.Equal(last.versions, versions) {
		return last.err
	}

	err := look()
	c.known.Add(cluster, knownState{versions, err})

	return err
}

// State applies the checks of Look and RefuseLost to the cached Secrets. It does no live reads and no writes.
func (k *Keeper) State(ctx context.Context, cluster *clusterv1.Cluster) (State, error) {
	var (
		state    State
		found    []*corev1.Secret
		versions []inputs.Version
	)

	for _, name := range append([]string{secrets.BundleName(cluster.Name)}, derivedNames(cluster)...) {
		secret, err := k.cached(ctx, keyOf(cluster, name))
		if err != nil {
			return state, err
		}

		if secret == nil {
			versions = append(versions, inputs.Version{})

			continue
		}

		found, versions = append(found, secret), append(versions, inputs.ContentVersion(secret))
	}

	if versions[0] == (inputs.Version{}) {
		// The next Cluster reconcile labels an unlabeled bundle.
		unlabelled, err := k.version(ctx, keyOf(cluster, secrets.BundleName(cluster.Name)))
		if unlabelled != (inputs.Version{}) || err != nil {
			return state, err
		}

		return state.with(k.refuseLost(ctx, cluster))
	}

	state.Bundle = found[0]

	err := k.states.once(cluster.UID, versions, func() error {
		bundle, err := k.decode(state.Bundle, version.Newest())
		if err != nil {
			return err
		}

		for _, secret := range found[1:] {
			if err := k.agrees(cluster, bundle, versions[0], secret); err != nil {
				return err
			}
		}

		return nil
	})
	if err == nil {
		err = k.refuseLeftovers(ctx, cluster, found)
	}

	return state.with(err)
}

// with stores a *FaultError in the state and returns any other error.
func (s State) with(err error) (State, error) {
	if fault, ok := errors.AsType[*FaultError](err); ok {
		s.Fault = fault

		return s, nil
	}

	return s, err
}
