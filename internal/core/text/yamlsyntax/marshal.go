// SPDX-License-Identifier: Apache-2.0

package yamlsyntax

import (
	"bytes"
	"encoding/json"

	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Marshal encodes an object as YAML via JSON, like sigs.k8s.io/yaml, but preserves every character. That package
// rejects characters that YAML allows only as escapes, and turns NEL into a space (YAML 1.2.2, sections 5.1 and 5.4).
func Marshal(object any) ([]byte, error) {
	data, err := json.Marshal(object)
	if err != nil {
		return nil, err
	}

	// In JSON, unprintable characters can occur only inside strings.
	return yaml.JSONToYAML([]byte(prose.Escape(string(data), unprintable)))
}

// unprintable reports whether r is NEL, a byte order mark, or a non-printable YAML character from DEL upward. JSON
// already escapes those below DEL.
func unprintable(r rune) bool {
	return (r >= 0x7f && r <= 0x9f) || r == 0xfeff || r == 0xfffe || r == 0xffff
}

// MarshalAll encodes objects as a YAML stream.
func MarshalAll(objects ...any) (_ []byte, err error) {
	documents := make([][]byte, len(objects))

	for i, object := range objects {
		if documents[i], err = Marshal(object); err != nil {
			return nil, err
		}
	}

	return bytes.Join(documents, []byte("---\n")), nil
}
