// SPDX-License-Identifier: Apache-2.0

package modern

import (
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// Mapping returns a YAML mapping of alternating keys and string values.
func Mapping(pairs ...string) *yaml.Node {
	return &yaml.Node{Kind: yaml.MappingNode, Content: xslices.Map(pairs, yamlsyntax.Scalar)}
}

// Set sets the value at a pointer, creates its parents, and returns its key.
func Set(node *yaml.Node, pointer string, value *yaml.Node) *yaml.Node {
	name, rest, nested := strings.Cut(pointer[1:], "/")

	key, present := yamlsyntax.Child(node, name)
	if key == nil {
		key = yamlsyntax.Scalar(name)
		present = Mapping()
		node.Content = append(node.Content, key, present)
	}

	if nested {
		return Set(present, "/"+rest, value)
	}

	node.Content[slices.Index(node.Content, key)+1] = value

	return key
}

// Remove removes the value at a pointer, and any parent left empty. It returns the comments above the removed keys.
func Remove(node *yaml.Node, pointer string) (comments string) {
	name, rest, nested := strings.Cut(pointer[1:], "/")

	key, value := yamlsyntax.Child(node, name)
	if key == nil {
		return ""
	}

	if nested {
		if comments = Remove(value, "/"+rest); !isEmpty(value) {
			return comments
		}
	}

	yamlsyntax.RemoveChild(node, name)

	return prose.JoinNonEmpty("\n", key.HeadComment, key.LineComment, key.FootComment, comments)
}

func isEmpty(node *yaml.Node) bool {
	return node == nil || (len(node.Content) == 0 && node.Value == "")
}

// firstSet returns the pointer of the first non-empty value at or below a pointer, or "". It names no list item.
func firstSet(node *yaml.Node, pointer string) string {
	if isEmpty(node) {
		return ""
	}

	if node.Kind != yaml.MappingNode {
		return pointer
	}

	for pair := range slices.Chunk(node.Content, 2) {
		if found := firstSet(pair[1], pointer+"/"+pair[0].Value); found != "" {
			return found
		}
	}

	return ""
}
