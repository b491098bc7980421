// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"testing"

	. "github.com/onsi/gomega"
	sigsyaml "sigs.k8s.io/yaml"
)

// MarshalReadable writes YAML for people to edit. Keys that identify a map, such as apiVersion, kind and name, come
// first. Metadata and references take one line, and a multiline string stays a block, even with a trailing space.
func TestMarshalReadableStartsWithWhatIdentifiesAMap(t *testing.T) {
	g := NewWithT(t)

	var object any

	g.Expect(sigsyaml.Unmarshal([]byte(`{kind: A, data: {text: "a \nb\n"}, metadata: {annotations: {a: "on"}, name: b}, apiVersion: v1,
  spec: {documents: [{config: {auto: "off", name: c}, kind: B}], selector: {configRef: {apiGroup: d, kind: C}}, version: e}}`), &object)).To(Succeed())

	g.Expect(MarshalReadable(object)).To(BeEquivalentTo(`apiVersion: v1
kind: A
metadata: {name: b, annotations: {a: "on"}}
data:
  text: |
    a` + " " + `
    b
spec:
  version: e
  selector:
    configRef: {kind: C, apiGroup: d}
  documents:
  - kind: B
    config:
      name: c
      auto: "off"
`))
}

// Whitespace is easily lost in YAML block and flow styles. Every string of up to four characters from a set of such
// characters must be read back unchanged, in both data and labels.
func TestMarshalReadablePreservesEveryShortText(t *testing.T) {
	g := NewWithT(t)
	texts := []string{""}

	for i := 0; len([]rune(texts[i])) < 4; i++ {
		for _, next := range []string{"a", " ", "\n", "\t", "\r", ",", hiddenSpace} {
			texts = append(texts, texts[i]+next)
		}
	}

	for _, text := range texts {
		written := map[string]map[string]string{"data": {"a": text}, "labels": {"a": text}}
		read := map[string]map[string]string{}

		encoded, err := MarshalReadable(written)
		g.Expect(err).NotTo(HaveOccurred(), "%q", text)
		g.Expect(sigsyaml.Unmarshal(encoded, &read)).To(Succeed(), "%q", text)
		g.Expect(read).To(Equal(written))
	}
}
