// SPDX-License-Identifier: Apache-2.0

package local

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// Archive is what another computer needs to continue from a state.
type Archive struct {
	Record  Record
	Objects Objects
}

// Encode returns a tar of state.json and each object. It uses Zstandard, whose large window deduplicates node configs.
func (a *Archive) Encode() ([]byte, error) {
	record, err := json.Marshal(a.Record)
	if err != nil {
		return nil, err
	}

	var encoded bytes.Buffer

	compressor, err := zstd.NewWriter(&encoded, zstd.WithEncoderConcurrency(1))
	if err != nil {
		return nil, err
	}

	files := tar.NewWriter(compressor)
	add := func(name string, content []byte) error {
		headerErr := files.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(content))})
		_, err := files.Write(content)

		return errors.Join(headerErr, err)
	}

	err = add(recordFile, record)
	for _, key := range slices.Sorted(maps.Keys(a.Objects)) {
		err = errors.Join(err, add(key, a.Objects[key]))
	}

	if err := errors.Join(err, files.Close(), compressor.Close()); err != nil {
		return nil, fmt.Errorf("encode the state: %w", err)
	}

	return encoded.Bytes(), nil
}

// Decode reads an Archive, unless it is from a release that is too new for this one.
func (s *State) Decode(encoded []byte) (*Archive, error) {
	decompressor, err := zstd.NewReader(bytes.NewReader(encoded), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer decompressor.Close()

	objects := Objects{}
	files := tar.NewReader(decompressor)

	for header, err := files.Next(); !errors.Is(err, io.EOF); header, err = files.Next() {
		if err == nil {
			objects[header.Name], err = io.ReadAll(files)
		}

		if err != nil {
			return nil, fmt.Errorf("decode the copy of the state: %w", err)
		}
	}

	record, err := s.parse(objects[recordFile], "the cluster's copy of the state")
	if err != nil {
		return nil, err
	}

	delete(objects, recordFile)

	return &Archive{Record: record, Objects: objects}, nil
}
