// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"bytes"
	"fmt"

	"go.yaml.in/yaml/v4"
)

// maxAliasBytes limits what the aliases of one text add to it. Kubernetes stores no object of a tenth of that size.
const maxAliasBytes = 16 << 20

// ErrAliasesTooLarge names the limit.
var ErrAliasesTooLarge = fmt.Errorf("its YAML aliases expand to more than the limit of %d MiB: repeat less, or split it", maxAliasBytes>>20)

// CheckAliases measures what the aliases of some YAML documents expand to, without expanding them. Call it before decoding the text into
// values. It ignores a syntax error, which that decoding reports.
func CheckAliases(text []byte) error {
	if !bytes.ContainsRune(text, '&') || !mayHaveAlias(text) {
		return nil
	}

	added := 0

	for decoder := yaml.NewDecoder(bytes.NewReader(text)); added <= maxAliasBytes; {
		root := &yaml.Node{}
		if decoder.Decode(root) != nil {
			return nil //nolint:nilerr // The text has ended, or the caller's decoding reports the error.
		}

		added += addedByAliases(root, map[*yaml.Node]int{})
	}

	return ErrAliasesTooLarge
}

// mayHaveAlias reports whether a * and a & are followed by the same character. Most scripts and manifests then need no parsing.
func mayHaveAlias(text []byte) bool {
	var startsAnchor [256]bool

	for i := 1; i < len(text); i++ {
		switch next := text[i]; text[i-1] {
		case '&':
			startsAnchor[next] = next > ' '
		case '*':
			if startsAnchor[next] {
				return true
			}
		}
	}

	return false
}

func addedByAliases(node *yaml.Node, sizes map[*yaml.Node]int) (added int) {
	if node.Kind == yaml.AliasNode {
		return expandedSize(node.Alias, sizes)
	}

	for _, child := range node.Content {
		added += addedByAliases(child, sizes)
	}

	return added
}

// expandedSize stops counting just above the limit, which an alias to its own parent also gets.
func expandedSize(node *yaml.Node, sizes map[*yaml.Node]int) int {
	const tooLarge, perValue = maxAliasBytes + 1, 16

	if node.Kind == yaml.AliasNode {
		node = node.Alias
	}

	if size, known := sizes[node]; known {
		return size
	}

	sizes[node] = tooLarge
	size := len(node.Value) + perValue

	for _, child := range node.Content {
		size = min(size+expandedSize(child, sizes), tooLarge)
	}

	sizes[node] = size

	return size
}
