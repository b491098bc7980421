// SPDX-License-Identifier: Apache-2.0

package main

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"golang.org/x/tools/txtar"
)

// releases each have an archive in testdata/releases, oldest first. It holds the valid custom resources among the
// examples and test cases that the release added or changed: a line for each set of files, then the files. The files
// replace those of earlier releases. They are copies, so that adapting an example to a stricter rule cannot hide that
// what users have stored now fails.
var releases = []string{"0cd6985", "be2f60d", "8af1c494", "fbea7bf1", "b5fc598b", "f2971f8e", "aa23a1e4", "8032a5a9", "9a1edbb7"}

// Custom resources that were valid in an earlier release must still pass validation, because users have stored them.
// Each release's archive holds the files that it added or changed, and its comment lists the sets of files to validate
// together.
func TestCustomResourcesOfEachReleaseStillOpen(t *testing.T) {
	t.Parallel()

	files := map[string][]byte{}

	for _, release := range releases {
		archive, err := txtar.ParseFile(filepath.Join("testdata", "releases", release+".txtar"))
		NewWithT(t).Expect(err).NotTo(HaveOccurred())

		for _, file := range archive.Files {
			files[file.Name] = file.Data
		}

		released := maps.Clone(files)

		t.Run(release, func(t *testing.T) {
			t.Parallel()
			expectValid(t, string(archive.Comment), released)
		})
	}
}

func expectValid(t *testing.T, sets string, files map[string][]byte) {
	t.Helper()

	g := NewWithT(t)
	dir := t.TempDir()
	g.Expect(sets).NotTo(BeEmpty(), "the archive lists no files")

	for name, content := range files {
		path := filepath.Join(dir, name)
		g.Expect(os.MkdirAll(filepath.Dir(path), 0o750)).To(Succeed())
		g.Expect(os.WriteFile(path, content, 0o600)).To(Succeed())
	}

	for set := range strings.Lines(sets) {
		args := []string{"validate"}

		// A set that is valid only for some of its machines names one.
		names, machine, found := strings.Cut(strings.TrimSpace(set), " for ")
		if found {
			args = []string{"render", "--machine", machine}
		}

		for name := range strings.FieldsSeq(names) {
			args = append(args, "-f", filepath.Join(dir, name))
		}

		got := run("", args...)
		g.Expect(got.code).To(BeZero(), "%s%s", set, got)
	}
}
