// SPDX-License-Identifier: Apache-2.0

package acceptance_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/maesh-dev/ichor/internal/codegen/emit"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestGeneratedFilesAreCurrent(t *testing.T) {
	api := buildModel(t)

	files, err := emit.Files(api, "v1alpha1")
	check.NoError(t, err)

	for name, want := range files {
		got, err := os.ReadFile(filepath.Join(repository, "api", "machineconfig", "v1alpha1", name))
		if err != nil {
			t.Fatalf("%s: %v; run make generate", name, err)
		}

		if diff := cmp.Diff(string(want), string(got)); diff != "" {
			t.Errorf("%s is stale; run make generate (-want +got):\n%s", name, diff)
		}
	}

	pages := referencePages(t, api)

	for name, want := range pages {
		got, err := os.ReadFile(filepath.Join(repository, "docs", "reference", name))
		if string(want) != string(got) {
			t.Errorf("docs/reference/%s is stale (%v); run make generate", name, err)
		}
	}

	present, err := filepath.Glob(filepath.Join(repository, "docs", "reference", "*.md"))
	if err != nil || len(present) != len(pages) {
		t.Errorf("docs/reference has %d pages, want %d (%v); run make generate", len(present), len(pages), err)
	}

	want, err := firstVersions(t).Source("version")
	check.NoError(t, err)

	got, err := os.ReadFile(filepath.Join(repository, "internal", "version", "zz_generated.tables.go"))
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("the tables of first versions are stale (%v); run make generate (-want +got):\n%s", err, diff)
	}
}
