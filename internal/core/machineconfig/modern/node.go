// SPDX-License-Identifier: Apache-2.0

package modern

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Mapping returns a YAML mapping of alternating keys and string values.
func Mapping(pairs ...string) *yaml.Node {
	node := &yaml.Node{Kind: yaml.MappingNode}
	for _, text := range pairs {
		node.Content = append(node.Content, Scalar(text))
	}

	return node
}

// Scalar returns a YAML string.
func Scalar(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

// Get returns the value at a pointer without escapes, or nil. It does not follow aliases.
func Get(node *yaml.Node, pointer string) *yaml.Node {
	for _, name := range strings.Split(pointer, "/")[1:] {
		i := indexOf(node, name)
		if i < 0 {
			return nil
		}

		node = node.Content[i+1]
	}

	return node
}

// Text returns the scalar at a pointer, or "".
func Text(node *yaml.Node, pointer string) string {
	if value := Get(node, pointer); value != nil {
		return value.Value
	}

	return ""
}

// Set sets the value at a pointer, creates its parents, and returns its key.
func Set(node *yaml.Node, pointer string, value *yaml.Node) *yaml.Node {
	name, rest, nested := strings.Cut(pointer[1:], "/")

	i := indexOf(node, name)
	if i < 0 {
		i = len(node.Content)
		node.Content = append(node.Content, Scalar(name), Mapping())
	}

	if nested {
		return Set(node.Content[i+1], "/"+rest, value)
	}

	node.Content[i+1] = value

	return node.Content[i]
}

// Remove removes the value at a pointer, with the parents that have nothing else. It returns the comments above the removed keys.
func Remove(node *yaml.Node, pointer string) (comments string) {
	name, rest, nested := strings.Cut(pointer[1:], "/")

	i := indexOf(node, name)
	if i < 0 {
		return ""
	}

	key, value := node.Content[i], node.Content[i+1]

	if nested {
		if comments = Remove(value, "/"+rest); !isEmpty(value) {
			return comments
		}
	}

	node.Content = slices.Delete(node.Content, i, i+2)

	return joinComments(key.HeadComment, key.LineComment, key.FootComment, comments)
}

func joinComments(comments ...string) string {
	return strings.Join(slices.DeleteFunc(comments, func(comment string) bool { return comment == "" }), "\n")
}

func indexOf(node *yaml.Node, name string) int {
	if node == nil || node.Kind != yaml.MappingNode {
		return -1
	}

	for i := 0; i < len(node.Content); i += 2 {
		if node.Content[i].Value == name {
			return i
		}
	}

	return -1
}

func isEmpty(node *yaml.Node) bool { return node == nil || len(node.Content) == 0 && node.Value == "" }

// firstSet returns the pointer of the first value at or below a pointer that is not empty, or "". It names no list item.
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
