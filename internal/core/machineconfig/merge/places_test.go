// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"encoding"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// place is one scalar of a document that is not inside an appending list. Places are found by walking the Go types,
// independently of the package's merge plans.
type place struct {
	tokens []string
	typ    reflect.Type // without pointers
	// set sets this scalar field in a document to the value or to zero.
	set func(doc reflect.Value, value reflect.Value)
	get func(doc reflect.Value) reflect.Value
	// keys maps the paths of list key fields to the values that a patch must repeat to match the element.
	keys map[string]string
}

func (p place) pointer() string { return "/" + strings.Join(p.tokens, "/") }

// placesOf lists the scalar fields of a fully populated document.
func placesOf(doc config.Document) []place {
	var out []place

	walkPlaces(reflect.TypeOf(doc).Elem(), place{
		get: func(doc reflect.Value) reflect.Value { return doc },
	}, false, &out)

	return out
}

func (p place) step(token string, get func(reflect.Value) reflect.Value) place {
	outer := p.get

	return place{
		tokens: append(slices.Clone(p.tokens), token),
		get:    func(doc reflect.Value) reflect.Value { return get(outer(doc)) },
		keys:   maps.Clone(p.keys),
	}
}

func walkPlaces(t reflect.Type, p place, inMap bool, out *[]place) {
	switch {
	case t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct && !isWhole(t.Elem()):
		walkPlaces(t.Elem(), place{tokens: p.tokens, keys: p.keys, get: func(doc reflect.Value) reflect.Value { return p.get(doc).Elem() }}, false, out)
	case t.Kind() == reflect.Struct && !isWhole(t):
		if !inMap { // fields of a struct held by value in a map cannot be set in place
			walkFields(t, p, out)
		}
	case t.Kind() == reflect.Map:
		walkMapPlace(t, p, out)
	case t.Kind() == reflect.Slice && !isWhole(t):
		walkListPlace(t, p, out)
	default:
		p.typ = t
		for p.typ.Kind() == reflect.Pointer {
			p.typ = p.typ.Elem()
		}

		if p.set == nil {
			p.set = func(doc, value reflect.Value) { setPlace(p.get(doc), value) }
		}

		*out = append(*out, p)
	}
}

func setPlace(at, value reflect.Value) {
	if at.Kind() == reflect.Pointer {
		at.Set(reflect.New(at.Type().Elem()))
		at = at.Elem()
	}

	at.Set(value)
}

// isWhole reports whether a type is written as a single YAML scalar, such as an IP address, even if it is a struct or
// slice in Go.
func isWhole(t reflect.Type) bool {
	if _, text := texts[t.String()]; text {
		return true
	}

	switch reflect.New(t).Interface().(type) {
	case encoding.TextUnmarshaler, interface{ UnmarshalYAML(func(any) error) error }:
		return !strings.HasPrefix(t.String(), "x509.")
	}

	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
}

func walkFields(t reflect.Type, p place, out *[]place) {
	if t == reflect.TypeFor[meta.Unstructured]() {
		for _, token := range []string{"text", "number"} {
			sub := p.step(token, nil)
			sub.get = func(doc reflect.Value) reflect.Value {
				return reflect.ValueOf(p.get(doc).Interface().(meta.Unstructured).Object[token]) //nolint:forcetypeassert // the type is known
			}
			sub.set = func(doc, value reflect.Value) {
				p.get(doc).Interface().(meta.Unstructured).Object[token] = value.Interface() //nolint:forcetypeassert // the type is known
			}
			sub.typ = reflect.TypeOf(map[string]any{"text": "", "number": 0}[token])
			*out = append(*out, sub)
		}

		return
	}

	for i := range t.NumField() {
		sf := t.Field(i)
		name, options, _ := strings.Cut(sf.Tag.Get("yaml"), ",")

		if strings.HasPrefix(t.String(), "x509.") {
			name = strings.ToLower(sf.Name)
		}

		get := func(v reflect.Value) reflect.Value { return v.Field(i) }

		switch {
		case strings.Contains(options, "inline"):
			sub := p.step("", get)
			sub.tokens = p.tokens
			walkPlaces(sf.Type, sub, false, out)
		case strings.Contains(sf.Tag.Get("merge"), "replace"):
			// Lists that are replaced as a whole are covered by TestPatchesAreMergedIntoTheBaseConfig.
		case sf.IsExported() && name != "-":
			walkPlaces(sf.Type, p.step(name, get), false, out)
		}
	}
}

