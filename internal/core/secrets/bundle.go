// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"errors"
	"fmt"

	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// Bundle is a cluster's secrets in machinery's form.
type Bundle = machinerysecrets.Bundle

// Clock provides the issue time of certificates.
type Clock = machinerysecrets.Clock

// Option configures bundle generation.
type Option = machinerysecrets.Option

// WithECDSAServiceAccountKey generates the service account key in a millisecond, instead of a second for RSA. It is for
// short-lived clusters: Talos and Kubernetes accept it, but some systems, such as AWS IAM roles, require RSA.
func WithECDSAServiceAccountKey() Option {
	return machinerysecrets.WithECDSAServiceAccountKey()
}

// New generates a secrets bundle for the given config contract.
func New(clock Clock, contract version.Contract, options ...Option) (*Bundle, error) {
	if contract.IsZero() {
		return nil, errors.New("secrets bundle: the config contract must be known")
	}

	bundle, err := machinerysecrets.NewBundle(clock, contract.Machinery(), options...)
	if err != nil {
		return nil, fmt.Errorf("secrets bundle: %w", err)
	}

	return bundle, nil
}

// Empty returns a bundle without secrets, for validating user-supplied Secrets with Adopt.
func Empty(clock Clock) *Bundle {
	return &Bundle{Clock: clock, Certs: &machinerysecrets.Certs{}}
}

// Encode returns the bundle as YAML, in the form of `talosctl gen secrets` and of the existing providers.
func Encode(bundle *Bundle) ([]byte, error) {
	data, err := yaml.Marshal(bundle)
	if err != nil {
		// The cause may quote what it could not encode.
		return nil, errors.New("secrets bundle: cannot be encoded")
	}

	return data, nil
}
