// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/lru"

	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/version"
)

const (
	// maxOpenBundles limits the decoded bundles in memory. Each cluster that is creating machines needs one.
	maxOpenBundles = 256

	// maxProofs limits the cached verification results, a few per bundle.
	maxProofs = 8 * maxOpenBundles
)

// bundleCache keeps bundles decoded, by version of their Secret.
type bundleCache struct{ open *lru.Cache }

// opened is a decoded bundle and the time from which all its CAs are valid.
type opened struct {
	bundle *secrets.Bundle
	valid  time.Time
}

func newBundleCache() *bundleCache { return &bundleCache{lru.New(maxOpenBundles)} }

func (c *bundleCache) get(secret *corev1.Secret, clock secrets.Clock) (*secrets.Bundle, error) {
	found, err := c.look(secret, clock)

	return found.bundle, err
}

func (c *bundleCache) look(secret *corev1.Secret, clock secrets.Clock) (opened, error) {
	if cached, ok := c.open.Get(inputs.ContentVersion(secret)); ok {
		if found, ok := cached.(opened); ok {
			return found, nil
		}
	}

	data, ok := secret.Data[secrets.BundleKey]
	if !ok {
		return opened{}, fmt.Errorf("key %q is missing", secrets.BundleKey)
	}

	bundle, err := secrets.Decode(data, clock)
	if err != nil {
		return opened{}, fmt.Errorf("key %q: %w", secrets.BundleKey, err)
	}

	_, valid := secrets.Pending(bundle, time.Time{})
	found := opened{bundle, valid}
	c.open.Add(inputs.ContentVersion(secret), found)

	return found, nil
}

// proof identifies a check of a bundle version: completeness for a contract, or consistency with a version of another
// Secret.
type proof struct {
	bundle   inputs.Version
	contract version.Contract
	object   inputs.Version
}

// proofCache caches passed checks, so that certificates and keys are not parsed for every machine.
type proofCache struct{ proved *lru.Cache }

func newProofCache() *proofCache { return &proofCache{lru.New(maxProofs)} }

// once calls prove unless the check has already passed.
func (c *proofCache) once(p proof, prove func() error) error {
	if _, ok := c.proved.Get(p); ok {
		return nil
	}

	if err := prove(); err != nil {
		return err
	}

	c.add(p)

	return nil
}

// add records a check as passed.
func (c *proofCache) add(p proof) { c.proved.Add(p, nil) }
