// SPDX-License-Identifier: Apache-2.0

// Package etcdfile writes snapshot files with etcd's own storage code, without a server. Only tests may import it.
package etcdfile

import (
	"bytes"
	"crypto/sha256"
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
)

// Change sets a key, or deletes it if Value is empty.
type Change struct{ Key, Value string }

// Write returns the path of a snapshot with the changes as its history.
func Write(t *testing.T, history ...Change) string {
	t.Helper()

	g := NewWithT(t)
	file := filepath.Join(t.TempDir(), "snapshot")
	db := backend.NewDefaultBackend(zap.NewNop(), file+".db")
	store := mvcc.NewStore(zap.NewNop(), db, &lease.FakeLessor{}, mvcc.StoreConfig{})

	for _, change := range history {
		if change.Value == "" {
			store.DeleteRange([]byte(change.Key), nil)
		} else {
			store.Put([]byte(change.Key), []byte(change.Value), lease.NoLease)
		}
	}

	var content bytes.Buffer

	snapshot := db.Snapshot()
	g.Expect(snapshot.WriteTo(&content)).To(BeNumerically(">", 0))
	g.Expect(snapshot.Close()).To(Succeed())
	g.Expect(store.Close()).To(Succeed())
	g.Expect(db.Close()).To(Succeed())

	sum := sha256.Sum256(content.Bytes())
	g.Expect(os.WriteFile(file, append(content.Bytes(), sum[:]...), 0o600)).To(Succeed())

	return file
}
