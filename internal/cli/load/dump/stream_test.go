// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"

	. "github.com/onsi/gomega"
	"golang.org/x/text/encoding/unicode"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

const (
	seeds = 200

	nodeA = "{apiVersion: v1, kind: Node, metadata: {name: a}}"
	nodeB = `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "b"}}`
	listA = "apiVersion: v1\nitems:\n- " + nodeA + "\nkind: List\n"
)

func decodeAll(input string) (objects []any, err error) {
	err = decode(iotest.HalfReader(strings.NewReader(input)), func(object *unstructured.Unstructured) error {
		objects = append(objects, object.Object)

		return nil
	})

	return objects, err
}

// Every input holds the Nodes a and b, in a form that kubectl prints or that results from appending its outputs. nodeA
// and nodeB are single objects, and listA is a YAML List with Node a.
func TestEveryKubectlDumpFormatIsDecoded(t *testing.T) {
	for name, input := range map[string]string{
		"kind first":            "kind: List\napiVersion: v1\nitems:\n- " + nodeA + "\n- " + nodeB,
		"comments":              "%YAML 1.1\n--- # dump\nitems: # all\n\n# a\n  -\n# b\n    " + nodeA + "\n  - " + nodeB + "\nkind: List\n...\n",
		"flow items":            "kind: List\nitems:\n  [" + nodeA + ",\n  " + nodeB + "]\n",
		"KYAML":                 "---\n{\n  kind: \"List\",\n  items: [" + nodeA + ", " + nodeB + "],\n}\n",
		"empty lists":           "apiVersion: v1\nitems: []\nkind: List\n" + listA + `{"items": null, "kind": "List"}` + nodeB,
		"appended with a BOM":   "\ufeff" + listA + "\ufeff" + nodeB,
		"typed JSON list":       `{"kind": "NodeList", "apiVersion": "v1", "items": [{"metadata": {"name": "a"}}, {"metadata": {"name": "b"}}]}`,
		"typed YAML list":       "apiVersion: v1\nitems:\n- metadata: {name: a}\n- metadata: {name: b}\nkind: NodeList\n",
		"last page of a bundle": listA + "metadata: {continue: 'null'}\n" + nodeB,
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			objects, err := decodeAll(input)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(json.Marshal(objects)).To(MatchYAML("[" + nodeA + "," + nodeB + "]"))
		})
	}
}

// An incomplete dump could make a node look safe to remove, so a truncated, paged or malformed one must be an error.
// The error gives the position, but never quotes a value such as "hunter2". nodeA and nodeB are single Nodes, and listA
// is a YAML List with one.
func TestMalformedDumpIsReported(t *testing.T) {
	for name, test := range map[string]struct{ input, want string }{
		"only comments":        {"# dump\n---\n", "contains no objects"},
		"one page":             {listA + "metadata: {continue: abc}\n", "only one page"},
		"appended after a cut": {"apiVersion: v1\nitems:\n- " + nodeA + "\n" + listA, "document 1: not a Kubernetes object or list"},
		"repeated items":       {listA + "items:\n- " + nodeB, "a key is repeated"},
		"repeated field":       {"items:\n- spec: hunter2\n  spec: 2\n", "lines 2 to 3: a key is repeated"},
		"appended flow style":  {nodeA + "\n" + nodeA, "document 1: line"},
		"text after a value":   {"  apiVersion: v1\n  kind: List\n  items: []\nspec: {}\n", "document 1: line"},
		"YAML syntax":          {listA + "apiVersion: v1\nitems:\n- a: 1\n  b: c: d\n", "document 2: line 8: not valid YAML"},
		"unquoted password":    {"data:\n  password: *hunter2\n", "line 2"},
		"unnamed item":         {"items:\n- " + nodeA + "\n- data: hunter2\n", "items[1]: apiVersion, kind and metadata.name"},
		"JSON syntax":          {nodeB + "\n{\"items\":\n[hunter2]}", "document 2: not valid JSON at or after line 3"},
		"truncated JSON":       {`{"kind": "List", "items": [` + nodeB, "truncated"},
		"items in a map":       {`{"kind": "List", "items": {}}`, "not a Kubernetes object or list"},
		"large YAML object":    {"a: " + strings.Repeat("x", maxObjectSize), "limit of 16 MiB"},
		"large JSON object":    {`{"a": "` + strings.Repeat("x", 2*maxObjectSize), "limit of 16 MiB"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			_, err := decodeAll(test.input)
			g.Expect(err).To(MatchError(ContainSubstring(test.want)))
			g.Expect(err.Error()).NotTo(ContainSubstring("hunter2"))
		})
	}
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// randomValue generates a random value. It prefers strings that resemble the YAML structure at which the decoder splits
// its input.
func randomValue(r *rand.Rand, depth int) any {
	switch choice := r.IntN(depth + 1); {
	case choice == 0:
		return pick[any](r, nil, true, r.Int64(), "", "---", "- a", "items:", "# a", `}{"`, "é😀", "a\n\n", " a\n#b\n",
			listA+"---\n"+listA, strings.Repeat("long - text ", 50), strings.Repeat("x", lookahead-r.IntN(20)))
	case choice%2 == 0:
		return []any{randomValue(r, depth-1), randomValue(r, depth-1)}
	default:
		return map[string]any{pick(r, "items", "kind", "apiVersion"): randomValue(r, depth-1), "a": randomValue(r, depth-1)}
	}
}

