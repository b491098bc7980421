// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"os"
	"testing"
	"testing/fstest"

	. "github.com/onsi/gomega"
)

// Reading a directory notes each subdirectory with manifests that is not read, and how to include it. Hidden
// directories, kustomizations and those without manifests get no note. Reading fails if the directory itself has no
// manifest.
func TestSkippedSubdirectoriesAreReported(t *testing.T) {
	const (
		unread   = ": the subdirectory has manifests that are not read: "
		addFlag  = unread + "add -R to read subdirectories"
		separate = unread + "pass it as a separate input"
		link     = "linking/patches" + separate + ", because symbolic links are not followed"
	)

	tree := fstest.MapFS{}
	for _, name := range []string{
		"cluster/a.yaml", "cluster/patches/gpu/b.yaml", "cluster/docs/README.md", "cluster/.github/ci.yml", "cluster/overlay/kustomization.yaml",
		"linking/a.yaml",
	} {
		tree[name] = &fstest.MapFile{Data: []byte("a: 1")}
	}

	t.Chdir(t.TempDir())

	g := NewWithT(t)
	g.Expect(os.CopyFS(".", tree)).To(Succeed())
	g.Expect(os.Symlink("../cluster/patches/gpu", "linking/patches")).To(Succeed())

	for name, test := range map[string]struct {
		files Files
		want  []string
		fails bool
	}{
		"with a flag":         {files: Files{Names: []string{"cluster"}, RecursiveFlag: "-R"}, want: []string{"cluster/patches" + addFlag}},
		"without a flag":      {files: Files{Names: []string{"cluster"}}, want: []string{"cluster/patches" + separate}},
		"recursive":           {files: Files{Names: []string{"cluster/patches"}, Recursive: true}},
		"passed separately":   {files: Files{Names: []string{"cluster", "./cluster/patches/gpu/b.yaml"}}},
		"only subdirectories": {files: Files{Names: []string{"cluster/patches"}, RecursiveFlag: "-R"}, want: []string{"cluster/patches/gpu" + addFlag}, fails: true},
		"link":                {files: Files{Names: []string{"linking"}, Recursive: true, RecursiveFlag: "-R"}, want: []string{link}},
		"link as an argument": {files: Files{Names: []string{"linking", "linking/patches"}}},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			var notes []string

			test.files.Note = func(message string) { notes = append(notes, message) }

			_, err := test.files.Read()
			g.Expect(err != nil).To(Equal(test.fails), "%s: %v", name, err)
			g.Expect(notes).To(Equal(test.want), name)
		})
	}
}
