// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"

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

func (f *fragment) readLine(s *stream) (err error) {
	f.lines = append(f.lines, s.line)
	f.text, err = s.appendLine(f.text)

	return err
}

func (f *fragment) parse() (any, error) {
	if err := f.rejectAnchors(); err != nil {
		return nil, err
	}

	// The parser ignores text that follows a complete top-level value. Below a key, such text is an error.
	nested := append([]byte("value:\n "), bytes.ReplaceAll(f.text, []byte("\n"), []byte("\n "))...)

	data, err := yaml.YAMLToJSONStrict(nested)
	if err != nil {
		return nil, f.explain()
	}

	var parsed map[string]any

	err = json.Unmarshal(data, &parsed)

	return parsed["value"], err
}

// anchorStart also matches inside strings, which only costs time.
var anchorStart = regexp.MustCompile(`(?:^|[^\w&])&[\w-]`)

// rejectAnchors rejects YAML anchors, whose aliases can expand without limit. No kubectl or support bundle has them.
func (f *fragment) rejectAnchors() error {
	if !bytes.ContainsRune(f.text, '&') || !anchorStart.Match(f.text) {
		return nil
	}

	root := &yamlv4.Node{}
	if yamlv4.Unmarshal(f.text, root) != nil {
		return f.explain()
	}

	if hasAnchor(root) {
		return fmt.Errorf("%s: YAML anchors (&name) and aliases (*name) are not supported; %s", f.lineRange(), remedy)
	}

	return nil
}

func hasAnchor(node *yamlv4.Node) bool {
	return node.Anchor != "" || slices.ContainsFunc(node.Content, hasAnchor)
}

// explain returns an error with the line of a syntax problem, to replace the parser's error, which can quote a Secret.
func (f *fragment) explain() error {
	err := yamlv4.Unmarshal(f.text, &yamlv4.Node{})
	if err == nil {
		return fmt.Errorf("%s: a key is repeated or a value is invalid; separate documents with ---, or %s", f.lineRange(), remedy)
	}

	syntax := yamlsyntax.Explain(f.text, err)
	index := min(max(syntax.Line, 1), len(f.lines)) - 1

	return fmt.Errorf("line %d: %w; %s", f.lines[index], syntax, remedy)
}

func (f *fragment) lineRange() string {
	return fmt.Sprintf("lines %d to %d", f.lines[0], f.lines[len(f.lines)-1])
}
