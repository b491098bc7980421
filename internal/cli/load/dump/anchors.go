// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	yamlv4 "go.yaml.in/yaml/v4"
	kjson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"
)

// Both patterns also match inside strings, which only costs time.
var (
	anchorOrAlias = regexp.MustCompile(`(?:^|[\s\[{,:])[&*][\w-]`)
	aliasName     = regexp.MustCompile(`\*([\w-]+)`)
)

func usesAnchors(text []byte) bool { return bytes.ContainsAny(text, "&*") && anchorOrAlias.Match(text) }

// anchors carries YAML anchors from one fragment of a document to the next. PyYAML writes them for objects that list items share.
type anchors struct {
	// values holds the JSON of each anchor so far.
	values map[string][]byte

	// expanded counts against maxAliasSize.
	expanded *int
}

// parse returns the value of a fragment, given as a document with the key "value".
func (a *anchors) parse(f *fragment, nested []byte) (any, error) {
	const addedLines = 2

	prelude, err := a.prelude(f.text)
	if err != nil {
		return nil, err
	}

	text, root := slices.Concat(prelude, nested), &yamlv4.Node{}
	if err = yamlv4.Unmarshal(text, root); err != nil {
		return nil, f.explain(text, addedLines)
	}

	tree := &expansion{sizes: map[*yamlv4.Node]int{}, anchors: map[string]int{}}
	size := tree.measure(root.Content[0].Content[3])

	if tree.repeatedKey {
		return nil, f.invalid()
	}

	// Aliases make the parser return the values of the fragment's anchors too.
	text = append(text, "\nanchors: {"...)
	added := max(size-len(f.text), 0)

	for name, anchored := range tree.anchors {
		text = fmt.Appendf(text, "%q: *%s , ", name, name)
		added += anchored
	}

	if *a.expanded += added; size > maxObjectSize || *a.expanded > maxAliasSize {
		return nil, fmt.Errorf("line %d: %w", f.lines[0], errAliasesTooLarge)
	}

	// The strict parser rejects a key that overrides one of a merge (<<).
	data, err := yaml.YAMLToJSON(append(text, '}'))
	if err != nil {
		return nil, f.invalid()
	}

	return a.store(data)
}

// prelude returns one line that defines the earlier anchors that the text may refer to.
func (a *anchors) prelude(text []byte) ([]byte, error) {
	prelude, seen := []byte("earlier: ["), map[string]bool{}

	for _, match := range aliasName.FindAllSubmatch(text, -1) {
		if name := string(match[1]); a.values[name] != nil && !seen[name] {
			seen[name] = true
			prelude = fmt.Appendf(prelude, "&%s %s, ", name, a.values[name])
		}
	}

	if *a.expanded += len(prelude); len(prelude) > maxObjectSize {
		return nil, errAliasesTooLarge
	}

	return append(prelude, "]\n"...), nil
}

// store keeps the anchors of a parsed fragment and returns its value.
func (a *anchors) store(data []byte) (any, error) {
	var parsed struct {
		Value   any                        `json:"value"`
		Anchors map[string]json.RawMessage `json:"anchors"`
	}

	if err := kjson.Unmarshal(data, &parsed); err != nil {
		return nil, err
	}

	for name, value := range parsed.Anchors {
		a.values[name] = value
	}

	return parsed.Value, nil
}

// expansion measures a YAML tree as if its aliases were expanded, without expanding them.
type expansion struct {
	sizes map[*yamlv4.Node]int

	// anchors holds the size of each anchor that the tree defines.
	anchors map[string]int

	repeatedKey bool
}

// measure returns the approximate size in bytes. It stops counting just above maxObjectSize, which an alias to its own parent also gets.
func (e *expansion) measure(node *yamlv4.Node) int {
	const tooLarge, punctuation = maxObjectSize + 1, 2

	if node.Kind == yamlv4.AliasNode {
		node = node.Alias
	}

	if size, known := e.sizes[node]; known {
		return size
	}

	e.sizes[node] = tooLarge
	size, keys := len(node.Value)+punctuation, map[string]bool{}

	for i, child := range node.Content {
		size = min(size+e.measure(child), tooLarge)

		if node.Kind == yamlv4.MappingNode && i%2 == 0 {
			e.repeatedKey = e.repeatedKey || keys[child.Value]
			keys[child.Value] = true
		}
	}

	// The first line is the prelude.
	if e.sizes[node] = size; node.Anchor != "" && node.Line > 1 {
		e.anchors[node.Anchor] = size
	}

	return size
}
