// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"fmt"

	"go.yaml.in/yaml/v4"
)

// CheckKeys rejects duplicate mapping keys. It replaces the YAML library's quadratic check, which takes minutes on the
// largest maps that an object can hold.
func CheckKeys(node *yaml.Node) error {
	if key := DoubledKey(node); key != nil {
		return at(key, fmt.Errorf("the key %q appears twice; remove one", key.Value))
	}

	return nil
}

// DoubledKey returns the first duplicate mapping key under node, or nil.
func DoubledKey(node *yaml.Node) *yaml.Node {
	if node.Kind == yaml.MappingNode {
		seen := make(map[string]struct{}, len(node.Content)/2)

		for i := 0; i+1 < len(node.Content); i += 2 {
			key := node.Content[i]
			if key.Kind != yaml.ScalarNode || key.ShortTag() == "!!merge" {
				continue
			}

			if _, twice := seen[key.Value]; twice {
				return key
			}

			seen[key.Value] = struct{}{}
		}
	}

	// Aliased content is checked at its anchor.
	for _, child := range node.Content {
		if key := DoubledKey(child); key != nil {
			return key
		}
	}

	return nil
}
