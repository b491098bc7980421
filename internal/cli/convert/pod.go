// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	kjson "sigs.k8s.io/json"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/text/suggest"
	"github.com/maesh-dev/ichor/internal/text/yamlsyntax"
)

// aboutField describes an invalid reference in terms of the field that the user wrote, not the key that its value moved to.
func aboutField(fault machineconfigv1alpha1.ReferenceFault) string {
	if fault.Err == nil {
		return "cannot come from a Secret: " + fault.Message
	}

	message := fault.Err.Error()

	unknown, ok := errors.AsType[kjson.FieldError](fault.Err)
	if !ok {
		return message
	}

	if near := podField(unknown.FieldPath()); near != "" {
		message += fmt.Sprintf("; did you mean %s?", near)
	}

	return message
}

// podField suggests the Pod field for a misspelled path such as "spec.hostnetwork".
func podField(path string) string {
	t := reflect.TypeFor[corev1.Pod]()
	tokens := yamlsyntax.PathTokens(path)

	for i, token := range tokens {
		for t = target(t); t.Kind() == reflect.Slice || t.Kind() == reflect.Map; t = target(t) {
			t = t.Elem()
		}

		if t.Kind() != reflect.Struct {
			return ""
		}

		known := fieldsOf(t).byName
		if i == len(tokens)-1 {
			names := slices.Collect(maps.Keys(known))

			return cmp.Or(suggest.Nearest(token, names), suggest.Longer(token, names))
		}

		if field, ok := known[token]; ok {
			t = field.Type
		}
	}

	return ""
}
