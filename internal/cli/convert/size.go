// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"encoding/json"
	"fmt"
	"path"
	"strconv"

	"go.yaml.in/yaml/v4"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
)

// measure counts a document's values. If they exceed the limits of a patch, it records an error and returns false.
func (c *converter) measure(s *source) bool {
	var count func(node *yaml.Node, pointer string, line int) bool

	count = func(node *yaml.Node, pointer string, line int) bool {
		step := 1

		switch node.Kind {
		case yaml.MappingNode:
			step = 2
		case yaml.SequenceNode:
		default:
			c.values++

			return true
		}

		if entries := len(node.Content) / step; entries > maxEntries {
			s.fault(pointer, line, fmt.Sprintf("has %d entries, and no list or map of a TalosConfigPatch can have more than %d", entries, maxEntries))

			return false
		}

		for i := 0; i < len(node.Content); i += step {
			below, value := strconv.Itoa(i), node.Content[i]
			if step == 2 {
				below, value = merge.EscapePointer(value.Value), node.Content[i+1]
			}

			if !count(value, pointer+"/"+below, node.Content[i].Line) {
				return false
			}
		}

		return true
	}

	s.id = headOf(s.root)

	if !count(s.root, "", 0) {
		return false
	}

	if c.values > maxValues {
		s.fault("", 0, fmt.Sprintf("with this document there are more than %d values, too many for one patch: convert the documents in several parts", maxValues))

		return false
	}

	return true
}

// checkLargest reports the largest value if splitting the input into several patches would not make it fit.
func (r *Result) checkLargest() error {
	var (
		total, largest int
		fault          Fault
	)

	for _, s := range r.documents {
		for _, leaf := range merge.LeavesOf(s.document) {
			size := len(leaf.Value.Reveal())
			if total += size; size <= largest {
				continue
			}

			name := "the value"
			if node := find(s.root, path.Join(leaf.Pointer, "../name")); node != nil {
				name = strconv.Quote(node.Value)
			}

			largest, fault = size, Fault{s.at(leaf.Pointer), fmt.Sprintf("%s is too large (%d KiB): %s", name, size>>10, largeManifestAdvice)}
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
			return &Error{[]Fault{{Message: fmt.Sprintf("the %s cannot be encoded", what)}}}
		}

		if len(data) > maxObject {
			return &Error{[]Fault{{Message: fmt.Sprintf("the %s would have %d KiB, above the safe API server limit of %d KiB: convert the documents in several parts",
				what, len(data)>>10, maxObject>>10)}}}
		}
	}

	return nil
}
