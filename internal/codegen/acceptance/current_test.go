// SPDX-License-Identifier: Apache-2.0

package acceptance_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/codegen/emit"
	"github.com/maesh-dev/ichor/internal/codegen/load"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// The committed API types, reference pages and version tables must equal what the generator produces now, and no page
// may be left over.
func TestGeneratedFilesAreCurrent(t *testing.T) {
	isCurrent := func(want []byte, dir, name string) {
		t.Helper()

		got, err := os.ReadFile(filepath.Join(repository, dir, name))
		if diff := cmp.Diff(string(want), string(got)); err != nil || diff != "" {
			t.Errorf("%s/%s is stale (%v); run make generate (-want +got):\n%s", dir, name, err, diff)
		}
	}

	api := buildModel(t)

	files, err := emit.Files(api, "v1alpha1")
	check.NoError(t, err)

	for name, want := range files {
		isCurrent(want, "api/machineconfig/v1alpha1", name)
	}

	pages := referencePages(t, api)

	for name, want := range pages {
		isCurrent(want, "docs/reference", name)
	}

	present, err := filepath.Glob(filepath.Join(repository, "docs", "reference", "*.md"))
	if err != nil || len(present) != len(pages) {
		t.Errorf("docs/reference has %d pages, want %d (%v); run make generate", len(present), len(pages), err)
	}

	want, err := firstVersions(t).Source("version")
	check.NoError(t, err)
	isCurrent(want, "internal/core/version", "zz_generated.tables.go")
}

// Packages load and history read machinery independently. If a kind were missing, Ichor could send it to an older
// Talos, which would reject it.
func TestKindsTableListsExactlyTheDocumentKindsOfTalosMachinery(t *testing.T) {
	buildModel(t)
	check.Equal(t, xslices.Map(cachedCatalog.Kinds, func(kind load.Kind) string { return kind.Name }), version.Kinds())
}
