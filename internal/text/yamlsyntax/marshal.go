// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"encoding/json"
	"fmt"
	"strings"

	"sigs.k8s.io/yaml"
)

// Marshal encodes an object as YAML via JSON, like sigs.k8s.io/yaml, but preserves every character. That package rejects
// characters that YAML allows only as escapes, and turns NEL into a space (YAML 1.2.2, sections 5.1 and 5.4).
func Marshal(object any) ([]byte, error) {
	data, err := json.Marshal(object)
	if err != nil {
		return nil, err
	}

	return yaml.JSONToYAML([]byte(escaped(string(data))))
}

// escaped escapes the unprintable characters in a JSON document, where they can occur only inside strings.
func escaped(text string) string {
	if !strings.ContainsFunc(text, unprintable) {
		return text
	}

	var b strings.Builder

	for _, r := range text {
		if unprintable(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}

	return b.String()
}

// unprintable reports whether r is NEL, a byte order mark, or a non-printable YAML character from DEL upward. JSON already
// escapes those below DEL.
func unprintable(r rune) bool {
	return r >= 0x7f && r <= 0x9f || r == 0xfeff || r == 0xfffe || r == 0xffff
}
