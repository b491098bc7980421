// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"maps"
	"reflect"
)

// Reuse copies the cached encodings, leaves and DecodeReached result of each document that is equal in previous, which
// may be nil. The machines of a cluster differ in few documents, and YAML causes most allocations of a render.
func (c *Config) Reuse(previous *Config) {
	if previous == nil {
		return
	}

	for _, d := range c.docs {
		same := previous.find(d.id)
		if same == nil || !reflect.DeepEqual(d.doc, same.doc) {
			continue
		}

		d.encoded = same.encoded

		// The marks determine which values are secret.
		if maps.Equal(d.marks, same.marks) {
			d.leaves = same.leaves
			d.masked = same.masked
		}

		// The base determines which part of the legacy document is decoded.
		d.decodes = same.decodes && reflect.DeepEqual(d.base, same.base)
	}
}
