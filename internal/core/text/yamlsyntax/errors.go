// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Error is a YAML syntax error. It never quotes the input, which may contain secrets.
type Error struct {
	// Line is the 1-based line number, or 0 if unknown.
	Line int

	// Message describes the problem and, if known, the remedy.
	Message string
}

// Error implements error.
func (f *Error) Error() string { return f.Message }

// Explain converts a parser error for data to an Error.
func Explain(data []byte, err error) *Error {
	fault := &Error{Message: "not valid YAML or JSON: " + err.Error()}

	detail, ok := errors.AsType[*yaml.LoadError](err)
	if ok {
		fault.Line = detail.Mark.Line

		// Omit the anchor name, which may be an unquoted password that starts with *.
		words, _, _ := strings.Cut(detail.Message, " '")
		if !strings.HasPrefix(words, "unknown anchor") {
			words = detail.Message
		}

		fault.Message = "not valid YAML or JSON: " + words

		if unclosed(detail) {
			fault.Line = detail.ContextMark.Line
		} else if detail.Mark.Column > 0 {
			fault.Message += fmt.Sprintf(" (column %d)", detail.Mark.Column)
		}
	}

	if line, advice := adviceFor(data, detail); advice != "" {
		fault.Message += ": " + advice
		fault.Line = cmp.Or(line, fault.Line)
	}

	return fault
}

// unclosed reports whether the error is an unterminated quote, for which the opening line is the useful position.
func unclosed(detail *yaml.LoadError) bool {
	return strings.Contains(detail.ContextMsg, "quoted scalar") && detail.ContextMark.Line > 0 && strings.Contains(detail.Message, "end of stream")
}

var (
	templateWords = regexp.MustCompile(`\{\{|\{%`)
	variable      = regexp.MustCompile(`\$\{[A-Za-z_]`)
)

// adviceFor returns advice for a parser error, and a line number if it should replace the parser's.
func adviceFor(data []byte, detail *yaml.LoadError) (int, string) {
	if line := tabbed(data); line > 0 && (detail == nil || strings.Contains(detail.Message, "cannot start any token") || strings.Contains(detail.Message, "tab character")) {
		return line, "YAML is indented with spaces, and a line here begins with a tab"
	}

	if advice := Leftovers(data); advice != "" {
		return 0, advice
	}

	if detail == nil {
		return 0, ""
	}

	for _, row := range advices {
		if strings.Contains(detail.Message, row.message) && strings.Contains(detail.ContextMsg, row.context) {
			return 0, row.advice
		}
	}

	return 0, ""
}

// Leftovers returns advice if data contains unexpanded template syntax or variables, or "" otherwise.
func Leftovers(data []byte) string {
	switch {
	case templateWords.Match(data):
		return "the document contains template braces, {{ }} or {% %}: render the template first"
	case variable.Match(data):
		return "the document has variables like ${NAME}: substitute them first, as clusterctl generate does"
	default:
		return ""
	}
}

// advices maps parser messages to advice. The first match wins.
var advices = []struct{ message, context, advice string }{
	{"end of stream", "quoted scalar", "a quote is opened here and never closed"},
	{"did not find expected key", "block mapping", "the indentation is broken: all fields of a map must start in the same column"},
	{"did not find expected '-'", "", "the indentation is broken: all items of a list must start in the same column"},
	{"mapping values are not allowed", "", "a value with a colon and a space in it needs quotes, or the previous line is indented differently"},
	{"unknown anchor", "", "an alias (*name) needs an earlier anchor (&name) in the same document; quote a string that begins with *"},
	{"did not find expected ',' or", "", "a bracket or brace is opened and not closed, or a comma is missing"},
	{"did not find expected node content", "", "a bracket or brace is opened and not closed, or a value is missing"},
	{"cannot start any token", "", "a value that begins with @, `, % or a tab needs quotes"},
	{"unknown escape character", "", `in double quotes \ begins an escape: use single quotes, or write \\`},
}

// tabbed returns the number of the first line indented with a tab, or 0.
func tabbed(data []byte) int {
	number := 0

	for line := range bytes.Lines(data) {
		number++

		if indent := line[:len(line)-len(bytes.TrimLeft(line, " \t"))]; bytes.ContainsRune(indent, '\t') {
			return number
		}
	}

	return 0
}
