// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"regexp"
	"unicode/utf16"
)

// normalize converts file content to UTF-8 without a byte order mark and with line feeds, so that it can be split by lines.
func normalize(data []byte) []byte {
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(data) < 2 || len(data)%2 != 0 || order.Uint16(data) != 0xfeff {
			continue
		}

		units := make([]uint16, len(data)/2)
		for i := range units {
			units[i] = order.Uint16(data[2*i:])
		}

		data = []byte(string(utf16.Decode(units)))
	}

	if !bytes.Contains(data, []byte("\n")) {
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}

	if data = bytes.TrimPrefix(data, []byte("\xef\xbb\xbf")); json.Valid(data) {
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
		if len(escape) == 2 && escape[1] != '/' || json.Unmarshal([]byte(`"`+string(escape)+`"`), &text) != nil {
			return escape
		}

		return []byte(text)
	})
}
