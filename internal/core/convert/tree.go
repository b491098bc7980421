// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"
	"maps"
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

const (
	// maxNodes and maxDepth limit alias expansion. They match the limits in package merge.
	maxNodes = 1 << 18
	maxDepth = 128

	// bytesPerNode makes a long string count as several nodes.
	bytesPerNode = 64
)

type expander struct {
	nodes int
	line  int // the line of the error, if any

	keepComments bool
}

var (
	errTooComplex = errors.New("the document is nested too deeply, or too large once aliases are expanded, for the limit of 16 MiB")
	errBraces     = errors.New("contains template braces ({{ }}) instead of a value: render the template first, and convert the output")
	errKey        = errors.New("a key must be a string")
	errMergeNode  = errors.New("the merge key << needs a map")
)

// copy returns a deep copy of a node with its aliases and merge keys expanded, within the size and depth limits.
func (e *expander) copy(node *yaml.Node, depth int) (*yaml.Node, error) {
	e.nodes += 1 + len(node.Value)/bytesPerNode
	e.line = node.Line

	if e.nodes > maxNodes || depth > maxDepth {
		return nil, errTooComplex
	}

	if node.Kind == yaml.AliasNode {
		return e.copy(node.Alias, depth+1)
	}

	out := e.withoutContent(node)

	if node.Kind == yaml.MappingNode {
		return out, e.copyPairs(node, out, depth)
	}

	for _, item := range node.Content {
		copied, err := e.copy(item, depth+1)
		if err != nil {
			return nil, err
		}

		out.Content = append(out.Content, copied)
	}

	return out, nil
}

func (e *expander) withoutContent(node *yaml.Node) *yaml.Node {
	out := &yaml.Node{Kind: node.Kind, Tag: node.Tag, Value: node.Value, Style: node.Style, Line: node.Line, Column: node.Column}
	if e.keepComments {
		out.HeadComment = node.HeadComment
		out.LineComment = node.LineComment
		out.FootComment = node.FootComment
	}

	return out
}

// Parse returns the non-empty documents of a YAML stream, with comments and without aliases. No error quotes a value.
func Parse(data []byte) ([]*yaml.Node, error) {
	s := &source{}
	e := expander{keepComments: true}

	documents, ok := s.readStream(data)
	if !ok {
		return nil, &Error{s.faults}
	}

	for i, document := range documents {
		var err error
		if documents[i], err = e.copy(document, 0); err != nil {
			return nil, errorf(Place{Line: e.line}, "%v", err)
		}
	}

	return documents, nil
}

// copyPairs copies a map's entries. Entries from merge keys come last and never override existing ones.
func (e *expander) copyPairs(node, out *yaml.Node, depth int) error {
	var merged []*yaml.Node

	for i := 0; i+1 < len(node.Content); i += 2 {
		key, value := node.Content[i], node.Content[i+1]
		if key.Kind == yaml.AliasNode {
			key = key.Alias
		}

		e.line = key.Line

		switch {
		case key.Kind == yaml.MappingNode && key.Style&yaml.FlowStyle != 0: // YAML reads {{ x }} as a map with a map as its key.
			return errBraces
		case key.Kind != yaml.ScalarNode:
			return errKey
		case key.ShortTag() == "!!merge":
			merged = append(merged, value)

			continue
		}

		copied, err := e.copy(value, depth+1)
		if err != nil {
			return err
		}

		out.Content = append(out.Content, e.withoutContent(key), copied)
	}

	for _, value := range merged {
		if err := e.mergePairs(value, out, depth+1); err != nil {
			return err
		}
	}

	return nil
}

func (e *expander) mergePairs(node, out *yaml.Node, depth int) error {
	copied, err := e.copy(node, depth)
	if err != nil {
		return err
	}

	switch copied.Kind {
	case yaml.SequenceNode:
		for _, item := range copied.Content {
			if err := e.mergePairs(item, out, depth+1); err != nil {
				return err
			}
		}

		return nil
	case yaml.MappingNode:
		for pair := range slices.Chunk(copied.Content, 2) {
			if !has(out, pair[0].Value) {
				out.Content = append(out.Content, pair...)
			}
		}

		return nil
	default:
		return errMergeNode
	}
}

// pointersIn returns the sorted JSON Pointers of a node and of all values below it.
func pointersIn(root *yaml.Node) []string {
	return slices.Sorted(maps.Values(pointersOf(root)))
}

// pointersOf returns the JSON Pointer of each value of an alias-free tree.
func pointersOf(root *yaml.Node) map[*yaml.Node]string {
	pointers := map[*yaml.Node]string{}

	var walk func(node *yaml.Node, pointer string)

	walk = func(node *yaml.Node, pointer string) {
		pointers[node] = pointer
		for below, child := range yamlsyntax.Children(node, pointer) {
			walk(child, below)
		}
	}

	walk(root, "")

	return pointers
}

// prune removes the value at the pointer and reports whether it existed.
func prune(root *yaml.Node, pointer string) bool {
	tokens := merge.PointerTokens(pointer)
	last := len(tokens) - 1

	return yamlsyntax.RemoveChild(yamlsyntax.Find(root, merge.JoinPointer(tokens[:last])), tokens[last])
}

func scalarField(node *yaml.Node, key string) string {
	if _, value := yamlsyntax.Child(node, key); value != nil && value.Kind == yaml.ScalarNode && !yamlsyntax.IsNull(value) {
		return value.Value
	}

	return ""
}

func hasComments(node *yaml.Node) bool {
	return node.HeadComment != "" || node.LineComment != "" || node.FootComment != "" || slices.ContainsFunc(node.Content, hasComments)
}
