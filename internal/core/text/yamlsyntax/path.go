// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"strings"
)

// PathTokens splits a path such as "spec.sysctls[net.core.somaxconn]". Bracketed keys may contain dots.
func PathTokens(path string) []string {
	var tokens []string

	for path != "" {
		if path[0] == '[' {
			key, rest, _ := strings.Cut(path[1:], "]")
			tokens = append(tokens, key)
			path = strings.TrimPrefix(rest, ".")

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
