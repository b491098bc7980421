// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/go-openapi/jsonpointer"
	"go.yaml.in/yaml/v4"
)

// Child returns a child's key and value nodes, or nil. A list item serves as its own key, and the last duplicate key
// wins.
func Child(node *yaml.Node, token string) (key, value *yaml.Node) {
	switch {
	case node == nil:
	case node.Kind == yaml.MappingNode:
		for i := len(node.Content) - 2; i >= 0; i -= 2 {
			if node.Content[i].Value == token {
				return node.Content[i], node.Content[i+1]
			}
		}
	case node.Kind == yaml.SequenceNode:
		if i, err := strconv.Atoi(token); err == nil && i >= 0 && i < len(node.Content) {
			return node.Content[i], node.Content[i]
		}
	}

	return nil, nil
}

// RemoveChild removes what Child returns, and reports whether it existed.
func RemoveChild(node *yaml.Node, token string) bool {
	key, value := Child(node, token)
	if value != nil {
		i := slices.Index(node.Content, key)
		end := i + slices.Index(node.Content[i:], value) + 1
		node.Content = slices.Delete(node.Content, i, end)
	}

	return value != nil
}

// Find returns the value at a JSON Pointer, or nil. It does not follow aliases.
func Find(node *yaml.Node, pointer string) *yaml.Node {
	for _, token := range strings.Split(pointer, "/")[1:] {
		_, node = Child(node, jsonpointer.Unescape(token))
	}

	return node
}

// Text returns the scalar at a JSON Pointer, or "".
func Text(node *yaml.Node, pointer string) string {
	if value := Find(node, pointer); value != nil {
		return value.Value
	}

	return ""
}

// Items returns the items of the list at a JSON Pointer, or nil.
func Items(node *yaml.Node, pointer string) []*yaml.Node {
	if list := Find(node, pointer); list != nil && list.Kind == yaml.SequenceNode {
		return list.Content
	}

	return nil
}

// Children yields the values of a map or the items of a list, each with its JSON Pointer.
func Children(node *yaml.Node, pointer string) iter.Seq2[string, *yaml.Node] {
	return func(yield func(string, *yaml.Node) bool) {
		for i, each := range node.Content {
			if node.Kind == yaml.SequenceNode && !yield(pointer+"/"+strconv.Itoa(i), each) {
				return
			}

			isValue := node.Kind == yaml.MappingNode && i%2 == 1
			if isValue && !yield(pointer+"/"+jsonpointer.Escape(node.Content[i-1].Value), each) {
				return
			}
		}
	}
}

// Clone copies a tree. An alias still refers to the original.
func Clone(node *yaml.Node) *yaml.Node {
	copied := *node
	copied.Content = make([]*yaml.Node, len(node.Content))

	for i, child := range node.Content {
		copied.Content[i] = Clone(child)
	}

	return &copied
}

// Scalar returns a YAML string.
func Scalar(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

// IsNull reports whether a node is null or has no value.
func IsNull(node *yaml.Node) bool {
	return node.Kind == yaml.ScalarNode && node.ShortTag() == "!!null"
}
