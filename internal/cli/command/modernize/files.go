// SPDX-License-Identifier: Apache-2.0

package modernize

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// Files holds the content of files by name.
type Files map[string][]byte

var (
	separator = regexp.MustCompile(`(?m)^---[ \t]*(#.*)?\r?\n`)

	// indentedList matches a list whose items are indented below their key.
	indentedList = regexp.MustCompile(`(?m)^( *)documents:.*\n(?: *(?:#.*)?\n)*( *)- `)
)

// editor changes an object, and reports whether it did.
type editor func(object *yaml.Node) (bool, error)

// edit returns the files with the YAML objects of a kind edited. All other documents keep their bytes.
func (f Files) edit(kind string, change editor) (Files, error) {
	edited := maps.Clone(f)

	for _, name := range slices.Sorted(maps.Keys(f)) {
		separators := append(separator.FindAll(f[name], -1), nil)

		var content []byte

		for i, document := range separator.Split(string(f[name]), -1) {
			text, err := editDocument([]byte(document), kind, change)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}

			content = slices.Concat(content, text, separators[i])
		}

		edited[name] = content
	}

	return edited, nil
}

// editDocument edits a YAML object of the kind, in its list style and line ends. Any other text is returned as is.
func editDocument(text []byte, kind string, change editor) ([]byte, error) {
	var root yaml.Node

	// The parser loses comments at Windows line ends.
	plain := bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))

	if parsed := yaml.Unmarshal(plain, &root) == nil && len(root.Content) == 1; !parsed {
		return text, nil
	}

	object := root.Content[0]
	encrypted := yamlsyntax.Find(object, "/sops") != nil

	if yamlsyntax.Text(object, "/kind") != kind || encrypted || json.Valid(text) {
		return text, nil
	}

	comments := commentsIn(&root)

	changed, err := change(object)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", kind, yamlsyntax.Text(object, "/metadata/name"), err)
	}

	if !changed {
		return text, nil
	}

	// A comment on a field that no longer exists goes to the end of the object.
	remaining := commentsIn(&root)
	orphans := slices.DeleteFunc(comments, func(line string) bool { return slices.Contains(remaining, line) })
	root.FootComment = strings.TrimSpace(root.FootComment + "\n" + strings.Join(orphans, "\n"))

	list := indentedList.FindSubmatch(plain)
	compact := list == nil || len(list[1]) == len(list[2])

	encoded, err := yamlsyntax.Dump(&root, compact)
	if len(plain) < len(text) {
		encoded = bytes.ReplaceAll(encoded, []byte("\n"), []byte("\r\n"))
	}

	return encoded, err
}

func commentsIn(node *yaml.Node) []string {
	lines := strings.FieldsFunc(node.HeadComment+"\n"+node.LineComment+"\n"+node.FootComment, func(r rune) bool { return r == '\n' })

	return append(lines, xslices.FlatMap(node.Content, commentsIn)...)
}

// Write replaces the files. It writes all of them under another name first, so that a failed write changes none.
func (f Files) Write() error {
	staged := map[string]string{}

	defer func() {
		for _, temporary := range staged {
			_ = os.Remove(temporary) // It is gone after a successful rename.
		}
	}()

	for name, content := range f {
		target, err := filepath.EvalSymlinks(name)
		if err != nil {
			return err
		}

		info, err := os.Stat(target)
		if err != nil {
			return err
		}

		staged[target] = target + ".ichor-new"

		if err := os.WriteFile(staged[target], content, info.Mode().Perm()); err != nil {
			return fmt.Errorf("no file was changed: %w", err)
		}
	}

	var errs []error
	for target, temporary := range staged {
		errs = append(errs, os.Rename(temporary, target))
	}

	return errors.Join(errs...)
}