func walkMapPlace(t reflect.Type, p place, out *[]place) {
	key := reflect.ValueOf("a/b").Convert(t.Key())
	sub := p.step("a/b", func(v reflect.Value) reflect.Value { return v.MapIndex(key) })
	sub.set = func(doc, value reflect.Value) { p.get(doc).SetMapIndex(key, value) }

	if t.Elem().Kind() == reflect.Pointer {
		sub.set = nil
	}

	walkPlaces(t.Elem(), sub, true, out)
}

// walkListPlace descends into lists whose elements Talos matches by key.
func walkListPlace(t reflect.Type, p place, out *[]place) {
	key := map[string]string{
		"v1alpha1.NetworkDeviceList":         "interface",
		"v1alpha1.VlanList":                  "vlanId",
		"v1alpha1.AdmissionPluginConfigList": "name",
		"extensions.ConfigFileList":          "mountPath",
	}[t.String()]
	if key == "" {
		return
	}

	sub := p.step("0", func(v reflect.Value) reflect.Value { return v.Index(0) })
	if sub.keys == nil {
		sub.keys = map[string]string{}
	}

	value := "first"
	if key == "vlanId" {
		value = "10"
	}

	sub.keys["/"+strings.Join(append(slices.Clone(sub.tokens), key), "/")] = value

	walkPlaces(t.Elem(), sub, false, out)
}

// patchText returns a patch that sets the given scalar fields, plus the fields that identify the document and list elements.
func patchText(t testing.TB, doc config.Document, values map[string]*yaml.Node, tokens map[string][]string) string {
	t.Helper()

	root := &yaml.Node{Kind: yaml.MappingNode}

	if doc.Kind() != "v1alpha1" {
		put(root, []string{"apiVersion"}, scalarNode("v1alpha1"))
		put(root, []string{"kind"}, scalarNode(doc.Kind()))

		if named, ok := doc.(config.NamedDocument); ok {
			put(root, []string{"name"}, scalarNode(named.Name()))
		}
	}

	for _, pointer := range slices.Sorted(maps.Keys(values)) {
		put(root, tokens[pointer], values[pointer])
	}

	b, err := yaml.Marshal(root)
	check.NoError(t, err)

	return string(b)
}

func scalarNode(value string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Value: value}
}

// put sets a value in a YAML node tree. The path token "0" creates a list.
func put(node *yaml.Node, tokens []string, value *yaml.Node) {
	for i, token := range tokens {
		var next *yaml.Node

		if token == "0" {
			node.Kind = yaml.SequenceNode
			if len(node.Content) == 0 {
				node.Content = []*yaml.Node{{Kind: yaml.MappingNode}}
			}

			next = node.Content[0]
		} else {
			for j := 0; j+1 < len(node.Content); j += 2 {
				if node.Content[j].Value == token {
					next = node.Content[j+1]
				}
			}

			if next == nil {
				next = &yaml.Node{Kind: yaml.MappingNode}
				node.Content = append(node.Content, scalarNode(token), next)
			}
		}

		if i == len(tokens)-1 {
			*next = *value
		}

		node = next
	}
}

// saying returns a patch that sets one scalar field.
func (p place) saying(t testing.TB, doc config.Document, value *yaml.Node) string {
	t.Helper()

	values := map[string]*yaml.Node{}
	tokens := map[string][]string{}
	for key, text := range p.keys {
		values[key] = scalarNode(text)
		tokens[key] = strings.Split(key[1:], "/")
	}

	values[p.pointer()] = value
	tokens[p.pointer()] = p.tokens

	return patchText(t, doc, values, tokens)
}

// isIdentityPlace reports whether a field identifies its document or list element, so that a patch cannot change it.
func (p place) isIdentityPlace(doc config.Document) bool {
	_, named := doc.(config.NamedDocument)
	_, isKey := p.keys[p.pointer()]

	return isKey || (len(p.tokens) == 1 && IDOf(doc).Kind != LegacyKind && isIdentity(IDOf(doc), named)(p.tokens[0]))
}

// wireOf returns a value as it appears in the encoded config.
func wireOf(t testing.TB, value reflect.Value) *yaml.Node {
	t.Helper()

	if value.Kind() == reflect.Slice && value.Type().String() == "[]uint8" { // only in the x509 structs
		value = reflect.ValueOf(map[string]string{"second": "c2Vjb25k"}[string(value.Bytes())])
	}

	p := reflect.New(value.Type())
	p.Elem().Set(value)

	b, err := yaml.Marshal(p.Interface())
	check.NoError(t, err)

	var node yaml.Node
	check.NoError(t, yaml.Unmarshal(b, &node))

	return node.Content[0]
}
