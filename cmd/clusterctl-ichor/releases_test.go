// SPDX-License-Identifier: Apache-2.0

package main

import (
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"golang.org/x/tools/txtar"
)

// releases each have an archive in testdata/releases, oldest first. It holds the documented examples and the test cases that the release
// added or changed: lines of "STATUS ARGUMENTS", then the files, which the arguments name as $/FILE. The files replace those of earlier
// releases. They are copies, so that adapting an example to a stricter rule cannot hide that users' files now fail.
var releases = []string{"0cd6985", "be2f60d", "8162c0b", "8af1c494", "fbea7bf1", "b5fc598b", "f2971f8e", "aa23a1e4", "8032a5a9"}

func TestExamplesAndCasesOfEachReleaseKeepTheirExitStatus(t *testing.T) {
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
			expectStatuses(t, string(archive.Comment), released)
		})
	}
}

func expectStatuses(t *testing.T, commands string, files map[string][]byte) {
	t.Helper()

	g, dir := NewWithT(t), t.TempDir()
	g.Expect(commands).To(MatchRegexp(`(?m)^\d `), "the archive has no command")

	for name, content := range files {
		path := filepath.Join(dir, name)
		g.Expect(os.MkdirAll(filepath.Dir(path), 0o750)).To(Succeed())
		g.Expect(os.WriteFile(path, content, 0o600)).To(Succeed())
	}

	for line := range strings.Lines(commands) {
		if strings.HasPrefix(line, "#") {
			continue
		}

		fields := strings.Fields(line)
		for i := range fields {
			fields[i] = strings.Replace(fields[i], "$/", dir+"/", 1)
		}

		if got := run("", fields[1:]...); strconv.Itoa(got.code) != fields[0] {
			t.Errorf("want %sgot %s", line, got)
		}
	}
}
