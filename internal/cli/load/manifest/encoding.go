// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"encoding/json"
	"regexp"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// normalize converts content to UTF-8 without a byte order mark and with line feeds, so that it can be split by lines.
func normalize(data []byte) []byte {
	// Decode UTF-16 only if the length is even. Otherwise it is damaged, which the parser reports.
	if decoded, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data); err == nil && len(data)%2 == 0 {
		data = decoded
	}

	if !bytes.Contains(data, []byte("\n")) {
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n")) // The lines end in a bare CR.
	}

	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	if json.Valid(data) {
		return jsonAsYAML(data)
	}

	return data
}

// jsonEscape matches a surrogate pair or the start of any other escape sequence.
var jsonEscape = regexp.MustCompile(`(?i)\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}|\\.`)

// jsonAsYAML resolves the JSON escapes that YAML parsers reject: surrogate pairs and the escaped slash.
func jsonAsYAML(data []byte) []byte {
	return jsonEscape.ReplaceAllFunc(data, func(escape []byte) []byte {
		var text string
		if (len(escape) == 2 && escape[1] != '/') || json.Unmarshal([]byte(`"`+string(escape)+`"`), &text) != nil {
			return escape
		}

		return []byte(text)
	})
}
