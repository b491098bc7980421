// SPDX-License-Identifier: Apache-2.0

package prose

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// shellWord matches an argument as ShellWords writes it.
const shellWord = `(?:'\{"[^']*'|(?:\\.|"\n?"|[^\s'"\\])+)`

var special = regexp.MustCompile(`[^\pL\pN_@%+=:,./-]`)

// ShellWords returns the line that gives a POSIX shell these arguments. Every printed command is built with it.
func ShellWords(arguments ...string) string {
	words := make([]string, len(arguments))
	for i, argument := range arguments {
		words[i] = quote(argument)
	}

	return strings.Join(words, " ")
}

// quote escapes a shell argument with backslashes, since a message may put the command in quotes. Only JSON is quoted.
func quote(argument string) string {
	switch {
	case argument == "":
		return `""`
	case strings.HasPrefix(argument, `{"`) && !strings.Contains(argument, "'"):
		return "'" + argument + "'"
	default:
		// A shell drops a newline after a backslash.
		return strings.ReplaceAll(special.ReplaceAllString(argument, `\$0`), "\\\n", "\"\n\"")
	}
}

// Patch returns the merge patch that sets a nested field, as an argument for ShellWords.
func Patch(value any, path ...string) string {
	for _, key := range slices.Backward(path) {
		value = map[string]any{key: value}
	}

	encoded, _ := json.Marshal(value) // Callers pass plain values.

	return Printable(strings.ReplaceAll(string(encoded), "'", `\u0027`))
}
