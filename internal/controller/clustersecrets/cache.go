// SPDX-License-Identifier: Apache-2.0

package clustersecrets

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/controller/inputs"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const (
	// maxOpenBundles limits the decoded bundles in memory. Each cluster that is creating machines needs one.
	maxOpenBundles = 256

	// maxProofs limits the cached verification results, a few per bundle.
	maxProofs = 8 * maxOpenBundles
)

// opened is a decoded bundle and the time from which all its CAs are valid.
type opened struct {
	bundle *secrets.Bundle
	valid  time.Time
}

// decodeCached decodes a bundle once for each version of its Secret.
func (k *Keeper) decodeCached(secret *corev1.Secret) (opened, error) {
	return k.bundles.GetOrCompute(inputs.ContentVersion(secret), func() (opened, error) {
		data, ok := secret.Data[secrets.BundleKey]
		if !ok {
			return opened{}, fmt.Errorf("key %q is missing", secrets.BundleKey)
		}

		bundle, err := secrets.Decode(data, k.clock)
		if err != nil {
			return opened{}, fmt.Errorf("key %q: %w", secrets.BundleKey, err)
		}

		if bundle, err = secrets.WithStoredEtcdCA(bundle, secret); err != nil {
			return opened{}, err
		}

		_, valid := secrets.Pending(bundle, time.Time{})

		return opened{bundle, valid}, nil
	})
}

// proof identifies a check of a bundle version: that it is complete for a contract, or matches a Secret version.
type proof struct {
	bundle   inputs.Version
	contract version.Contract
	object   inputs.Version
}

// verifyOnce runs a check unless it has already passed, so that certificates and keys are not parsed for every machine.
func (k *Keeper) verifyOnce(p proof, check func() error) error {
	_, err := k.proofs.GetOrCompute(p, func() (bool, error) { return true, check() })

	return err
}
