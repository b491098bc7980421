// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"reflect"

	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"go.yaml.in/yaml/v4"
)

// EscapePointer escapes a key as a JSON Pointer reference token (RFC 6901).
func EscapePointer(key string) string { return escapeToken(key) }

// ReachedPointers returns the JSON Pointers of the leaves that EncodeReached writes, or nil if the document does not exist.
// A list-valued component argument, normally one leaf, is expanded into its items ("/extraArgs/v/0"). An empty list also
// yields item 0, because Talos versions that only support string arguments cannot read it either.
func (c *Config) ReachedPointers(id ID) []string {
	d := c.find(id)
	if d == nil {
		return nil
	}

	root := reflect.ValueOf(d.reachedPart()).Elem()

	p, err := planFor(root.Type())
	if err != nil {
		return nil
	}

	f := flattener{id: id, items: true, leaves: make([]Leaf, 0, 16)}
	f.value(root, p, nil)

	pointers := make([]string, len(f.leaves))
	for i, leaf := range f.leaves {
		pointers[i] = leaf.Pointer
	}

	return pointers
}

// Value returns the value of one leaf, and false if the leaf is missing or null.
func (c *Config) Value(id ID, pointer string) (Value, bool) {
	d := c.find(id)
	if d == nil {
		return Value{}, false
	}

	for _, leaf := range d.flat() {
		if leaf.Pointer == pointer {
			return leaf.Value, leaf.Value.text != "null"
		}
	}

	return Value{}, false
}

// argumentItems returns the length of a list-valued argument, and false for any other value.
func argumentItems(v reflect.Value) (int, bool) {
	argument, ok := reflect.TypeAssert[meta.ArgValue](v)
	if !ok {
		return 0, false
	}

	written, err := argument.MarshalYAML()
	if err != nil {
		return 0, false
	}

	node, ok := written.(*yaml.Node)
	if !ok || node.Kind != yaml.SequenceNode {
		return 0, false
	}

	return len(node.Content), true
}
