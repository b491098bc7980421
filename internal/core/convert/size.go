// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"encoding/json"
	"fmt"
	"path"
	"strconv"

	"go.yaml.in/yaml/v4"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// checkLimits counts a document's values. If they exceed the limits of a patch, it records an error and returns false.
func (c *converter) checkLimits(s *source) bool {
	s.id = documentID(s.root)

	if !c.countValues(s, s.root, "") {
		return false
	}

	if c.values > maxValues {
		s.addError("", 0, fmt.Sprintf("with this document there are more than %d values, too many for one patch: convert the documents in several parts", maxValues))
	}

	return c.values <= maxValues
}

// countValues adds the scalars below a node to c.values. It returns false at the first list or map with excess entries.
func (c *converter) countValues(s *source, node *yaml.Node, pointer string) bool {
	entries := len(node.Content)

	switch node.Kind {
	case yaml.MappingNode:
		entries /= 2
	case yaml.SequenceNode:
	default:
		c.values++
	}

	if entries > maxEntries {
		s.addErrorAt(pointer, fmt.Sprintf("has %d entries, and no list or map of a TalosConfigPatch can have more than %d", entries, maxEntries))

		return false
	}

	for below, value := range yamlsyntax.Children(node, pointer) {
		if !c.countValues(s, value, below) {
			return false
		}
	}

	return true
}

// checkLargest fails if one value or the whole input is too large, which splitting cannot fix. It names the largest.
func (r *Result) checkLargest() error {
	var (
		total, largest int
		fault          Fault
	)

	for _, s := range r.documents {
		for _, leaf := range merge.LeavesOf(s.document) {
			size := len(leaf.Value.Reveal())
			total += size
			if size <= largest {
				continue
			}

			name := "the value"
			if node := yamlsyntax.Find(s.root, path.Join(leaf.Pointer, "../name")); node != nil {
				name = strconv.Quote(node.Value)
			}

			largest = size
			fault = Fault{s.at(leaf.Pointer), fmt.Sprintf("%s is too large (%d KiB): %s", name, size>>10, largeManifestAdvice)}
		}
	}

	if largest > maxObject || total > corev1.MaxSecretSize {
		return &Error{[]Fault{fault}}
	}

	return nil
}

func (r *Result) checkSize() error {
	if err := r.checkLargest(); err != nil {
		return err
	}

	for what, object := range map[string]any{"patch": r.Patch, "Secret": r.Secret} {
		data, err := json.Marshal(object)
		if err != nil {
			return errorf(Place{}, "the %s cannot be encoded", what)
		}

		if len(data) > maxObject {
			return errorf(Place{}, "the %s would have %d KiB, above the safe API server limit of %d KiB: convert the documents in several parts",
				what, len(data)>>10, maxObject>>10)
		}
	}

	return nil
}
