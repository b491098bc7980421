// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	kjson "sigs.k8s.io/json"
)

type jsonReader struct {
	stream  *stream
	decoder kjson.Decoder

	// size is the number of bytes that were read since the last item.
	size int
}

func readJSON(s *stream, d *document) error {
	r := &jsonReader{stream: s}
	r.decoder = kjson.NewDecoderCaseSensitivePreserveInts(r)

	fields, err := r.readFields(d)
	if err != nil {
		return r.explain(err)
	}

	return d.finish(fields)
}

// Read stops after each closing brace, so that the decoder never consumes the start of the next document.
func (r *jsonReader) Read(p []byte) (int, error) {
	if r.size > maxObjectSize {
		return 0, errObjectTooLarge
	}

	if _, err := r.stream.in.Peek(1); err != nil {
		return 0, err
	}

	data, _ := r.stream.in.Peek(min(len(p), r.stream.in.Buffered()))
	if i := bytes.IndexByte(data, '}'); i >= 0 {
		data = data[:i+1]
	}

	r.size += len(data)
	r.stream.line += bytes.Count(data, []byte("\n"))

	return r.stream.in.Read(p[:len(data)])
}

// readFields passes the items of a list to d, and returns the other fields.
func (r *jsonReader) readFields(d *document) (map[string]any, error) {
	if _, err := r.decoder.Token(); err != nil {
		return nil, err
	}

	fields := map[string]any{}

	for r.decoder.More() {
		token, err := r.decoder.Token()
		if err != nil {
			return nil, err
		}

		var value any

		key, _ := token.(string)
		if key == itemsKey {
			err = r.readItems(d)
		} else {
			err = r.decoder.Decode(&value)
		}

		if err != nil {
			return nil, err
		}

		fields[key] = value
	}

	_, err := r.decoder.Token()

	return fields, err
}

func (r *jsonReader) readItems(d *document) error {
	switch token, err := r.decoder.Token(); {
	case err != nil || token == nil:
		return err
	case token != json.Delim('['):
		return errNotObject
	}

	for r.decoder.More() {
		var item any
		if err := r.decoder.Decode(&item); err != nil {
			return err
		}

		if err := d.addItem(item); err != nil {
			return err
		}

		r.size = 0
	}

	_, err := r.decoder.Token()

	return err
}

func (r *jsonReader) explain(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the JSON is truncated; check that it is the complete output of kubectl get -o json")
	}

	if isSyntax, _ := kjson.SyntaxErrorOffset(err); !isSyntax {
		return err
	}

	unparsed, _ := io.ReadAll(r.decoder.Buffered()) // This reads from memory.
	line := r.stream.line - bytes.Count(unparsed, []byte("\n"))

	return fmt.Errorf("not valid JSON at or after line %d: %w; use the unedited output of kubectl get -o json", line, err)
}
