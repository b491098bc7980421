// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"encoding/json"
	"fmt"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"

	bootstrapcrd "github.com/maesh-dev/ichor/config/bootstrap/crd"
)

// restoreDescriptions adds the descriptions that the kind's CRD has no room for. Errors and the web view show them.
func restoreDescriptions(kind string, root *apiextensions.JSONSchemaProps) error {
	var byKind map[string]map[string]string
	if err := json.Unmarshal(bootstrapcrd.Descriptions(), &byKind); err != nil {
		return fmt.Errorf("read the field descriptions: %w", err)
	}

	setDescriptions(root, "", byKind[kind])

	return nil
}

func setDescriptions(schema *apiextensions.JSONSchemaProps, path string, byPath map[string]string) {
	if description, found := byPath[path]; found {
		schema.Description = description
	}

	for name, property := range schema.Properties {
		setDescriptions(&property, path+"."+name, byPath)
		schema.Properties[name] = property
	}

	if schema.Items != nil {
		setDescriptions(schema.Items.Schema, path+".*", byPath)
	}

	if values := schema.AdditionalProperties; values != nil && values.Schema != nil {
		setDescriptions(values.Schema, path+".*", byPath)
	}
}
