// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"strconv"
	"testing"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
	sigsyaml "sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// Any Unicode character that Marshal writes in a YAML key or value is read back unchanged by each of the YAML parsers.
func TestMarshalPreservesEveryCharacter(t *testing.T) {
	for r := rune(0); r <= 0x10ffff; r++ {
		// Test all characters in the ranges where parsers differ, and a sample of the rest.
		if !utf8.ValidRune(r) || (r > 0x2100 && r%0x101 != 0 && (r < 0xfe00 || r > 0x10100)) {
			continue
		}

		text := "a" + string(r) + "b"

		data, err := Marshal(map[string]string{text: text})
		check.NoError(t, err, strconv.QuoteRuneToASCII(r))

		for reader, read := range map[string]func([]byte, any) error{
			"kubectl": func(data []byte, into any) error { return sigsyaml.Unmarshal(data, into) },
			"Talos":   func(data []byte, into any) error { return yaml.Unmarshal(data, into) },
		} {
			var back map[string]string
			if err := read(data, &back); err != nil || back[text] != text {
				t.Fatalf("%U: read by %s: %q of %q: %v", r, reader, back, data, err)
			}
		}
	}

	if _, err := Marshal(func() {}); err == nil {
		t.Error("a function was written")
	}
}
