// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"testing"

	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestFieldPathsAreSplitIntoTokens(t *testing.T) {
	t.Parallel()

	for in, want := range map[string][]string{
		"":                                      nil,
		"spec":                                  {"spec"},
		"spec.documents[0].kind":                {"spec", "documents", "0", "kind"},
		"spec.sysctls[net.core.somaxconn]":      {"spec", "sysctls", "net.core.somaxconn"},
		"spec.a[0][1]":                          {"spec", "a", "0", "1"},
		"metadata.labels[example.com/a].b":      {"metadata", "labels", "example.com/a", "b"},
		"spec.talos.pools[gpu].machineSelector": {"spec", "talos", "pools", "gpu", "machineSelector"},
	} {
		t.Run(in, func(t *testing.T) {
			check.EqualIn(t, in, want, PathTokens(in))
		})
	}
}
