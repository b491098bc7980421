// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// The API reference has one Markdown row per field, with its path, type, description and validation rules. Characters
// that would break the table are escaped, and a label selector is named instead of expanded.
func TestSchemaFieldsAreWrittenAsTableRows(t *testing.T) {
	const source = `
properties:
  pools:
    description: "<a> |\nb"
    items:
      type: object
      required: [mode]
      x-kubernetes-validations: [{rule: "true", message: set one}]
      properties:
        mode: {type: string, enum: [A, B]}
        selector: {type: object, properties: {matchLabels: {}}}
`

	const want = "| `pools[]` | list of object | &lt;a> \\| b<br>Rule: set one. |\n" +
		"| `pools[].mode` | `A`, `B` (required) |  |\n" +
		"| `pools[].selector` | LabelSelector |  |\n"

	var object schema
	check.NoError(t, yaml.Unmarshal([]byte(source), &object))

	var got strings.Builder

	writeFields(&got, "Example", "", &object)

	check.Equal(t, want, got.String())
}
