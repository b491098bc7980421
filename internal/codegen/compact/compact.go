// SPDX-License-Identifier: Apache-2.0

// Package compact shrinks the schema of TalosConfigPatch, which client-side kubectl apply must store in an annotation.
// It removes nothing that the API server validates with. It is pure.
package compact

import (
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
)

// documents is the path of a Talos document. The items of a list and the values of a map are named *.
const documents = ".spec.documents.*"

// standard are the prefixes of Kubernetes' own fields, which Kubernetes describes.
var standard = []string{".apiVersion", ".kind", ".spec.clusterSelector.", ".spec.machineSelector.", ".status.conditions."}

// Schema compacts the root of a schema in place, and returns the originals of the descriptions that it cuts, by path.
func Schema(root *apiextensionsv1.JSONSchemaProps) map[string]string {
	originals := map[string]string{}
	compact(root, "", originals)

	return originals
}

// compact shrinks a schema and its children in place. It saves each description that it changes in originals.
func compact(schema *apiextensionsv1.JSONSchemaProps, path string, originals map[string]string) {
	if kept := keptDescription(path, schema.Description); kept != schema.Description {
		originals[path] = schema.Description
		schema.Description = kept
	}

	// The extension alone implies both alternatives.
	if schema.XIntOrString {
		schema.AnyOf = nil
	}

	bounded := schema.Minimum != nil && schema.Maximum != nil
	if schema.Format == "int64" || (schema.Format == "int32" && bounded) { // These formats validate nothing more.
		schema.Format = ""
	}

	for name, property := range schema.Properties {
		compact(&property, path+"."+name, originals)
		schema.Properties[name] = property
	}

	if schema.Items != nil {
		compact(schema.Items.Schema, path+".*", originals)
	}

	if schema.AdditionalProperties != nil {
		compact(schema.AdditionalProperties.Schema, path+".*", originals)
	}
}

// keptDescription shortens a description: to one sentence for a kind, and to "" for Talos' and Kubernetes' fields.
func keptDescription(path, description string) string {
	field, inDocument := strings.CutPrefix(path, documents+".")

	switch {
	case slices.ContainsFunc(standard, func(prefix string) bool { return strings.HasPrefix(path, prefix) }):
		return ""
	case !inDocument, strings.HasPrefix(description, "Rejected: "):
		return description
	case strings.Contains(field, "."):
		return ""
	default:
		sentence, _, _ := strings.Cut(description, "\nSee ")

		return sentence
	}
}
