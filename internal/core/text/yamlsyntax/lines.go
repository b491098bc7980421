// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import "go.yaml.in/yaml/v4"

// MoveDown adds to the line of each node, for a document that was parsed apart from the lines before it in its file.
func MoveDown(node *yaml.Node, lines int) {
	node.Line += lines

	for _, child := range node.Content {
		MoveDown(child, lines)
	}
}
