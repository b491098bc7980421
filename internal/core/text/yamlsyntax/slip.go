// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/credential"
)

// wrapColumn is where programs begin to wrap a long string. After such a line, any text may continue it.
const wrapColumn = 80

const (
	foldedLine = "YAML joins this line to the value before it: correct its indentation, dash or colon, or quote a value that has several lines"
	bareKey    = "an entry in braces has no value: put a space after each colon, quote a string that contains a comma, or write null"
	valueInKey = "a key contains a name and its value: put a space after the first colon, and quote the value"
)

// entryStart matches a line that is meant as a list item, a variable or a field. A URL and a comparison are neither.
var entryStart = regexp.MustCompile(`^(-(\s|$)|[\w.-]+(=[^=]|:[^/\s]))`)

// login matches user:password@host.
var login = regexp.MustCompile(`:[^\s@/]+@\S`)

// FindSlip returns the first place where valid YAML is not what its author meant, or nil. Such a slip can put a password
// into a key or into another value. The node was parsed from data, whose first line has the number firstLine.
func FindSlip(node *yaml.Node, data []byte, firstLine int) *Error {
	return slipFinder{lines: strings.Split(string(data), "\n"), firstLine: firstLine}.find(node)
}

type slipFinder struct {
	lines     []string
	firstLine int
}

func (f slipFinder) find(node *yaml.Node) *Error {
	if node.Kind == yaml.ScalarNode && node.Style == 0 {
		return f.fold(node)
	}

	if node.Kind == yaml.MappingNode {
		for pair := range slices.Chunk(node.Content, 2) {
			// YAML reads template braces as a map with a map as its key. The caller has better advice for those.
			if pair[0].Kind != yaml.ScalarNode {
				return nil
			}

			if message := slipInEntry(node, pair[0], pair[1]); message != "" {
				return &Error{Line: pair[0].Line, Message: message}
			}
		}
	}

	for _, child := range node.Content {
		if slip := f.find(child); slip != nil {
			return slip
		}
	}

	return nil
}

func slipInEntry(mapping, key, value *yaml.Node) string {
	inBraces := mapping.Style&yaml.FlowStyle != 0

	switch {
	case inBraces && isBareKey(key, value):
		return bareKey
	case credential.IsAssigned(key.Value), login.MatchString(key.Value) && !strings.Contains(key.Value, "@sha256:"):
		return valueInKey
	default:
		return ""
	}
}

// isBareKey reports whether an entry in braces lacks the ": " after its key. Such a key may be a password, which a
// later error would quote: YAML reads {password:secret} as one key, and {password: se,cret} as two.
func isBareKey(key, value *yaml.Node) bool {
	written := key.Value
	if key.Style != 0 {
		written = `"` + written + `"`
	}

	hasSeparator := value.Line > key.Line || value.Column >= key.Column+utf8.RuneCountInString(written+": ")
	hasColon := key.Style == 0 && strings.Contains(key.Value, ":")

	return IsNull(value) && value.Value == "" && (hasColon || !hasSeparator)
}

// fold follows an unquoted scalar through its lines, and reports one that looks like an entry of its own.
func (f slipFinder) fold(node *yaml.Node) *Error {
	at := node.Line - f.firstLine
	if at < 0 || at >= len(f.lines) || !strings.ContainsAny(node.Value, " \n") || strings.Contains(f.lines[at], node.Value) {
		return nil
	}

	rest := afterOverlap(strings.TrimSpace(f.lines[at]), node.Value)

	for next := at + 1; next < len(f.lines) && rest != ""; next++ {
		line := strings.TrimSpace(f.lines[next])
		rest = strings.TrimSpace(rest)

		if line != "" && len(f.lines[next-1]) < wrapColumn && entryStart.MatchString(rest) {
			return &Error{Line: next + f.firstLine, Message: foldedLine}
		}

		rest = rest[min(len(line), len(rest)):]
	}

	return nil
}

// afterOverlap returns what is left of a value after its first line, which is the end of line.
func afterOverlap(line, value string) string {
	for length := min(len(line), len(value)); length > 0; length-- {
		if strings.HasSuffix(line, value[:length]) {
			return value[length:]
		}
	}

	return ""
}
