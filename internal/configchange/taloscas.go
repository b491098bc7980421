// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"reflect"
	"slices"
)

// The fields that a rotation of the Talos CA changes.
var (
	issuingTalosCA   = Change{Kind: legacyKind, Path: []string{"machine", "ca"}}
	acceptedTalosCAs = Change{Kind: legacyKind, Path: []string{"machine", "acceptedCAs"}}
)

// WithTalosCAsOf returns the config with the issuing and the accepted Talos CAs of another one.
func (c Config) WithTalosCAsOf(other Config) Config {
	for _, field := range []Change{issuingTalosCA, acceptedTalosCAs} {
		if !reflect.DeepEqual(c.Value(field), other.Value(field)) {
			c = c.with(field, other)
		}
	}

	return c
}

// WithoutTalosCAs returns the changes that concern neither the issuing nor the accepted Talos CAs.
func (c Changes) WithoutTalosCAs() Changes {
	return slices.DeleteFunc(slices.Clone(c), func(change Change) bool {
		return change.under(issuingTalosCA.pointer(), acceptedTalosCAs.pointer())
	})
}

// swapsTalosCAs holds if each config accepts the CA that the other issues from, so that no client or node loses access.
func (c *comparison) swapsTalosCAs(Change) bool {
	return c.running.acceptsIssuerOf(c.desired) && c.desired.acceptsIssuerOf(c.running)
}

func (c Config) acceptsIssuerOf(other Config) bool {
	accepted, _ := c.Value(acceptedTalosCAs).([]any)

	return containsValue(accepted, map[string]any{"crt": other.text(legacyKind, "machine", "ca", "crt")})
}
