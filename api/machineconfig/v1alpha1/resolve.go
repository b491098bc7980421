// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// ValueForm says what the value of a reference becomes in the Talos document.
type ValueForm string

// The forms.
const (
	// FormText is the text as it is.
	FormText ValueForm = ""
	// FormBytes is the text in base64.
	FormBytes ValueForm = "bytes"
	// FormPod is the object that the text holds.
	FormPod ValueForm = "pod"
	// FormObject is any object, in YAML or JSON.
	FormObject ValueForm = "object"
)

// Resolves reports whether a struct field is a reference, such as to a Secret, that supplies the value of a sibling
// field. If so, it returns the sibling's JSON name and the form that the value must have.
func Resolves(field reflect.StructField) (name string, form ValueForm, ok bool) {
	name, ok = field.Tag.Lookup("resolves")

	return name, ValueForm(field.Tag.Get("form")), ok
}

// found is a reference and the place in the Talos document that its value goes to.
type found struct {
	Reference
	pointer string
}

// target is a field that another field gives a value.
type target struct {
	object map[string]any // the Talos object that holds it
	name   string
	place  place
	form   ValueForm
	list   bool // entries are items of the form NAME=value
}

// resolve sets the field of object that the reference v supplies. Errors are collected in e.faults.
func (e *talosEncoder) resolve(object map[string]any, owner reflect.Value, field reflect.StructField, v reflect.Value, parent place) {
	at := parent.field(jsonName(field))
	name, form, _ := Resolves(field)
	to := target{object: object, name: name, place: parent.field(name), form: form, list: isList(owner, name)}

	switch from := v.Interface().(type) {
	case *SecretKeyReference:
		e.single(to, Reference{
			Path: at.path, Field: to.place.pointer, Source: Source{Kind: SourceSecret, Name: from.Name, Key: from.Key}, Credential: true,
		})
	case *ValueSource:
		if ref, ok := e.reference(to, from, at); ok {
			e.single(to, ref)
		}
	case map[string]ValueSource:
		e.entries(to, from, at)
	case []ValueSource:
		e.items(to, from, at)
	}
}

// isList reports whether the field of owner with this JSON name is a slice.
func isList(owner reflect.Value, name string) bool {
	for field := range owner.Type().Fields() {
		if jsonName(field) == name {
			return field.Type.Kind() == reflect.Slice
		}
	}

	return false
}

func (e *talosEncoder) reference(to target, from *ValueSource, at place) (Reference, bool) {
	source, ok := from.source()
	ref := Reference{Path: at.path, Field: to.place.pointer, Pod: to.form == FormPod, Object: to.form == FormObject, Source: source}

	if !ok {
		e.fault(ref, "set exactly one of secretKeyRef and configMapKeyRef")
	}

	return ref, ok
}

func (e *talosEncoder) fault(ref Reference, message string) {
	e.faults = append(e.faults, ReferenceFault{Reference: ref, Message: message})
}

func (e *talosEncoder) invalid(ref Reference, err error) {
	e.faults = append(e.faults, ReferenceFault{Reference: ref, Message: ref.Source.String() + " " + err.Error(), Err: err})
}

// single sets the target field to the value of one reference. It is an error if the field also has a literal value.
func (e *talosEncoder) single(to target, ref Reference) {
	if _, hasLiteral := to.object[to.name]; hasLiteral {
		e.fault(ref, to.name+" is set as well; set one of the two")

		return
	}

	if value, ok := e.lookUp(ref, to.place, to.form); ok {
		to.object[to.name] = value
	}
}

// entries adds the referenced values to the target, which is either a map or a list of "NAME=value" strings.
func (e *talosEncoder) entries(to target, from map[string]ValueSource, at place) {
	referencesBefore := len(e.references)
	literal := map[string]bool{}
	list, _ := to.object[to.name].([]any)

	object, ok := to.object[to.name].(map[string]any)
	if !ok {
		object = map[string]any{}
	}

	for _, item := range list {
		name, _, _ := strings.Cut(fmt.Sprint(item), "=")
		literal[name] = true
	}

	for name := range object {
		literal[name] = true
	}

	for _, name := range slices.Sorted(maps.Keys(from)) {
		source := from[name]

		ref, ok := e.reference(to, &source, at.key(name))
		if !ok {
			continue
		}

		switch {
		case literal[name]:
			e.fault(ref, fmt.Sprintf("%s sets %s as well; set it in one of the two", to.name, name))

			continue
		case to.list && (name == "" || strings.Contains(name, "=")):
			e.fault(ref, "a variable name must not be empty or contain =")

			continue
		}

		place := to.place.key(name)
		if to.list {
			place = to.place.index(len(list))
		}

		// Add the entry even if it has no value, so that later entries are recorded with the right index.
		value, _ := e.lookUp(ref, place, to.form)
		list = append(list, fmt.Sprintf("%s=%s", name, value))
		object[name] = value
	}

	switch {
	case len(e.references) == referencesBefore: // nothing is added
	case to.list:
		to.object[to.name] = list
	default:
		to.object[to.name] = object
	}
}

// items sets the target to the list of the referenced values.
func (e *talosEncoder) items(to target, from []ValueSource, at place) {
	list := make([]any, 0, len(from))

	for i := range from {
		ref, ok := e.reference(to, &from[i], at.index(i))
		if !ok {
			continue
		}

		if value, ok := e.lookUp(ref, to.place.index(i), to.form); ok {
			list = append(list, value)
		}
	}

	to.object[to.name] = list
}

// lookUp records the reference and returns its value in the given form. It returns false if the encoder only collects
// references, or if the value is missing or invalid, which it records in e.faults.
func (e *talosEncoder) lookUp(ref Reference, to place, form ValueForm) (any, bool) {
	e.references = append(e.references, found{Reference: ref, pointer: to.pointer})

	if !e.resolving {
		return nil, false
	}

	value := ""
	ok := false
	if e.values != nil {
		value, ok = e.values(ref.Source)
	}

	if !ok {
		e.faults = append(e.faults, ReferenceFault{Reference: ref, Missing: true, Message: "there is no " + ref.Source.String()})

		return nil, false
	}

	maxBytes := 0
	if ref.Credential {
		value = Credential(value)
		maxBytes = MaxCredential
	}

	if err := CheckValue(value, maxBytes); err != nil {
		e.invalid(ref, err)

		return nil, false
	}

	switch {
	case ref.Credential && value == "":
		e.invalid(ref, errors.New("is empty"))
	case form == FormBytes:
		return base64.StdEncoding.EncodeToString([]byte(value)), true
	case form == FormObject:
		object, err := decodeObject(value)
		if err == nil {
			return object, true
		}

		e.invalid(ref, err)
	case form == FormPod:
		pod, err := decodePod(value, ref.Source.Kind == SourceSecret)
		if err == nil {
			return pod, true
		}

		e.invalid(ref, err)
	default:
		return value, true
	}

	return nil, false
}

// Credential removes the trailing newline, which many tools add, from a single-line Secret value. It returns a
// multi-line value, such as a PEM key, unchanged.
func Credential(value string) string {
	line, rest, found := strings.Cut(value, "\n")
	if !found || rest != "" {
		return value
	}

	return strings.TrimSuffix(line, "\r")
}
