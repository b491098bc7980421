// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	bufferSize = 64 << 10

	// lookahead is the number of bytes by which a line or a document is classified.
	lookahead = 256

	markerLength = len("---")
)

var (
	byteOrderMark = []byte("\ufeff")
	marker        = regexp.MustCompile(`^(---|\.\.\.)(\s|$)`)
	jsonStart     = regexp.MustCompile(`^\s*\{\s*"`)
)

type stream struct {
	in *bufio.Reader

	// line is the number of the line that is read next.
	line int
}

// decode passes each object of a file to add. It has any number of YAML or JSON documents, each an object or a list.
func decode(r io.Reader, add addFunc) error {
	// PowerShell redirects output as UTF-16 with a byte order mark.
	text := transform.NewReader(r, unicode.BOMOverride(transform.Nop))
	s := &stream{in: bufio.NewReaderSize(text, bufferSize), line: 1}

	for number := 1; ; number++ {
		switch err := s.skipToDocument(); {
		case errors.Is(err, io.EOF) && number == 1:
			return errors.New("contains no objects")
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}

		read := readYAML
		if start, _ := s.in.Peek(lookahead); jsonStart.Match(start) {
			read = readJSON
		}

		if err := read(s, &document{add: add, first: number == 1}); err != nil {
			return fmt.Errorf("document %d: %w", number, err)
		}
	}
}

// skipToDocument skips byte order marks, document markers, directives, comments and blank lines.
func (s *stream) skipToDocument() error {
	for {
		line, err := s.peekLine()
		isDirective := bytes.HasPrefix(line, []byte("%"))

		switch {
		case err != nil:
			return err
		case bytes.HasPrefix(line, byteOrderMark):
			s.skip(len(byteOrderMark))
		case marker.Match(line):
			s.skip(markerLength)
		case isBlankOrComment(line) || isDirective:
			if _, err := s.appendLine(nil); err != nil {
				return err
			}
		default:
			return nil
		}
	}
}

// peekLine returns the start of the next line, without a line break. The result is valid until the next read.
func (s *stream) peekLine() ([]byte, error) {
	data, err := s.in.Peek(lookahead)
	if len(data) == 0 {
		return nil, err
	}

	if i := bytes.IndexAny(data, "\r\n"); i >= 0 {
		return data[:i], nil
	}

	return data, nil
}

// appendLine consumes a line and appends it to text, with a line feed.
func (s *stream) appendLine(text []byte) ([]byte, error) {
	for {
		part, err := s.peekLine()
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}

		if text = append(text, part...); len(text) > maxObjectSize {
			return nil, errObjectTooLarge
		}

		s.skip(len(part))

		if len(part) < lookahead {
			break
		}
	}

	s.skipByte('\r')
	s.skipByte('\n')
	s.line++

	return append(text, '\n'), nil
}

// skip discards count bytes. The caller has peeked at them, so it cannot fail.
func (s *stream) skip(count int) { _, _ = s.in.Discard(count) }

func (s *stream) skipByte(b byte) {
	if next, _ := s.in.Peek(1); len(next) == 1 && next[0] == b {
		s.skip(1)
	}
}

func isBlankOrComment(line []byte) bool {
	content := bytes.TrimLeft(line, " \t")
	if len(content) == 0 {
		return len(line) < lookahead // A longer line may have content beyond what was peeked.
	}

	return content[0] == '#'
}
