// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"hash"
	"io"
)

// ErrCorrupt means that a snapshot does not end with the SHA-256 of its content, which etcd appends to every snapshot stream.
var ErrCorrupt = errors.New("the etcd snapshot is truncated or corrupt: its checksum does not match")

// Verified returns a reader that ends with ErrCorrupt instead of io.EOF unless the snapshot is intact.
func Verified(source io.Reader) io.Reader { return &verifier{source: source, hash: sha256.New()} }

type verifier struct {
	source io.Reader
	hash   hash.Hash

	// tail holds the bytes that may turn out to be the checksum.
	tail []byte
}

func (v *verifier) Read(buffer []byte) (int, error) {
	const maxRead = 1 << 20 // bounds tail

	n, err := v.source.Read(buffer[:min(len(buffer), maxRead)])
	v.tail = append(v.tail, buffer[:n]...) // A snapshot ends with its SHA-256, so the last bytes are not hashed.

	if content := len(v.tail) - sha256.Size; content > 0 {
		v.hash.Write(v.tail[:content])
		v.tail = append(v.tail[:0], v.tail[content:]...)
	}

	if errors.Is(err, io.ErrUnexpectedEOF) || (errors.Is(err, io.EOF) && !bytes.Equal(v.hash.Sum(nil), v.tail)) {
		return n, ErrCorrupt
	}

	return n, err
}
