// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/convert"
)

// Stdin is the file name that selects standard input.
const Stdin = "-"

// DisplayName returns how messages name a file.
func DisplayName(name string) string {
	if name == Stdin {
		return "standard input"
	}

	return name
}

// UnreadableError reports input that could not be read, such as a missing file or invalid YAML or JSON.
type UnreadableError struct{ Err error }

func (e *UnreadableError) Error() string { return e.Err.Error() }

// Unwrap returns the underlying error.
func (e *UnreadableError) Unwrap() error { return e.Err }

func unreadable(format string, args ...any) error {
	return &UnreadableError{fmt.Errorf(format, args...)}
}

// Document is one YAML or JSON document of a file.
type Document struct {
	Location

	// Data is the document. Its first line is the Line of the Location.
	Data []byte

	// Commented is true if leading comments were stripped from Data.
	Commented bool
}

// Files are the inputs of a command.
type Files struct {
	// Names are files, directories, and "-" for standard input.
	Names []string

	// Kustomizations are directories whose built output Load reads too.
	Kustomizations []string

	// SkipForeign lets Load skip the files of a directory that hold no Kubernetes objects.
	SkipForeign bool

	// Recursive includes subdirectories.
	Recursive bool

	// RecursiveFlag is the command's flag for Recursive, if it has one. Notes name it.
	RecursiveFlag string

	// Stdin is read when "-" is among the names.
	Stdin io.Reader

	// Replaced holds content to use instead of what the files of these names have.
	Replaced map[string][]byte

	// Note, if set, receives messages about the files and subdirectories that are skipped.
	Note func(message string)
}

// Read splits all files into documents, in the order given. For a directory, it reads the .yaml, .yml and .json files
// in name order. Every error is an UnreadableError.
func (f Files) Read() ([]Document, error) {
	built, buildErr := f.build()
	files, err := f.read()
	documents := xslices.FlatMap(slices.Concat(built, files), func(each file) []Document { return Split(each.name, each.data) })

	return documents, errors.Join(buildErr, err)
}

type file struct {
	name string
	data []byte
}

func (f Files) read() ([]file, error) {
	var (
		files   []file
		skipped []string
		seen    = map[string]bool{}
		errs    []error
	)

	for _, name := range f.Names {
		found, err := f.expand(name)
		skipped = append(skipped, found.skipped...)

		if err != nil {
			errs = append(errs, err)

			continue
		}

		for _, path := range found.files {
			if isToolConfig(path) {
				continue
			}

			if seen[filepath.Clean(path)] {
				errs = append(errs, unreadable("%s: is specified more than once", path))

				continue
			}

			seen[filepath.Clean(path)] = true

			data, err := Read(path, f.Stdin)
			if err != nil {
				errs = append(errs, err)

				continue
			}

			if replaced, ok := f.Replaced[path]; ok {
				data = replaced
			}

			files = append(files, file{path, data})
		}
	}

	for _, directory := range skipped {
		f.noteUnread(directory, seen)
	}

	return files, errors.Join(errs...)
}

// maxFile limits the size of one file. No real manifest is larger, and parsing needs many times as much memory.
const maxFile = 64 << 20

// Read returns the content of a file of limited size, or of stdin if name is Stdin. Every error is an UnreadableError.
func Read(name string, stdin io.Reader) ([]byte, error) {
	shown := DisplayName(name)
	source := stdin

	if name != Stdin {
		file, err := os.Open(name)
		if err != nil {
			return nil, unreadable("%s: %w", name, withoutPath(err))
		}
		defer file.Close() //nolint:errcheck // it is only read

		source = file
	}

	data, err := io.ReadAll(io.LimitReader(source, maxFile+1))
	if err != nil {
		return nil, unreadable("%s: %w", shown, withoutPath(err))
	}

	if len(data) > maxFile {
		return nil, unreadable("%s: is larger than %d MiB: pass only manifest files", shown, maxFile>>20)
	}

	return normalize(data), nil
}

// withoutPath strips the path from a PathError, because the caller already includes it.
func withoutPath(err error) error {
	if detail, ok := errors.AsType[*fs.PathError](err); ok {
		return detail.Err
	}

	return err
}

// chunk is a run of lines between two separators.
type chunk struct {
	line      int
	text      []string
	commented bool
}

// trim drops leading blank lines, comments, directives and "..." markers, and records whether it dropped a comment.
func (c *chunk) trim() {
	for len(c.text) > 0 {
		text := strings.TrimSpace(c.text[0])
		if text != "" && text[0] != '#' && text[0] != '%' && text != "..." {
			return
		}

		c.commented = c.commented || (text != "" && text[0] == '#')
		c.text = c.text[1:]
		c.line++
	}
}

// Split splits a file at lines that begin with "---", and between consecutive JSON objects. Empty documents are
// omitted, but count in the index unless they precede the first "---".
func Split(file string, data []byte) []Document {
	data = normalize(data)
	chunks := []chunk{{line: 1}}
	line := 0

	for text := range strings.Lines(string(data)) {
		line++

		if rest, ok := separator(text); ok {
			chunks = append(chunks, chunk{line: line})
			text = rest
		}

		last := &chunks[len(chunks)-1]
		last.text = append(last.text, text)
	}

	if chunks[0].trim(); len(chunks[0].text) == 0 && len(chunks) > 1 {
		// Comments before the first separator belong to the document after it.
		chunks[1].commented = chunks[0].commented
		chunks = chunks[1:]
	}

	var (
		documents []Document
		parts     []chunk
	)

	for _, each := range chunks {
		each.trim()
		parts = append(parts, splitJSON(each)...)
	}

	for index, each := range parts {
		if len(each.text) == 0 {
			continue
		}

		location := Location{File: file, Document: index, Line: each.line}
		documents = append(documents, Document{location, []byte(strings.Join(each.text, "")), each.commented})
	}

	return documents
}

// separator reports whether a line starts a document, and returns the rest of the line.
func separator(line string) (string, bool) {
	rest, ok := strings.CutPrefix(line, "---")
	if !ok || (rest != "" && !strings.ContainsRune(" \t\r\n", rune(rest[0]))) {
		return "", false
	}

	return "   " + rest, true
}

// splitJSON splits a chunk that starts with JSON objects into one chunk per object. The rest is for the YAML parser.
func splitJSON(c chunk) []chunk {
	var parts []chunk

	for rest := strings.Join(c.text, ""); ; {
		var value json.RawMessage

		decoder := json.NewDecoder(strings.NewReader(rest))
		if !strings.HasPrefix(strings.TrimSpace(rest), "{") || decoder.Decode(&value) != nil {
			c.text = slices.Collect(strings.Lines(rest))
			if c.trim(); len(c.text) > 0 || len(parts) == 0 {
				parts = append(parts, c)
			}

			return parts
		}

		end := int(decoder.InputOffset())
		parts = append(parts, chunk{c.line + strings.Count(rest[:end-len(value)], "\n"), []string{string(jsonAsYAML(value))}, c.commented})
		c.line += strings.Count(rest[:end], "\n")
		rest = rest[end:]
	}
}

// ForConversion returns the document as package convert takes it.
func (d Document) ForConversion() convert.Document {
	return convert.Document{File: d.File, Index: d.Document, LinesBefore: d.linesBefore(), Data: d.Data, Commented: d.Commented}
}

func (d Document) linesBefore() int { return d.Line - 1 }
