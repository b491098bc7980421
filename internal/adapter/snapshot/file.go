// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"go.etcd.io/bbolt"
)

// sectorSize divides every database's size, so a snapshot's checksum shows in its file size. Source: etcdutl/snapshot.
const sectorSize = 512

// File is an intact snapshot, or an intact copy of a member's database.
type File struct {
	file *os.File
	size int64

	// checksum is set for a copy, which lacks one.
	checksum []byte
}

// Open opens and verifies a snapshot, or a copy of an etcd member's database. The caller must close it.
func Open(name string) (*File, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}

	f := &File{file: file}
	if err := f.verify(); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", name, err), file.Close())
	}

	return f, nil
}

// verify checks a snapshot against its trailing checksum. For a copy of a database, it computes the missing one.
func (f *File) verify() (err error) {
	hash := sha256.New()
	if f.size, err = io.Copy(hash, f.file); err != nil {
		return err
	}

	if isCopy := f.size > 0 && f.size%sectorSize == 0; !isCopy {
		_, err = io.Copy(io.Discard, Verified(f.Content()))

		return err
	}

	f.checksum = hash.Sum(nil)

	// Without a checksum, only reading every record shows damage.
	_, err = Values(f.Name(), func(string) bool { return false })

	return cmp.Or(err, view(f.Name(), func(tx *bbolt.Tx) error {
		return tx.ForEach(func(_ []byte, bucket *bbolt.Bucket) error {
			return bucket.ForEach(func(_, _ []byte) error { return nil })
		})
	}))
}

// Name returns the name that Open was given.
func (f *File) Name() string { return f.file.Name() }

// Content returns the snapshot with its checksum, as Talos requires it.
func (f *File) Content() io.Reader {
	return io.MultiReader(io.NewSectionReader(f.file, 0, f.size), bytes.NewReader(f.checksum))
}

// Close closes the file.
func (f *File) Close() error { return f.file.Close() }

// Applied returns the raft index up to which the member had applied the log. Source: etcd, server/storage/schema.
func (f *File) Applied() (index uint64, _ error) {
	err := view(f.Name(), func(tx *bbolt.Tx) error {
		if meta := tx.Bucket([]byte("meta")); meta != nil && meta.Get([]byte("consistent_index")) != nil {
			index = binary.BigEndian.Uint64(meta.Get([]byte("consistent_index")))
		}

		return nil
	})

	return index, err
}
