// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"errors"
	"reflect"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"go.yaml.in/yaml/v4"
)

// Reached returns, in order, the documents that were added or had a field set, even to its existing value. All others
// are unchanged from the base.
func (c *Config) Reached() []ID {
	reached := xslices.Filter(c.docs, func(d *document) bool { return d.base == nil || d.reached })

	return xslices.Map(reached, func(d *document) ID { return d.id })
}

// EncodeReached encodes a document listed by Reached, for validation. For the large legacy document, it omits the
// machine and cluster fields that are unchanged from the base.
func (c *Config) EncodeReached(id ID) ([]byte, error) {
	d := c.find(id)
	if d == nil {
		return nil, &Error{Index: -1, ID: id, Err: errors.New("the config has no such document")}
	}

	part := d.reachedPart()
	if part == d.doc {
		return d.encode()
	}

	partial := document{id: id, doc: part}

	return partial.encode()
}

// DecodeReached returns the error with which Talos' strict decoding rejects the result of EncodeReached.
func (c *Config) DecodeReached(id ID) error {
	d := c.find(id)
	if d != nil && d.decodes {
		return nil
	}

	data, err := c.EncodeReached(id)
	if err != nil {
		return err
	}

	_, err = configloader.NewFromBytes(data)
	d.decodes = err == nil

	return err
}

// reachedPart returns the document or, for the legacy document, a copy without the unchanged fields.
func (d *document) reachedPart() config.Document {
	now, legacy := d.doc.(*v1alpha1.Config)
	before, found := d.base.(*v1alpha1.Config)

	if !legacy || !found {
		return d.doc
	}

	changed := *now
	changed.MachineConfig = changedFields(now.MachineConfig, before.MachineConfig)
	changed.ClusterConfig = changedFields(now.ClusterConfig, before.ClusterConfig)

	// Even an empty section costs a pass over all its fields to encode and decode.
	if changed.ClusterConfig != nil && reflect.ValueOf(changed.ClusterConfig).Elem().IsZero() {
		changed.ClusterConfig = nil
	}

	return &changed
}

// changedFields returns a copy of now with the unchanged fields zeroed.
func changedFields[T any](now, before *T) *T {
	if now == nil || before == nil {
		return now
	}

	changed := *now
	fields, was := reflect.ValueOf(&changed).Elem(), reflect.ValueOf(before).Elem()

	for i := range fields.NumField() {
		if field := fields.Field(i); field.CanSet() && reflect.DeepEqual(field.Interface(), was.Field(i).Interface()) {
			field.SetZero()
		}
	}

	return &changed
}

// ReachedPointers returns the JSON Pointers of the leaves that EncodeReached writes, or nil if the document does not
// exist. A list-valued component argument, normally one leaf, is expanded into its items ("/extraArgs/v/0"). An empty
// list also yields item 0, because Talos versions that only support string arguments cannot read it either.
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
	f.value(root, p, nil, nil)

	return xslices.Map(f.leaves, func(leaf Leaf) string { return leaf.Pointer })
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

	node, ok := written.(*yaml.Node)
	if err != nil || !ok || node.Kind != yaml.SequenceNode {
		return 0, false
	}

	return len(node.Content), true
}
