// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// PathTokens splits a path such as "spec.sysctls[net.core.somaxconn]". Bracketed keys may contain dots.
func PathTokens(path string) []string {
	var tokens []string

	for path != "" {
		if path[0] == '[' {
			key, rest, _ := strings.Cut(path[1:], "]")
			tokens, path = append(tokens, key), strings.TrimPrefix(rest, ".")

			continue
		}

		end := strings.IndexAny(path, ".[")
		if end < 0 {
			return append(tokens, path)
		}

		tokens = append(tokens, path[:end])
		path = strings.TrimPrefix(path[end:], ".")
	}

	return tokens
}

// Child returns a child's key and value nodes, or nil. A list item serves as its own key, and the last duplicate key wins.
func Child(node *yaml.Node, token string) (key, value *yaml.Node) {
	switch node.Kind { //nolint:exhaustive // Other nodes have no children.
	case yaml.MappingNode:
		for i := len(node.Content) - 2; i >= 0; i -= 2 {
			if node.Content[i].Value == token {
				return node.Content[i], node.Content[i+1]
			}
		}
	case yaml.SequenceNode:
		if i, err := strconv.Atoi(token); err == nil && i >= 0 && i < len(node.Content) {
			return node.Content[i], node.Content[i]
		}
	}

	return nil, nil
}
