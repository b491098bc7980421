// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// presence records which parts of a value the source explicitly set. It tells an explicit zero from an omitted field.
type presence struct {
	fields []presentField // of a struct, in the order of the source
	keys   []presentKey   // of a map
	items  []*presence    // of a list
	// node is kept for scalars and free-form values to locate decoding errors.
	node *yaml.Node
}

type presentField struct {
	index    int // in plan.fields
	presence *presence
}

type presentKey struct {
	key      string
	presence *presence
}

// wholeValue marks a value that is set as a whole.
var wholeValue = &presence{}

func (s *presence) hasField(p *plan, name string) bool {
	i, ok := p.byName[name]

	return ok && slices.ContainsFunc(s.fields, func(f presentField) bool { return f.index == i })
}

const (
	maxNodes = 1 << 18
	maxDepth = 128

	// bytesPerNode makes a long string count as several nodes.
	bytesPerNode = 64
)

// reader records the explicitly set fields of YAML nodes.
type reader struct {
	nodes int
	depth int
}

// at adds the line of a node to an error.
func at(node *yaml.Node, err error) error { return &fieldError{line: node.Line, err: err} }

// unaliased returns the node that an alias refers to, and any other node as it is.
func unaliased(node *yaml.Node) *yaml.Node { return cmp.Or(node.Alias, node) }

// enter follows aliases and bounds what they can expand to.
func (r *reader) enter(node *yaml.Node) (*yaml.Node, error) {
	for node.Kind == yaml.AliasNode && node.Alias != nil {
		node = node.Alias
	}

	r.nodes += 1 + len(node.Value)/bytesPerNode

	if r.nodes > maxNodes || r.depth > maxDepth {
		return nil, at(node, errors.New("the document is nested too deeply, or too large once aliases are expanded, for the limit of 16 MiB"))
	}

	return node, nil
}

// read returns the parts of a node that are explicitly set, checking them against p. It returns nil for a null.
func (r *reader) read(node *yaml.Node, p *plan) (*presence, error) {
	node, err := r.enter(node)
	if err != nil {
		return nil, err
	}

	if yamlsyntax.IsNull(node) {
		return nil, nil //nolint:nilnil // null sets nothing, and that is no error
	}

	r.depth++
	defer func() { r.depth-- }()

	switch p.shape {
	case shapePointer:
		return r.read(node, p.elem)
	case shapeStruct:
		return r.readStruct(node, p)
	case shapeMap:
		return r.readMap(node, p)
	case shapeList:
		return r.readList(node, p)
	case shapeFreeForm:
		return r.readFreeForm(node)
	case shapeScalar:
		if !p.custom && node.Kind != yaml.ScalarNode {
			return nil, at(node, fmt.Errorf("want %s, found %s", describeType(p.typ), describeNode(node)))
		}
	}

	return &presence{node: node}, nil
}

// pairs visits each entry of a mapping, whose keys must be unique scalars. It expands YAML merge keys (<<) last.
func (r *reader) pairs(node *yaml.Node, visit func(key, value *yaml.Node) error) error {
	seen := make(map[string]struct{}, len(node.Content)/2)

	var merged []*yaml.Node

	for i := 0; i+1 < len(node.Content); i += 2 {
		key, value := unaliased(node.Content[i]), node.Content[i+1]

		if key.Kind != yaml.ScalarNode {
			return at(key, errors.New("a key must be a string"))
		}

		if key.ShortTag() == "!!merge" {
			merged = append(merged, value)

			continue
		}

		if _, twice := seen[key.Value]; twice {
			return atField(key.Value, at(key, fmt.Errorf("the key %q appears twice; remove one", key.Value)))
		}

		seen[key.Value] = struct{}{}

		if err := visit(key, value); err != nil {
			return atField(key.Value, err)
		}
	}

	for _, value := range merged {
		if err := r.mergedPairs(value, seen, visit); err != nil {
			return err
		}
	}

	return nil
}

