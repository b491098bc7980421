// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"context"
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

const maxStates = 4096

// State describes a cluster's secrets.
type State struct {
	// Bundle is the Secret with the bundle, nil when the cluster has none.
	Bundle *corev1.Secret

	// Fault is the current problem, if any.
	Fault *FaultError
}

// knownState is a cluster's result for some versions of its Secrets. Decoding hundreds of bundles a minute would be
// wasteful and evict the bundles used for rendering.
type knownState struct {
	versions []inputs.Version
	err      error
}

// State applies the checks of CheckCached and RejectLost to the cached Secrets. It does no live reads and no writes.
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

		if secret != nil {
			found = append(found, secret)
		}

		versions = append(versions, inputs.ContentVersion(secret))
	}

	if versions[0] == (inputs.Version{}) { // The bundle is not in the cache.
		// The next Cluster reconcile labels an unlabeled bundle.
		unlabelled, err := k.version(ctx, keyOf(cluster, secrets.BundleName(cluster.Name)))
		if unlabelled != (inputs.Version{}) || err != nil {
			return state, err
		}

		return state.with(k.checkNotLost(ctx, cluster))
	}

	state.Bundle = found[0]

	cached, _ := k.states.Get(cluster.UID)
	if !slices.Equal(cached.versions, versions) {
		cached = knownState{versions, k.verifyAll(cluster, found[0], found[1:])}
		k.states.Add(cluster.UID, cached)
	}

	if cached.err != nil {
		return state.with(cached.err)
	}

	return state.with(k.rejectLeftovers(ctx, cluster, found))
}

// verifyAll checks a bundle Secret and the Secrets derived from it.
func (k *Keeper) verifyAll(cluster *clusterv1.Cluster, bundleSecret *corev1.Secret, derived []*corev1.Secret) error {
	bundle, err := k.Read(bundleSecret)
	if err != nil {
		return err
	}

	for _, secret := range derived {
		if err := k.checkMatchesBundle(cluster, bundle, bundleSecret, secret); err != nil {
			return err
		}
	}

	return nil
}

// with stores a *FaultError in the state and returns any other error.
func (s State) with(err error) (State, error) {
	if fault, ok := errors.AsType[*FaultError](err); ok {
		s.Fault = fault

		return s, nil
	}

	return s, err
}
