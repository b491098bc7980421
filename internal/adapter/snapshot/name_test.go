// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/test/framework/mutants"
)

// Retention deletes by name, and printed commands repeat it.
func FuzzParseName(f *testing.F) {
	mutants.Add(f, "etcd-20270102T030405Z_0123456789ab-ba9876543210_v1.35.0_v1.14.7_discarded.snapshot", "etcd-20270102T030405Z.snapshot")

	f.Fuzz(func(t *testing.T, name string) {
		if info, ok := snapshot.ParseName(name); ok {
			NewWithT(t).Expect(name).To(And(MatchRegexp(`^[\w.-]+$`), HavePrefix(info.Taken.Format("etcd-20060102T150405Z")), ContainSubstring(info.Keys)))
		}
	})
}
