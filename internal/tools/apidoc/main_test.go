// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"
)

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
	if err := yaml.Unmarshal([]byte(source), &object); err != nil {
		t.Fatal(err)
	}

	var got strings.Builder

	writeFields(&got, "", &object)

	if diff := cmp.Diff(want, got.String()); diff != "" {
		t.Error(diff)
	}
}
