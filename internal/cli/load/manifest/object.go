// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
	sigsyaml "sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/cli/parallel"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// Ref names an object.
type Ref struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

// String formats the reference as "TalosConfigPatch default/gpu".
func (r Ref) String() string { return r.Kind + " " + r.Namespace + "/" + r.Name }

// RefTo names an object of a kind.
func RefTo(kind string, object metav1.Object) Ref {
	return Ref{kind, object.GetNamespace(), object.GetName()}
}

// Object is one object of a document.
type Object struct {
	Location
	Ref

	// GVK is the object's API version and kind.
	GVK schema.GroupVersionKind

	// Decrypted is true if sops has decrypted the object's file.
	Decrypted bool

	// DecryptError is why the object's file is still encrypted, and what to do.
	DecryptError error

	// hadSOPSMetadata is true if the object had metadata of SOPS, which content then lacks.
	hadSOPSMetadata bool

	content map[string]any
	node    *yaml.Node

	// admitted is set once the object has passed the rules of its CRD.
	admitted bool
}

// At returns the location of a field, or of its closest existing ancestor.
func (o *Object) At(path string) Location {
	location := o.Location
	if o.node != nil {
		location.Line = lineOf(o.node, path)
	}

	return location
}

// Unstructured returns a copy of the object as it was written.
func (o *Object) Unstructured() *unstructured.Unstructured {
	return (&unstructured.Unstructured{Object: o.content}).DeepCopy()
}

// Syntax returns an UnreadableError with the location if the document is not valid YAML or JSON.
func (d Document) Syntax() error {
	_, err := d.parse()

	return err
}

func (d Document) parse() (*yaml.Node, error) {
	root := &yaml.Node{}
	decoder := yaml.NewDecoder(bytes.NewReader(d.Data))

	err := decoder.Decode(root)
	if err == nil {
		// Anything after the first document would otherwise be dropped silently.
		if err = decoder.Decode(&yaml.Node{}); err == nil {
			return nil, unreadable(`%s: another document follows: separate documents with a "---" line`, d.Location)
		}
	}

	if !errors.Is(err, io.EOF) {
		fault := yamlsyntax.Explain(d.Data, err)
		at := d.Location
		if fault.Line > 0 {
			at.Line = d.linesBefore() + fault.Line
		}

		return nil, unreadable("%s: %w", at, fault)
	}

	yamlsyntax.MoveDown(root, d.linesBefore())

	return root, nil
}

// parse returns the objects of all valid documents.
func (f file) parse(namespace string) ([]*Object, error) {
	found, err := parallel.Map(Split(f.name, f.data), func(document Document) ([]*Object, error) { return parse(document, namespace) })

	return slices.Concat(found...), err
}

// decode returns the document's syntax tree and its JSON.
func (d Document) decode() (*yaml.Node, []byte, error) {
	node, err := d.parse()
	if err != nil {
		return nil, nil, err
	}

	if node.Kind == yaml.DocumentNode && len(node.Content) == 1 {
		node = node.Content[0]
	}

	if err := checkSeparated(d.Location, node); err != nil {
		return nil, nil, err
	}

	// The error of the conversion to JSON would quote such a key, with any password in it.
	if key := collectionKey(node); key != nil {
		at := d.Location
		at.Line = key.Line

		return nil, nil, unreadable("%s: not valid YAML or JSON: a key is a map or a list: %s", at,
			cmp.Or(yamlsyntax.Leftovers(d.Data), "check the colons and commas before it"))
	}

	if err := yamlsyntax.CheckAliases(d.Data); err != nil {
		return nil, nil, unreadable("%s: %w", d.Location, err)
	}

	data, err := sigsyaml.YAMLToJSONStrict(d.Data)
	if err != nil {
		return nil, nil, unreadable("%s: not valid YAML or JSON: %s", d.Location, d.withFileLines(err.Error()))
	}

	return node, data, nil
}

// parserLine matches the line number at the start of each of the parser's complaints.
var parserLine = regexp.MustCompile(`(?m)(?:^ *|yaml: )line (\d+):`)

// withFileLines turns the line numbers in a message of the parser into those of the file.
func (d Document) withFileLines(message string) string {
	return parserLine.ReplaceAllStringFunc(message, func(match string) string {
		number := parserLine.FindStringSubmatch(match)[1]
		line, _ := strconv.Atoi(number) // It has only digits.

		return strings.Replace(match, number, strconv.Itoa(d.linesBefore()+line), 1)
	})
}

