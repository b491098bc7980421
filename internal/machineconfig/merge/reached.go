// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"errors"
	"reflect"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
)

// Reached returns, in order, the documents that were added or had a field set, even to its existing value. All others are
// unchanged from the base.
func (c *Config) Reached() []ID {
	var ids []ID

	for _, d := range c.docs {
		if d.base == nil || d.reached {
			ids = append(ids, d.id)
		}
	}

	return ids
}

// EncodeReached encodes a document listed by Reached, for validation. For the large legacy document, it omits the machine
// and cluster fields that are unchanged from the base.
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
