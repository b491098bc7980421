// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// maxAliasBytes limits what aliases add to a text. Kubernetes stores no object of a tenth of that size.
const maxAliasBytes = 16 << 20

var (
	// ErrAliasesTooLarge names the limit.
	ErrAliasesTooLarge = fmt.Errorf("its YAML aliases expand to more than the limit of %d MiB: repeat less", maxAliasBytes>>20)

	errAmbiguousAnchor = errors.New("the name of one of its YAML anchors has a question mark, on which parsers disagree: remove it")
	errInvalid         = errors.New("it is not valid YAML")
)

// CheckAliases measures what the aliases of some YAML documents expand to, without expanding them. Call it before
// decoding the text into values. It ignores a syntax error, which that decoding reports.
func CheckAliases(text []byte) error {
	if err := new(AliasBudget).Spend(text); !errors.Is(err, errInvalid) {
		return err
	}

	return nil
}

// AliasBudget is one limit for several texts whose values are kept together. The zero value is ready to use.
type AliasBudget struct{ spent int }

// Spend adds what the aliases of a text expand to, and returns an error once the total exceeds the limit. Unlike
// CheckAliases, it also rejects a text that it cannot parse, because the parser of Kubernetes may accept that.
func (b *AliasBudget) Spend(text []byte) (err error) {
	if !bytes.ContainsRune(text, '&') || !mayHaveAlias(text) {
		return nil
	}

	// The parser has been known to panic on malformed input.
	defer func() {
		if recover() != nil {
			err = errInvalid
		}
	}()

	for decoder := yaml.NewDecoder(bytes.NewReader(text)); b.spent <= maxAliasBytes; {
		root := &yaml.Node{}

		switch err := decoder.Decode(root); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return errInvalid
		case hasAmbiguousAnchor(root):
			return errAmbiguousAnchor
		}

		b.spent += addedByAliases(root, map[*yaml.Node]int{})
	}

	return ErrAliasesTooLarge
}

// hasAmbiguousAnchor finds an anchor such as &a?b, which Kubernetes' parser reads as the anchor a of the value ?b.
func hasAmbiguousAnchor(node *yaml.Node) bool {
	return strings.Contains(node.Anchor, "?") || slices.ContainsFunc(node.Content, hasAmbiguousAnchor)
}

// mayHaveAlias is a cheap test for an alias: a * followed by the same character as an earlier &. Most files have none.
func mayHaveAlias(text []byte) bool {
	var startsAnchor [256]bool

	for i := 1; i < len(text); i++ {
		switch next := text[i]; text[i-1] {
		case '&':
			startsAnchor[next] = next > ' ' || next == 0 // In UTF-16, a zero follows.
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

// expandedSize returns a node's size with aliases expanded, capped just above the limit. A cyclic alias gets the cap.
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