func randomObjects(r *rand.Rand) []any {
	objects := make([]any, 1+r.IntN(3))
	for i := range objects {
		objects[i] = map[string]any{"apiVersion": "v1", "kind": "Node", "metadata": map[string]any{"name": fmt.Sprint(r.Int())}, "spec": randomValue(r, 4)}
	}

	return objects
}

func listOf(items []any) any {
	return map[string]any{"apiVersion": "v1", "kind": "List", "items": items}
}

func randomFormat(g Gomega, r *rand.Rand, value any) string {
	indented := func(value any) ([]byte, error) { return json.MarshalIndent(value, "", "    ") }
	data, err := pick(r, yaml.Marshal, yaml.Marshal, json.Marshal, indented)(value)
	g.Expect(err).NotTo(HaveOccurred())

	return string(data)
}

// Each seed appends up to four groups of random objects, as single objects or lists in random formats, with random line
// endings and text encoding. Decoding must return exactly those objects, in order.
func TestEveryObjectOfARandomDumpIsDecoded(t *testing.T) {
	g := NewWithT(t)

	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))

		var (
			want []any
			file strings.Builder
		)

		for range 1 + r.IntN(4) {
			objects := randomObjects(r)
			want = append(want, objects...)

			for _, document := range pick(r, objects, []any{listOf(objects)}) {
				file.WriteString(randomFormat(g, r, document) + pick(r, "", "", "---\n"))
			}
		}

		text := strings.ReplaceAll(file.String(), "\n", pick(r, "\n", "\r\n", "\r"))
		encoding := pick(r, unicode.UTF8, unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM))
		input, err := encoding.NewEncoder().String(text)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(decodeAll(input)).To(Equal(want), "seed %d", seed)
	}
}

func TestTruncatedListFailsToDecodeOrYieldsEveryObject(t *testing.T) {
	g := NewWithT(t)

	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		want := randomObjects(r)
		input := randomFormat(g, r, listOf(want))

		if got, err := decodeAll(input[:r.IntN(len(input))]); err == nil {
			g.Expect(got).To(Equal(want), "seed %d", seed)
		}
	}
}

// FuzzDecode checks that accepted input yields at least the items that a parser of whole documents finds.
func FuzzDecode(f *testing.F) {
	for _, seed := range []string{listA, listA + listA, "---\n" + nodeA, `{"items": [` + nodeB + `], "kind": "List"}` + nodeB} {
		f.Add([]byte(seed))
	}

	f.Fuzz(func(t *testing.T, input []byte) {
		objects, err := decodeAll(string(input))
		if err != nil {
			return
		}

		var whole map[string]any
		if yaml.UnmarshalStrict(input, &whole) != nil {
			return
		}

		if items, _ := whole[itemsKey].([]any); len(objects) < len(items) {
			t.Errorf("decoded %d of %d items", len(objects), len(items))
		}
	})
}
