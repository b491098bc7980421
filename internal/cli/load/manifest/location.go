// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"

	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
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

// lineOf returns the line of a field such as "spec.documents[0].kind", or else of its closest existing ancestor.
func lineOf(node *yaml.Node, path string) int {
	line := node.Line

	for _, token := range yamlsyntax.PathTokens(path) {
		if node.Kind == yaml.AliasNode {
			node = node.Alias
		}

		key, next := yamlsyntax.Child(node, token)
		if next == nil && node.Kind == yaml.SequenceNode {
			next = itemByName(node, token)
			key = next
		}

		if next == nil {
			return line
		}

		node = next
		line = key.Line
	}

	return line
}

// itemByName finds the item of a list that a path names by its key, as in "spec.registries[docker.io]".
func itemByName(list *yaml.Node, key string) *yaml.Node {
	for _, item := range list.Content {
		for _, name := range []string{"name", "host"} {
			if _, value := yamlsyntax.Child(item, name); value != nil && value.Value == key {
				return item
			}
		}
	}

	return nil
}
