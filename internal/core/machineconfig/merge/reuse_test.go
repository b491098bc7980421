// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"fmt"
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// Talos decodes this rule only if it has a protocol.
const (
	ruleWithoutProtocol = "{apiVersion: v1alpha1, kind: NetworkRuleConfig, name: web, portSelector: {ports: [80]}}"
	ruleWithProtocol    = "{apiVersion: v1alpha1, kind: NetworkRuleConfig, name: web, portSelector: {ports: [80], protocol: tcp}}"
)

// Reuse takes cached encoding and decoding results from an earlier config. For every pair of configs, the later one
// must give the same bytes and decoding error with that cache as without it.
func TestReuseNeverChangesTheResult(t *testing.T) {
	var variants []func() *Config

	for _, machineType := range []machine.Type{machine.TypeWorker, machine.TypeControlPlane} {
		base := generated(t, machineType)

		for _, text := range []string{ruleWithProtocol, ruleWithoutProtocol, "machine: {sysctls: {a: b}}", "machine: {sysctls: {a: c}}"} {
			variants = append(variants, func() *Config {
				c := New(base)
				mustApply(t, c, mustLoad(t, text), nil)

				return c
			})
		}
	}

	result := func(c *Config) string { return fmt.Sprintln(encodeAll(t, c), c.DecodeReached(c.Reached()[0])) }

	for _, earlier := range variants {
		previous := earlier()
		result(previous)

		for _, later := range variants {
			c := later()
			c.Reuse(previous)
			check.Equal(t, result(later()), result(c))
		}
	}
}

// A document that equals the one in the earlier config inherits its cached decoding result. Deleting a required field
// must clear that result, so that the next decode reports the error.
func TestReusedDocumentIsDecodedAgainOnlyAfterAChange(t *testing.T) {
	base := generated(t, machine.TypeWorker)
	id := ID{Kind: "NetworkRuleConfig", Name: "web"}

	previous, c := New(base), New(base)
	mustApply(t, previous, mustLoad(t, ruleWithProtocol), nil)
	mustApply(t, c, mustLoad(t, ruleWithProtocol), nil)
	check.NoError(t, previous.DecodeReached(id))

	c.Reuse(previous)
	check.Equal(t, true, c.find(id).decodes && c.find(id).encoded != nil)

	_, err := c.Delete(id, "/portSelector/protocol", nil)
	check.NoError(t, err)
	check.ErrorContains(t, c.DecodeReached(id), "Protocol")
}

// Two machines can have the same value, of which only one takes it from a Secret.
func TestReuseMasksOnlyTheConfigsOwnSecrets(t *testing.T) {
	base := generated(t, machine.TypeWorker)

	merged := func(secrets []string) *Config {
		patch, err := LoadSecret([]byte("machine: {sysctls: {a: hidden}}"), secrets)
		check.NoError(t, err)

		c := New(base)
		mustApply(t, c, patch, nil)

		return c
	}

	variants := [][]string{nil, {"/machine/sysctls/a"}}

	for _, earlier := range variants {
		previous := merged(earlier)
		encodeMasked(t, previous)

		for _, later := range variants {
			c := merged(later)
			c.Reuse(previous)
			check.Equal(t, encodeMasked(t, merged(later)), encodeMasked(t, c))
			check.Equal(t, later == nil, strings.Contains(encodeMasked(t, c), "hidden"))
		}
	}
}
