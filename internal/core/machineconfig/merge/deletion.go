// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// Deletion removes the value at Tokens, or the whole document if Tokens is empty. If Key is set, Tokens refers to a
// list, and the element whose field Key equals Value is removed.
type Deletion struct {
	Tokens     []string
	Key, Value string

	// Line is the line in the source, 0 when unknown.
	Line int
}

func (d Deletion) String() string {
	if d.Key == "" {
		return JoinPointer(d.Tokens)
	}

	return JoinPointer(d.Tokens) + "/" + jsonpointer.Escape(d.Key+"="+d.Value)
}

// CheckDeletion rejects a deletion that can never apply: an unknown kind, a missing or unexpected name, an invalid
// path, or a field that identifies the document. [Config.Delete] detects some of these only if the document exists.
// Errors are of type *Error.
func CheckDeletion(id ID, pointer string) error {
	tokens, err := splitPointer(pointer)
	if err != nil {
		return inDocument(-1, id, err)
	}

	empty, p, err := headOf(id).plan()
	if err != nil {
		return inDocument(-1, id, err)
	}

	_, named := empty.(config.NamedDocument)

	switch {
	case named && id.Name == "":
		return inDocument(-1, id, fmt.Errorf("name is missing: specify which %s", id.Kind))
	case !named && id.Name != "":
		return inDocument(-1, id, errors.New("documents of this kind have no name, and a config has at most one: remove name"))
	}

	d := patchDocument{id: id, plan: p}

	return inDocument(-1, id, d.checkDeletion(Deletion{Tokens: tokens}, empty))
}

// TakeDeletions extracts every `$patch: delete` from a document and drops the maps and lists that become empty.
func TakeDeletions(root *yaml.Node) ([]Deletion, error) {
	if isDelete(root) {
		return []Deletion{{Line: root.Line}}, nil
	}

	t := deletionTaker{}
	_, err := t.walk(root, nil, false, 0)

	return t.out, err
}

type deletionTaker struct{ out []Deletion }

func isDelete(node *yaml.Node) bool {
	_, directive := yamlsyntax.Child(node, "$patch")

	return directive != nil && directive.Value == "delete"
}

// walk extracts deletions and reports whether the node became empty and should be dropped.
func (t *deletionTaker) walk(node *yaml.Node, path []string, inList bool, depth int) (bool, error) {
	if depth > maxDepth {
		return false, at(node, errors.New("the document is nested too deeply"))
	}

	switch node.Kind {
	case yaml.MappingNode:
		return t.walkMap(node, path, inList, depth)
	case yaml.SequenceNode:
		return t.walkList(node, path, inList, depth)
	default:
		return false, nil
	}
}

func (t *deletionTaker) walkMap(node *yaml.Node, path []string, inList bool, depth int) (bool, error) {
	before := len(node.Content)

	for i := 0; i+1 < len(node.Content); {
		key, value := node.Content[i], node.Content[i+1]

		if key.Value == "$patch" {
			return false, atField("$patch", at(value, errors.New(`the only $patch is "delete"`)))
		}

		sub := append(slices.Clone(path), key.Value)

		if isDelete(value) {
			if inList {
				return false, atField(key.Value, at(value, errors.New("a field inside a list element cannot be deleted; "+
					"delete the element, or use a deletion with a path")))
			}

			t.out = append(t.out, Deletion{Tokens: sub, Line: key.Line})
			node.Content = slices.Delete(node.Content, i, i+2)

			continue
		}

		gone, err := t.walk(value, sub, inList, depth+1)
		if err != nil {
			return false, atField(key.Value, err)
		}

		if gone {
			node.Content = slices.Delete(node.Content, i, i+2)

			continue
		}

		i += 2
	}

	return before > 0 && len(node.Content) == 0, nil
}

func (t *deletionTaker) walkList(node *yaml.Node, path []string, inList bool, depth int) (bool, error) {
	before := len(node.Content)

	for i := 0; i < len(node.Content); {
		item := node.Content[i]

		if isDelete(item) {
			if inList {
				return false, atField(strconv.Itoa(i), at(item, errors.New("an element of a list inside a list element cannot be deleted; "+
					"use a deletion with a path")))
			}

			key, value, err := selectorOf(item)
			if err != nil {
				return false, atField(strconv.Itoa(i), err)
			}

			t.out = append(t.out, Deletion{Tokens: slices.Clone(path), Key: key, Value: value, Line: item.Line})
			node.Content = slices.Delete(node.Content, i, i+1)

			continue
		}

		if _, err := t.walk(item, append(slices.Clone(path), strconv.Itoa(i)), true, depth+1); err != nil {
			return false, atField(strconv.Itoa(i), err)
		}

		i++
	}

	return before > 0 && len(node.Content) == 0, nil
}

// selectorOf returns the field that selects a list element for deletion: as in Talos, the first other than $patch.
func selectorOf(node *yaml.Node) (key, value string, err error) {
	for i := 0; i+1 < len(node.Content); i += 2 {
		k, v := node.Content[i], unaliased(node.Content[i+1])
		if k.Value == "$patch" {
			continue
		}

		if v.Kind != yaml.ScalarNode {
			return "", "", atField(k.Value, at(v, fmt.Errorf("want a value that selects the element to delete, found %s", describeNode(v))))
		}

		return k.Value, v.Value, nil
	}

	return "", "", at(node, errors.New("specify the element to delete: add a field that identifies it, such as its name"))
}

// isBare reports whether a document has nothing to merge besides its identifying fields.
func isBare(node *yaml.Node) bool {
	for i := 0; i+1 < len(node.Content); i += 2 {
		switch node.Content[i].Value {
		case "kind", "apiVersion", "name", "version", "$patch":
		default:
			return isDelete(node)
		}
	}

	return true
}
