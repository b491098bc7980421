// SPDX-License-Identifier: Apache-2.0

package support

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/credential"
)

// contentFields hold free-form content, in which no rule can find every credential.
var contentFields = []string{"content", "contents", "manifest", "env", "environment", "headers", "extraManifestHeaders", "environmentConfig"}

// removeFrom masks what may be secret among the things that users and their tools write into an object, and adds it to the set.
func (s secretSet) removeFrom(object *unstructured.Unstructured) {
	// Tools such as kubectl keep a copy of the whole manifest in an annotation.
	annotations := object.GetAnnotations()
	maps.DeleteFunc(annotations, func(key, _ string) bool {
		return !strings.Contains(key, "ichor.maesh.dev/") && !strings.Contains(key, "cluster.x-k8s.io/")
	})

	object.SetAnnotations(annotations)

	if spec, found := object.Object["spec"]; found {
		object.Object["spec"] = s.removeFromValue(spec, false)
	}
}

// removeFromValue masks the strings that show a credential, or all if the value's field is secret.
func (s secretSet) removeFromValue(value any, secret bool) any {
	switch value := value.(type) {
	case map[string]any:
		s.removeFromFields(value, secret)
	case []any:
		afterFlag := false

		for i, element := range value {
			value[i] = s.removeFromValue(element, secret || afterFlag)

			flag, _ := element.(string)
			afterFlag = strings.HasPrefix(flag, "-") && !strings.Contains(flag, "=") && credential.NamesValue(flag)
		}
	case string:
		if secret || rules.HoldsCredential(value) || merge.HasUserInfo(value) || merge.HasCredentialQuery(value) {
			s.add(value)

			return merge.Mask
		}
	}

	return value
}

func (s secretSet) removeFromFields(fields map[string]any, secret bool) {
	// Environment variables and those of a ClusterClass are pairs of a name and a value.
	name, _ := fields["name"].(string)

	for key, field := range fields {
		_, isText := field.(string)
		_, isObject := field.(map[string]any)

		isReference := isObject && (strings.HasSuffix(key, "Ref") || strings.HasSuffix(key, "From"))
		isLabel := isText && (key == "name" || key == "kind")
		isNamed := !isObject && credential.NamesValue(key)
		holdsSecret := secret || isNamed || slices.Contains(contentFields, key) || (key == "value" && credential.NamesValue(name))

		fields[key] = s.removeFromValue(field, holdsSecret && !isReference && !isLabel)
	}
}
