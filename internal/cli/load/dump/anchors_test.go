// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/yaml"
)

const sharedAnchors = `apiVersion: v1
metadata: &list {}
items:
- apiVersion: &version v1
  kind: Node
  metadata:
    name: a
    annotations: *list
    labels: &id001
      zone: "a & *b"
      size: 9007199254740993
  spec: &id002
    taints: &id003
    - key: |
        two
        lines
    labels: *id001
- &whole
  apiVersion: *version
  kind: Node
  metadata: {name: b, labels: *id001}
  spec:
    <<: *id002
    labels: &id001 {zone: redefined}
- apiVersion: v1
  kind: Node
  metadata: {name: c, labels: *id001}
  spec: {taints: *id003}
- *whole
kind: List
extra: *id003
`

func TestYAMLAnchorsResolveAcrossListItems(t *testing.T) {
	g := NewWithT(t)

	var whole struct{ Items json.RawMessage }

	data, err := yaml.YAMLToJSON([]byte(sharedAnchors))
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(json.Unmarshal(data, &whole)).To(Succeed())

	objects, err := decodeAll(sharedAnchors)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(objects).To(HaveLen(4))
	g.Expect(json.Marshal(objects)).To(BeEquivalentTo(whole.Items))
}

func TestInvalidAliasesAreErrors(t *testing.T) {
	const item = "- {apiVersion: v1, kind: Node, metadata: {name: a}, spec: %s}\n"

	doubling := "items:\n" + fmt.Sprintf(item, "&a0 "+strings.Repeat("x", 1<<10))
	for i := range 40 {
		doubling += fmt.Sprintf(item, fmt.Sprintf("&a%d [%s]", i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 200)))
	}

	for name, test := range map[string]struct{ input, want string }{
		"exponential":      {doubling, "line 4: YAML aliases expand"},
		"own parent":       {"items:\n" + fmt.Sprintf(item, "&a [*a]"), "YAML aliases expand"},
		"another document": {"items:\n" + fmt.Sprintf(item, "&a 1") + "kind: List\n---\nitems:\n" + fmt.Sprintf(item, "*a"), "document 2: line 6: not valid YAML"},
		"repeated key":     {"items:\n" + fmt.Sprintf(item, "&a {b: 1, b: 2}"), "a key is repeated"},
		"syntax":           {"items:\n" + fmt.Sprintf(item, "&a 1") + "- a: *a\n  b: c: d\n", "line 4: not valid YAML"},
	} {
		_, err := decodeAll(test.input)
		NewWithT(t).Expect(err).To(MatchError(ContainSubstring(test.want)), name)
	}
}

func TestYAMLAliasExpansionLimitIsSharedByAllItemsOfAFile(t *testing.T) {
	expanded := maxAliasSize - 1000
	known := &anchors{values: map[string][]byte{"a": fmt.Appendf(nil, "%q", strings.Repeat("x", 300))}, expanded: &expanded}
	item := &fragment{text: []byte("- *a\n"), lines: []int{1}}

	g := NewWithT(t)
	g.Expect(item.parse(known)).To(HaveLen(1))
	g.Expect(item.parse(known)).Error().To(MatchError(errAliasesTooLarge))
}