// mergedPairs visits the entries that a YAML merge key (<<) brings in, except those whose keys are already in seen.
func (r *reader) mergedPairs(node *yaml.Node, seen map[string]struct{}, visit func(key, value *yaml.Node) error) error {
	node, err := r.enter(node)
	if err != nil {
		return err
	}

	r.depth++
	defer func() { r.depth-- }()

	switch node.Kind {
	case yaml.SequenceNode:
		for _, item := range node.Content {
			if err := r.mergedPairs(item, seen, visit); err != nil {
				return err
			}
		}

		return nil
	case yaml.MappingNode:
		return r.pairs(node, func(key, value *yaml.Node) error {
			if _, exists := seen[key.Value]; exists {
				return nil
			}

			seen[key.Value] = struct{}{}

			return visit(key, value)
		})
	default:
		return at(node, errors.New("the merge key << needs a map"))
	}
}

func (r *reader) readStruct(node *yaml.Node, p *plan) (*presence, error) {
	if node.Kind != yaml.MappingNode {
		return nil, at(node, fmt.Errorf("want a map of fields, found %s", describeNode(node)))
	}

	s := &presence{node: node, fields: make([]presentField, 0, len(node.Content)/2)}

	err := r.pairs(node, func(key, value *yaml.Node) error {
		i, ok := p.byName[key.Value]
		if !ok {
			return at(key, unknownField(p, key.Value))
		}

		fs, err := r.read(value, p.fields[i].plan)
		if err != nil || fs == nil {
			return err
		}

		s.fields = append(s.fields, presentField{index: i, presence: fs})

		return nil
	})

	return s, err
}

func (r *reader) readMap(node *yaml.Node, p *plan) (*presence, error) {
	if node.Kind != yaml.MappingNode {
		return nil, at(node, fmt.Errorf("want a map, found %s", describeNode(node)))
	}

	s := &presence{node: node, keys: make([]presentKey, 0, len(node.Content)/2)}

	err := r.pairs(node, func(key, value *yaml.Node) error {
		ks, err := r.read(value, p.elem)
		if err != nil {
			return err
		}

		if ks == nil {
			if p.elem.shape == shapePointer {
				return at(value, errors.New("null is not allowed here; to remove the entry use $patch: delete"))
			}

			ks = wholeValue
		}

		s.keys = append(s.keys, presentKey{key: key.Value, presence: ks})

		return nil
	})

	return s, err
}

func (r *reader) readList(node *yaml.Node, p *plan) (*presence, error) {
	if node.Kind != yaml.SequenceNode {
		return nil, at(node, fmt.Errorf("want a list, found %s", describeNode(node)))
	}

	s := &presence{node: node, items: make([]*presence, 0, len(node.Content))}

	for i, item := range node.Content {
		itemPresence, err := r.read(item, p.elem)
		if err == nil && itemPresence == nil {
			if p.elem.shape == shapePointer || p.elem.shape == shapeStruct {
				err = at(item, errors.New("null is not allowed in this list; remove it"))
			}

			itemPresence = wholeValue
		}

		if err != nil {
			return nil, atField(strconv.Itoa(i), err)
		}

		s.items = append(s.items, itemPresence)
	}

	return s, nil
}

// readFreeForm checks an untyped map for what machinery cannot copy: it rejects non-string keys and retags timestamps.
func (r *reader) readFreeForm(node *yaml.Node) (*presence, error) {
	if node.Kind != yaml.MappingNode {
		return nil, at(node, fmt.Errorf("want a map, found %s", describeNode(node)))
	}

	return &presence{node: node}, r.checkFreeForm(node)
}

func (r *reader) checkFreeForm(node *yaml.Node) error {
	node, err := r.enter(node)
	if err != nil {
		return err
	}

	r.depth++
	defer func() { r.depth-- }()

	switch node.Kind { //nolint:exhaustive // documents and aliases cannot be here
	case yaml.MappingNode:
		return r.pairs(node, func(key, value *yaml.Node) error {
			if key.ShortTag() != "!!str" {
				return at(key, errors.New("a key must be a string; quote it"))
			}

			return r.checkFreeForm(value)
		})
	case yaml.SequenceNode:
		for i, item := range node.Content {
			if err := r.checkFreeForm(item); err != nil {
				return atField(strconv.Itoa(i), err)
			}
		}
	case yaml.ScalarNode:
		if node.ShortTag() == "!!timestamp" {
			node.Tag = "!!str"
		}

		if node.ShortTag() == "!!binary" {
			return at(node, errors.New("binary values are not supported here; write a string"))
		}
	}

	return nil
}
