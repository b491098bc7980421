// SPDX-License-Identifier: Apache-2.0

// Package golden compares output with files in testdata. It adds the flag -update, which rewrites them.
package golden

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/maesh-dev/ichor/test/framework/check"
)

var update = flag.Bool("update", false, "regenerate the golden files")

// Compare fails the test unless the file has the content got.
func Compare[T string | []byte](t testing.TB, path string, got T) {
	t.Helper()

	if *update {
		check.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		check.NoError(t, os.WriteFile(path, []byte(got), 0o644))
	}

	want, err := os.ReadFile(path)
	check.NoError(t, err)

	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s differs; if that is intended, run the test with -update (-want +got):\n%s", path, diff)
	}
}
