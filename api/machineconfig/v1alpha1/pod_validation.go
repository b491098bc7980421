// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	kjson "sigs.k8s.io/json"
)

// incompletePod reports the fields that a pod needs before a kubelet runs it. No later step reports them: Talos passes
// pods on unchanged, and the kubelet only logs the rejection.
func incompletePod(pod *corev1.Pod) error {
	var faults []error

	missing := func(field, want string) { faults = append(faults, fmt.Errorf("%s: want %s", field, want)) }

	if pod.Name == "" {
		missing("metadata.name", "a name")
	}

	if len(pod.Spec.Containers) == 0 {
		missing("spec.containers", "at least one container")
	}

	for list, containers := range map[string][]corev1.Container{"containers": pod.Spec.Containers, "initContainers": pod.Spec.InitContainers} {
		for i := range containers {
			if containers[i].Name == "" {
				missing(fmt.Sprintf("spec.%s[%d].name", list, i), "a name")
			}

			if containers[i].Image == "" {
				missing(fmt.Sprintf("spec.%s[%d].image", list, i), "an image")
			}
		}
	}

	slices.SortFunc(faults, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })

	return errors.Join(faults...)
}

// typeError returns an error that names the field of data that does not decode into type t, and the expected type, or
// nil if data decodes. Unlike the decoder's errors, it never quotes a value.
func typeError(data json.RawMessage, t reflect.Type, path string) error {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}

	if kjson.UnmarshalCaseSensitivePreserveInts(data, reflect.New(t).Interface()) == nil {
		return nil
	}

	innerOrWant := func(inner error, want string) error {
		if inner != nil {
			return inner
		}

		return fmt.Errorf("%s: want %s", path, want)
	}

	switch {
	case reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()):
		return innerOrWant(nil, "a "+strings.ToLower(t.Name()))
	case t.Kind() == reflect.Struct:
		return innerOrWant(fieldTypeError(data, t, path), "an object")
	case t.Kind() == reflect.Map:
		return innerOrWant(entryTypeError(data, t, path), "an object")
	case t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		return innerOrWant(itemTypeError(data, t, path), "a list")
	case t.Kind() == reflect.String:
		return innerOrWant(nil, "text")
	case t.Kind() == reflect.Bool:
		return innerOrWant(nil, "true or false")
	case t.Kind() == reflect.Slice:
		return innerOrWant(nil, "base64")
	default:
		return innerOrWant(nil, "a whole number")
	}
}

func fieldTypeError(data json.RawMessage, t reflect.Type, path string) error {
	values := map[string]json.RawMessage{}
	_ = json.Unmarshal(data, &values) // If data is not an object, the caller reports that.

	for field := range t.Fields() {
		name := jsonName(field)

		value := data
		at := path // A field without a name is an embedded struct, whose fields are in the same JSON object.
		if name != "" {
			value = values[name]
			at = strings.TrimPrefix(path+"."+name, ".")
		}

		if value == nil {
			continue
		}

		if err := typeError(value, field.Type, at); err != nil {
			return err
		}
	}

	return nil
}

func entryTypeError(data json.RawMessage, t reflect.Type, path string) error {
	values := map[string]json.RawMessage{}
	_ = json.Unmarshal(data, &values) // If data is not an object, the caller reports that.

	for _, key := range slices.Sorted(maps.Keys(values)) {
		if err := typeError(values[key], t.Elem(), fmt.Sprintf("%s[%s]", path, key)); err != nil {
			return err
		}
	}

	return nil
}

func itemTypeError(data json.RawMessage, t reflect.Type, path string) error {
	var values []json.RawMessage
	_ = json.Unmarshal(data, &values) // If data is not a list, the caller reports that.

	for i, value := range values {
		if err := typeError(value, t.Elem(), fmt.Sprintf("%s[%d]", path, i)); err != nil {
			return err
		}
	}

	return nil
}
