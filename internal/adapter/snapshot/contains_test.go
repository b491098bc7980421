// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"bytes"
	"encoding/pem"
	"slices"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
)

// A snapshot belongs to a cluster if it contains the cluster's CA certificate. HasCA reads in blocks of 1 MiB, so the
// offsets place the certificate at and across block boundaries.
func TestSnapshotIsCheckedForTheClusterCA(t *testing.T) {
	g := NewWithT(t)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("this cluster")})
	other := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("another cluster")})

	for _, offset := range []int{0, 1<<20 - 30, 1 << 20, 3<<20 - 1} {
		content := slices.Concat(make([]byte, offset), ca)

		g.Expect(snapshot.HasCA(bytes.NewReader(content), ca)).To(BeTrue(), "offset %d", offset)
		g.Expect(snapshot.HasCA(bytes.NewReader(content), other)).To(BeFalse(), "offset %d", offset)
	}
}
