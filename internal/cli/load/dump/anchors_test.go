// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

const itemWithSpec = "- {apiVersion: v1, kind: Node, metadata: {name: a}, spec: %s}\n"

// A dump is decoded one list item at a time, and YAML aliases could expand without bound, so anchors are rejected with
// a remedy. An alias to an anchor outside its item, or a syntax error, is reported as invalid YAML. item returns a list
// item with the given spec.
func TestAnchorsAreRejected(t *testing.T) {
	const refusal = "YAML anchors (&name) and aliases (*name) are not supported; " + remedy

	item := func(spec string) string { return fmt.Sprintf(itemWithSpec, spec) }

	exponential := "a0: &a0 " + strings.Repeat("x", 1<<10) + "\n"
	for i := range 40 {
		exponential += fmt.Sprintf("a%d: &a%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 200))
	}

	for name, test := range map[string]struct{ input, want string }{
		"shared by items":  {"items:\n" + item("&id001 {}") + item("*id001"), "lines 2 to 2: " + refusal},
		"exponential":      {exponential, refusal},
		"own parent":       {"items:\n" + item("&a [*a]"), refusal},
		"before the items": {"metadata: &a {}\nitems:\n" + item("*a"), "line 3: not valid YAML or JSON: unknown anchor"},
		"syntax":           {"items:\n- a: &a 1\n  b: c: d\n", "line 3: not valid YAML"},
	} {
		t.Run(name, func(t *testing.T) {
			NewWithT(t).Expect(decodeAll(test.input)).Error().To(MatchError(ContainSubstring(test.want)))
		})
	}
}

func TestAmpersandInAStringIsNoAnchor(t *testing.T) {
	input := "kind: List\nitems:\n" + fmt.Sprintf(itemWithSpec, `{command: "a &b *b"}`)

	NewWithT(t).Expect(decodeAll(input)).To(HaveLen(1))
}
