// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// MarshalReadable is MarshalAll for files that people edit. Each map starts with what identifies it, references and
// short lists take one line, and the lines of a text stay lines.
func MarshalReadable(objects ...any) ([]byte, error) {
	documents := make([][]byte, len(objects))

	for i, object := range objects {
		var root yaml.Node

		// Marshal quotes the strings that Kubernetes would read as another type, and the nodes keep that style.
		plain, err := Marshal(object)
		if err == nil {
			err = yaml.Unmarshal(plain, &root)
		}

		if err != nil {
			return nil, err
		}

		arrange(root.Content[0])

		if documents[i], err = Dump(&root, true); err != nil {
			return nil, err
		}
	}

	return bytes.Join(documents, []byte("---\n")), nil
}

var (
	leadingKeys  = []string{"apiVersion", "kind", "name", "metadata"}
	trailingKeys = []string{"documents", "deletions"}

	// oneLineKey matches the keys of values that are read as a unit.
	oneLineKey = regexp.MustCompile(`^(metadata|labels|matchLabels|matchExpressions|values|cidrBlocks|.*Ref)$`)
)

// maxOneLine is the number of characters in the keys and values of a map or list that is written on one line.
const maxOneLine = 100

// arrange orders the keys of each map, and chooses the style of each value.
func arrange(node *yaml.Node) {
	for _, child := range node.Content {
		arrange(child)
	}

	if node.Kind != yaml.MappingNode {
		return
	}

	pairs := slices.Collect(slices.Chunk(node.Content, 2))
	slices.SortStableFunc(pairs, func(a, b []*yaml.Node) int { return cmp.Compare(rank(a[0], a[1]), rank(b[0], b[1])) })
	node.Content = slices.Concat(pairs...)

	for _, pair := range pairs {
		key, value := pair[0], pair[1]
		isOneItem := value.Kind == yaml.SequenceNode && len(value.Content) == 1 && isLine(value.Content[0])
		isUnit := (value.Kind != yaml.ScalarNode && oneLineKey.MatchString(key.Value)) || isOneItem

		switch {
		case isText(value):
			value.Style = yaml.LiteralStyle
		case isUnit && width(value) <= maxOneLine:
			value.Style = yaml.FlowStyle
		}
	}
}

// rank returns a key's sort position: leading keys, one-line values, other values, and then trailing keys.
func rank(key, value *yaml.Node) int {
	leading := slices.Index(leadingKeys, key.Value)
	trailing := slices.Index(trailingKeys, key.Value)

	switch {
	case leading >= 0:
		return leading - len(leadingKeys)
	case trailing >= 0:
		return 2 + trailing
	case isLine(value):
		return 0
	default:
		return 1
	}
}

func width(node *yaml.Node) int {
	sum := len(node.Value)
	for _, child := range node.Content {
		sum += width(child)
	}

	return sum
}

func isLine(node *yaml.Node) bool { return node.Kind == yaml.ScalarNode && !isText(node) }

func isText(node *yaml.Node) bool { return strings.Contains(node.Value, "\n") }

// hiddenSpace is a character for private use. It hides a space at the end of a line from the encoder, which would
// otherwise write the whole text as one quoted string.
const hiddenSpace = "\ue000"

var (
	trailingSpace = regexp.MustCompile(`(?m) $`)

	// indentedStart matches the texts whose indentation the encoder can lose in a block.
	indentedStart = regexp.MustCompile(`^\n*[ \t]`)
)

// Dump encodes a document without folding lines, and keeps blocks with trailing spaces. compact does not indent lists.
func Dump(root *yaml.Node, compact bool) ([]byte, error) {
	space := hiddenSpace
	if contains(root, hiddenSpace) {
		space = " "
	}

	encoded, err := yaml.Dump(withBlocks(root, space), yaml.WithIndent(2), yaml.WithCompactSeqIndent(compact), yaml.WithLineWidth(-1))

	return bytes.ReplaceAll(encoded, []byte(space), []byte(" ")), err
}

func contains(node *yaml.Node, text string) bool {
	own := node.Value + node.HeadComment + node.LineComment + node.FootComment

	return strings.Contains(own, text) || slices.ContainsFunc(node.Content, func(child *yaml.Node) bool { return contains(child, text) })
}

// withBlocks returns a copy whose literal blocks survive encoding. In each line that ends with a space, the string
// space replaces it. A block that starts with indentation, which the encoder could lose, becomes a quoted string.
func withBlocks(node *yaml.Node, space string) *yaml.Node {
	copied := *node
	copied.Content = make([]*yaml.Node, len(node.Content))

	for i, child := range node.Content {
		copied.Content[i] = withBlocks(child, space)
	}

	switch {
	case node.Style != yaml.LiteralStyle:
	case indentedStart.MatchString(node.Value):
		copied.Style = yaml.DoubleQuotedStyle
	default:
		copied.Value = trailingSpace.ReplaceAllString(node.Value, space)
	}

	return &copied
}
