// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"bytes"
	"fmt"

	yamlv4 "go.yaml.in/yaml/v4"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

const remedy = "use the unedited output of kubectl get -o yaml"

// fragment is a selection of a file's lines that forms one YAML value.
type fragment struct {
	text []byte

	// lines are the numbers of the lines in the file.
	lines []int
}

func (f *fragment) empty() bool { return len(f.lines) == 0 }

func (f *fragment) reset() { f.text, f.lines = f.text[:0], f.lines[:0] }

func (f *fragment) readLine(s *stream) (err error) {
	f.lines = append(f.lines, s.line)
	f.text, err = s.appendLine(f.text)

	return err
}

// parse returns the fragment's value. It resolves aliases with the anchors of earlier fragments, and adds its own.
func (f *fragment) parse(known *anchors) (any, error) {
	// The parser ignores text that follows a complete top-level value. Below a key, such text is an error.
	nested := append([]byte("value:\n "), bytes.ReplaceAll(f.text, []byte("\n"), []byte("\n "))...)

	if usesAnchors(f.text) {
		return known.parse(f, nested)
	}

	data, err := yaml.YAMLToJSONStrict(nested)
	if err != nil {
		return nil, f.explain(f.text, 0)
	}

	var parsed map[string]any

	err = json.Unmarshal(data, &parsed)

	return parsed["value"], err
}

// explain replaces the parser's error, which can quote a Secret. text is the fragment after a number of added lines.
func (f *fragment) explain(text []byte, added int) error {
	err := yamlv4.Unmarshal(text, &yamlv4.Node{})
	if err == nil {
		return f.invalid()
	}

	syntax := yamlsyntax.Explain(text, err)
	index := min(max(syntax.Line-added, 1), len(f.lines)) - 1

	return fmt.Errorf("line %d: %w; %s", f.lines[index], syntax, remedy)
}

func (f *fragment) invalid() error {
	return fmt.Errorf("lines %d to %d: a key is repeated or a value is invalid; separate documents with ---, or %s", f.lines[0], f.lines[len(f.lines)-1], remedy)
}
