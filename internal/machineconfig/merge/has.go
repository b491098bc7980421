// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"reflect"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
)

// HasField reports whether the document's kind defines the field at a JSON Pointer, set or not. Any path below a free-form
// value is valid.
func HasField(document config.Document, pointer string) bool {
	tokens, err := splitPointer(pointer)
	if err != nil {
		return false
	}

	p, err := planFor(reflect.TypeOf(document).Elem())
	if err != nil {
		return false
	}

	for _, token := range tokens {
		if p = p.below(token); p == nil {
			return false
		}
	}

	return true
}
