// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"bytes"
	"fmt"

	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// EncodeMasked is like Encode but replaces every secret with Mask, for display.
func (c *Config) EncodeMasked() ([]byte, error) { return c.joinDocuments((*document).encodeMasked) }

func (d *document) encodeMasked() ([]byte, error) {
	if d.masked != nil {
		return d.masked, nil
	}

	secrets := map[string]bool{}

	for _, leaf := range d.flat() {
		if leaf.Value.Secret() {
			secrets[leaf.Pointer] = true
		}
	}

	encoded, err := d.encode()
	if err != nil || len(secrets) == 0 {
		return encoded, err
	}

	if encoded, err = maskYAML(encoded, secrets); err != nil {
		return nil, &Error{Index: -1, ID: d.id, Err: fmt.Errorf("cannot be masked: %w", err)}
	}

	d.masked = encoded

	return encoded, nil
}

func maskYAML(encoded []byte, secrets map[string]bool) ([]byte, error) {
	var root yaml.Node
	if err := yaml.Unmarshal(encoded, &root); err != nil {
		return nil, err
	}

	maskNode(root.Content[0], "", secrets)

	var buf bytes.Buffer

	writer := yaml.NewEncoder(&buf)
	writer.SetIndent(4)

	if err := writer.Encode(&root); err != nil {
		return nil, err
	}

	return buf.Bytes(), writer.Close()
}

func maskNode(node *yaml.Node, pointer string, secrets map[string]bool) {
	if secrets[pointer] {
		*node = *yamlsyntax.Scalar(Mask)
	}

	for below, child := range yamlsyntax.Children(node, pointer) {
		maskNode(child, below, secrets)
	}
}
