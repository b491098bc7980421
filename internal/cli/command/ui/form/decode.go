// SPDX-License-Identifier: Apache-2.0

package form

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// maxDepth exceeds the nesting of every schema, and bounds the work for a name with many parts.
const maxDepth = 64

// Fault is a value that does not have the type of its field. It does not quote the value.
type Fault struct{ Name, Message string }

// Submission is a decoded form.
type Submission struct {
	// Object has the values that were filled in, as JSON types.
	Object map[string]any
	Faults []Fault

	// names maps each path in Object, joined with dots, to the name of its field.
	names map[string]string
}

// NameOf returns the name of the field at a path in Object, or of its closest ancestor.
func (s *Submission) NameOf(path []string) string {
	for ; len(path) > 0; path = path[:len(path)-1] {
		if name, ok := s.names[strings.Join(path, ".")]; ok {
			return name
		}
	}

	return Root
}

// input is a submitted value with those below it.
type input struct {
	name, text string
	below      map[string]*input
}

func (in *input) child(key string) *input {
	if in.below == nil {
		in.below = map[string]*input{}
	}

	if in.below[key] == nil {
		in.below[key] = &input{name: in.name + "/" + key}
	}

	return in.below[key]
}

// items returns the children in the numeric order of their keys. A shorter name has the smaller number.
func (in *input) items() []*input {
	return slices.SortedFunc(maps.Values(in.below), func(a, b *input) int {
		return cmp.Or(cmp.Compare(len(a.name), len(b.name)), cmp.Compare(a.name, b.name))
	})
}

// Decode reads the form's values for an object's schema. Empty inputs are unset. It checks types, but no other rules.
func Decode(schema *apiextensions.JSONSchemaProps, values map[string][]string) *Submission {
	root := &input{name: Root}

	for name, texts := range values {
		path, ok := strings.CutPrefix(name, Root+"/")
		if !ok || len(texts) == 0 {
			continue
		}

		at := root
		for _, key := range strings.SplitN(path, "/", maxDepth) {
			at = at.child(key)
		}

		at.text = strings.ReplaceAll(texts[0], "\r\n", "\n")
	}

	s := &Submission{names: map[string]string{}}
	s.Object = s.object(schema, root, nil)

	return s
}

// value converts an input to the JSON type of its schema, or to nil if unset. It records the input's name for path.
func (s *Submission) value(schema *apiextensions.JSONSchemaProps, in *input, path []string) any {
	s.names[strings.Join(path, ".")] = in.name

	switch controlOf(schema) {
	case Object, Flag:
		if object := s.object(schema, in, path); len(object) > 0 || in.text != "" {
			return object
		}
	case List:
		if items := s.list(schema.Items.Schema, in, path); len(items) > 0 {
			return items
		}
	case Map:
		if entries := s.entries(schema.AdditionalProperties.Schema, in, path); len(entries) > 0 {
			return entries
		}
	default:
		if in.text != "" {
			return s.scalar(schema, in)
		}
	}

	return nil
}

func (s *Submission) object(schema *apiextensions.JSONSchemaProps, in *input, path []string) map[string]any {
	object := map[string]any{}

	for _, key := range slices.Sorted(maps.Keys(in.below)) {
		property, known := schema.Properties[key]
		if !known {
			s.Faults = append(s.Faults, Fault{in.name, "has an input that the schema does not know: reload the page"})

			continue
		}

		if value := s.value(&property, in.below[key], append(path, key)); value != nil {
			object[key] = value
		}
	}

	return object
}

func (s *Submission) list(schema *apiextensions.JSONSchemaProps, in *input, path []string) []any {
	var items []any

	for _, item := range in.items() {
		if value := s.value(schema, item, append(path, strconv.Itoa(len(items)))); value != nil {
			items = append(items, value)
		}
	}

	return items
}

func (s *Submission) entries(schema *apiextensions.JSONSchemaProps, in *input, path []string) map[string]any {
	entries := map[string]any{}

	for _, item := range in.items() {
		key := item.child("key")
		value := s.value(schema, item.child("value"), append(path, key.text))

		switch _, repeated := entries[key.text]; {
		case key.text == "" && value == nil: // an empty row
		case key.text == "":
			s.Faults = append(s.Faults, Fault{key.name, "must be set"})
		case repeated:
			s.Faults = append(s.Faults, Fault{key.name, "is used twice: remove one of the entries"})
		case value != nil:
			entries[key.text] = value
		case schema.Type == "string":
			entries[key.text] = "" // as for a label
		default:
			s.Faults = append(s.Faults, Fault{item.child("value").name, "must be set"})
		}
	}

	return entries
}

// scalar converts an input's text to a boolean, number, string or YAML map. If that fails, it records a Fault.
func (s *Submission) scalar(schema *apiextensions.JSONSchemaProps, in *input) any {
	text := strings.TrimSpace(in.text)
	number, err := strconv.ParseInt(text, 0, 64)

	// A leading zero is ambiguous: it means octal in a file mode, and nothing in a VLAN ID.
	decimal := strconv.FormatInt(number, 10) == text
	octal := err == nil && strings.HasPrefix(text, "0o")

	switch {
	case schema.Type == "boolean":
		return in.text == "true"
	case schema.Type == "integer" && (decimal || octal), schema.XIntOrString && decimal:
		return number
	case schema.Type == "integer":
		s.Faults = append(s.Faults, Fault{in.name, "must be a whole number without leading zeros; write an octal file mode as 0o644"})

		return nil
	case schema.Type != "object":
		return in.text
	}

	if err := yamlsyntax.CheckAliases([]byte(in.text)); err != nil {
		s.Faults = append(s.Faults, Fault{in.name, err.Error()})

		return nil
	}

	var object map[string]any

	// The parser's errors may quote the text.
	if data, err := yaml.YAMLToJSONStrict([]byte(in.text)); err != nil || json.Unmarshal(data, &object) != nil || object == nil {
		s.Faults = append(s.Faults, Fault{in.name, "must be a map in YAML or JSON"})

		return nil
	}

	return object
}