// parse returns a document's object, or the items of a List. namespace is the default for objects without one.
func parse(document Document, namespace string) ([]*Object, error) {
	node, data, err := document.decode()
	if err != nil {
		return nil, err
	}

	var content map[string]any
	if err = json.Unmarshal(data, &content); err != nil || content == nil {
		return nil, unreadable("%s: want a Kubernetes object, which is a map with apiVersion and kind", document.Location)
	}

	if content["kind"] == machineconfig.KindTalosConfigPatch {
		if slip := yamlsyntax.FindSlip(node, document.Data, document.Line); slip != nil {
			at := document.Location
			at.Line = slip.Line

			return nil, unreadable("%s: %w", at, slip)
		}
	}

	return objects(document.Location, content, node, namespace)
}

// collectionKey returns the first key that is a map or a list, or nil.
func collectionKey(node *yaml.Node) *yaml.Node {
	for i, child := range node.Content {
		isKey := node.Kind == yaml.MappingNode && i%2 == 0
		if isKey && (child.Kind == yaml.MappingNode || child.Kind == yaml.SequenceNode) {
			return child
		}

		if key := collectionKey(child); key != nil {
			return key
		}
	}

	return nil
}

// checkSeparated rejects objects or lists that were appended to one document, as by "kubectl get -o yaml >> FILE".
func checkSeparated(location Location, node *yaml.Node) error {
	if node.Kind != yaml.MappingNode {
		return nil
	}

	var repeated []string

	seen := map[string]bool{}

	for pair := range slices.Chunk(node.Content, 2) {
		key := pair[0]

		if seen[key.Value] {
			if len(repeated) == 0 {
				location.Line = key.Line
			}

			repeated = append(repeated, prose.InLine(key.Value))
		}

		seen[key.Value] = true
	}

	if !slices.Contains(repeated, "kind") {
		return nil
	}

	return unreadable(`%s: another object or list starts here and repeats %s: separate them with a "---" line`, location, prose.Names(repeated))
}

// objects returns content as one Object or, if it is a list, its items. namespace is the default namespace.
func objects(location Location, content map[string]any, node *yaml.Node, namespace string) ([]*Object, error) {
	u := unstructured.Unstructured{Object: content}

	gvk := u.GroupVersionKind()
	// By default, SOPS encrypts apiVersion, kind and metadata too.
	if isEncrypted(content) && (gvk.Kind == "" || strings.HasPrefix(gvk.Kind, "ENC[")) {
		return []*Object{{Location: location, content: content, node: node}}, nil
	}

	if gvk.Version == "" || gvk.Kind == "" {
		return nil, unreadable("%s: want a Kubernetes object: apiVersion and kind must be set", location)
	}

	items, hasItems := content["items"].([]any)
	if !hasItems || !isList(gvk) {
		ref := Ref{Kind: gvk.Kind, Namespace: cmp.Or(u.GetNamespace(), namespace), Name: u.GetName()}
		u.SetNamespace(ref.Namespace)

		return []*Object{{Location: location, Ref: ref, GVK: gvk, content: content, node: node}}, nil
	}

	var (
		all  []*Object
		errs []error
	)

	_, list := yamlsyntax.Child(node, "items")

	for i, item := range items {
		at := location
		below := node

		if list != nil && list.Kind == yaml.SequenceNode && i < len(list.Content) {
			below = list.Content[i]
			at.Line = below.Line
		}

		itemContent, ok := item.(map[string]any)
		if !ok {
			errs = append(errs, unreadable("%s: items[%d]: want a Kubernetes object", at, i))

			continue
		}

		inheritKind(itemContent, gvk)

		found, err := objects(at, itemContent, below, namespace)
		if err != nil {
			errs = append(errs, fmt.Errorf("items[%d]: %w", i, err))
		}

		all = append(all, found...)
	}

	return all, errors.Join(errs...)
}

// isList reports whether a kind is List, or the typed list of a kind that is read, such as MachineList.
func isList(gvk schema.GroupVersionKind) bool {
	itemKind, hasSuffix := strings.CutSuffix(gvk.Kind, "List")
	_, relevant := kindOf(gvk.GroupVersion().WithKind(itemKind))
	generic := gvk.Group == "" && itemKind == ""

	return hasSuffix && (generic || relevant)
}

// inheritKind sets the kind of an item of a typed list, which the API server omits.
func inheritKind(item map[string]any, list schema.GroupVersionKind) {
	if item["kind"] == nil && list.Kind != "List" {
		item["apiVersion"] = list.GroupVersion().String()
		item["kind"] = strings.TrimSuffix(list.Kind, "List")
	}
}
