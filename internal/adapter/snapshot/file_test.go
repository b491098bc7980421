// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"bytes"
	"crypto/sha256"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/test/framework/etcdfile"
)

// An etcd snapshot is a database followed by its SHA-256 checksum. Open also accepts a plain copy of the database, and
// appends the checksum. Because a copy has no checksum to verify, Open must detect damage from its structure.
func TestCopyOfADatabaseOpensLikeASnapshotUnlessItIsDamaged(t *testing.T) {
	g := NewWithT(t)
	page := os.Getpagesize()

	whole, err := os.ReadFile(etcdfile.Write(t, slices.Repeat([]etcdfile.Change{{Key: "key", Value: strings.Repeat("v", page)}}, 20)...))
	g.Expect(err).NotTo(HaveOccurred())

	database := whole[:len(whole)-sha256.Size]
	open := func(content []byte) (*snapshot.File, error) {
		name := filepath.Join(t.TempDir(), "db")
		g.Expect(os.WriteFile(name, content, 0o600)).To(Succeed())

		return snapshot.Open(name)
	}

	for _, intact := range [][]byte{whole, database} {
		file, err := open(intact)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(io.ReadAll(file.Content())).To(Equal(whole))
		g.Expect(file.Close()).To(Succeed())
	}

	for name, damaged := range map[string][]byte{
		"empty":               nil,
		"cut within a page":   database[:len(database)-1],
		"cut after a page":    database[:len(database)-page],
		"only its meta pages": database[:2*page],
		"overwritten":         slices.Concat(database[:2*page], bytes.Repeat([]byte{0xff}, len(database)-2*page)),
		"no database":         make([]byte, 4*page),
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			_, err := open(damaged)
			g.Expect(err).To(HaveOccurred(), name)
		})
	}
}
