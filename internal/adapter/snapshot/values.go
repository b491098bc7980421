// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// etcd stores each change under its revision, in ascending order. The revision of a deletion has one more byte.
// Source: etcd, server/storage/mvcc/revision.go.
const (
	changesBucket   = "key"
	tombstoneLength = 18
)

// Values returns the latest value of each wanted key in a snapshot file.
func Values(file string, wanted func(key string) bool) (map[string][]byte, error) {
	values := map[string][]byte{}

	err := view(file, func(tx *bbolt.Tx) error {
		changes := tx.Bucket([]byte(changesBucket))
		if changes == nil {
			return errors.New("it has no keys")
		}

		return changes.ForEach(func(revision, encoded []byte) error {
			var change mvccpb.KeyValue
			if err := change.Unmarshal(encoded); err != nil {
				return err
			}

			if key := string(change.Key); len(revision) == tombstoneLength {
				delete(values, key)
			} else if wanted(key) {
				values[key] = change.Value
			}

			return nil
		})
	})
	if err != nil {
		return nil, err
	}

	return values, nil
}

// view reads a database that may be damaged. bbolt maps the file into memory and trusts its pages, so it can panic or fault.
func view(file string, read func(*bbolt.Tx) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))

	defer func() {
		if recover() != nil {
			err = errDamaged
		}
	}()

	info, err := os.Stat(file)
	if err != nil {
		return err
	}

	db, err := bbolt.Open(file, 0, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return fmt.Errorf("open the etcd database: %w", err)
	}
	defer db.Close() //nolint:errcheck // It is only read.

	return db.View(func(tx *bbolt.Tx) error {
		if tx.Size() > info.Size() {
			return errDamaged
		}

		if err := read(tx); err != nil {
			return fmt.Errorf("read the etcd database: %w", err)
		}

		return nil
	})
}

var errDamaged = errors.New("the etcd database is truncated or corrupt")
