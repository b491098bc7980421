// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"errors"
	"fmt"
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

// Values returns the latest value of each wanted key in a snapshot file. The file must have been verified.
func Values(file string, wanted func(key string) bool) (map[string][]byte, error) {
	db, err := bbolt.Open(file, 0, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return nil, fmt.Errorf("open the etcd database: %w", err)
	}
	defer db.Close() //nolint:errcheck // It is only read.

	values := map[string][]byte{}

	err = db.View(func(tx *bbolt.Tx) error {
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
		return nil, fmt.Errorf("read the etcd database: %w", err)
	}

	return values, nil
}
