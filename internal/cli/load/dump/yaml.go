// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"bytes"
	"errors"
	"io"
	"regexp"
)

var (
	topLevelKey = regexp.MustCompile(`^["']?(\w+)["']? *:(\s|$)`)
	itemsLine   = regexp.MustCompile(`^["']?items["']? *:(\s+#.*|\s*)$`)
)

// yamlReader splits one YAML document by indentation, because YAML libraries parse only whole documents. Each item of a
// list in block style is parsed by itself. All other lines are parsed together at the end.
//
// A wrong split, which needs an unindented quoted string or flow collection, leaves it unclosed and is a syntax error.
type yamlReader struct {
	document *document

	item, rest fragment

	// inItems is true below the top-level key "items". itemIndent is the column of the dashes there.
	inItems    bool
	itemIndent int

	// openingKeys are the top-level keys so far with which an appended document could start.
	openingKeys map[string]bool
}

func readYAML(s *stream, d *document) error {
	r := &yamlReader{document: d, openingKeys: map[string]bool{}}

	for {
		line, err := s.peekLine()
		if errors.Is(err, io.EOF) || r.endsBefore(line) {
			return r.finish()
		}

		if err != nil {
			return err
		}

		target, err := r.route(line)
		if err != nil {
			return err
		}

		if err := target.readLine(s); err != nil {
			return err
		}
	}
}

// endsBefore reports whether line belongs to the next document. Output that was appended with >> has no "---", and is
// recognized by a repeated top-level key.
func (r *yamlReader) endsBefore(line []byte) bool {
	if !isTopLevel(line) {
		return false
	}

	appendedJSON := line[0] == '{' && len(r.openingKeys) > 0
	appendedYAML := r.openingKeys[keyOf(line)]

	return marker.Match(line) || bytes.HasPrefix(line, byteOrderMark) || appendedJSON || appendedYAML
}

// route returns the fragment that line belongs to. If line ends an item, route adds that item first.
func (r *yamlReader) route(line []byte) (*fragment, error) {
	indent, hasDash := dashAt(line)
	itemOpen := !r.item.empty()
	startsItem := r.inItems && hasDash && (!itemOpen || indent == r.itemIndent)

	switch {
	case startsItem:
		r.itemIndent = indent

		return &r.item, r.addItem()
	case itemOpen && !isTopLevel(line):
		return &r.item, nil
	case isBlankOrComment(line):
		return &r.rest, nil
	}

	r.inItems = itemsLine.Match(line)

	if key := keyOf(line); r.isOpening(key) {
		r.openingKeys[key] = true
	}

	return &r.rest, r.addItem()
}

// isOpening reports whether an appended document could start with key: apiVersion, kind, or this one's first key.
func (r *yamlReader) isOpening(key string) bool {
	isFirst := key != "" && len(r.openingKeys) == 0

	return isFirst || key == "apiVersion" || key == "kind"
}

func (r *yamlReader) addItem() error {
	if r.item.empty() {
		return nil
	}

	items, err := r.item.parse()
	if err != nil {
		return err
	}

	r.item = fragment{text: r.item.text[:0], lines: r.item.lines[:0]} // Reuse the buffers.

	return r.document.addItems(items)
}

func (r *yamlReader) finish() error {
	if err := r.addItem(); err != nil {
		return err
	}

	value, err := r.rest.parse()
	if err != nil {
		return err
	}

	return r.document.finish(value)
}

func isTopLevel(line []byte) bool { return len(line) > 0 && line[0] != ' ' && !isBlankOrComment(line) }

// keyOf returns the top-level key that line starts with, or "".
func keyOf(line []byte) string {
	if match := topLevelKey.FindSubmatch(line); match != nil {
		return string(match[1])
	}

	return ""
}

// dashAt returns the indentation of a line, and whether an entry of a sequence starts there.
func dashAt(line []byte) (indent int, hasDash bool) {
	content := bytes.TrimLeft(line, " ")

	return len(line) - len(content), string(content) == "-" || bytes.HasPrefix(content, []byte("- "))
}
