// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"
	"strconv"

	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/text/yamlsyntax"
)

// Location is a position in the input.
type Location struct {
	// File is the path as given on the command line or found in a directory. "-" is standard input.
	File string `json:"file"`

	// Document is the index of the YAML or JSON document in the file, from 0.
	Document int `json:"document"`

	// Line in the file, from 1.
	Line int `json:"line"`
}

// String formats the location as "patches.yaml:12: document 1".
func (l Location) String() string {
	if l.File == "" {
		return ""
	}

	return fmt.Sprintf("%s:%d: document %d", l.File, l.Line, l.Document)
}

// lineOf returns the line of a field such as "spec.documents[0].hostnameConfig.auto" or, if it is missing, of its closest
// existing ancestor.
func lineOf(node *yaml.Node, path string) int {
	line := node.Line

	for _, token := range yamlsyntax.PathTokens(path) {
		if node.Kind == yaml.AliasNode {
			node = node.Alias
		}

		next, at := child(node, token)
		if next == nil {
			return line
		}

		node, line = next, at
	}

	return line
}

// child returns a child node and the line of its key, or its own line for a list item.
func child(node *yaml.Node, token string) (*yaml.Node, int) {
	switch node.Kind { //nolint:exhaustive // the others have nothing below them
	case yaml.MappingNode:
		for i := 0; i+1 < len(node.Content); i += 2 {
			if node.Content[i].Value == token {
				return node.Content[i+1], node.Content[i].Line
			}
		}
	case yaml.SequenceNode:
		index, err := strconv.Atoi(token)
		if err != nil {
			return keyed(node, token)
		}

		if index >= 0 && index < len(node.Content) {
			return node.Content[index], node.Content[index].Line
		}
	}

	return nil, 0
}

// keyed finds the item of a list that a path names by its key, as in "spec.registries[docker.io]".
func keyed(list *yaml.Node, key string) (*yaml.Node, int) {
	for _, item := range list.Content {
		for _, name := range []string{"name", "host"} {
			if value, _ := child(item, name); value != nil && value.Value == key {
				return item, item.Line
			}
		}
	}

	return nil, 0
}
