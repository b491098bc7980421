// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/cli/load/kustomize"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

var (
	manifestExtensions = []string{".yaml", ".yml", ".json"}
	sopsConfigNames    = []string{".sops.yaml", ".sops.yml"}
)

// listing holds the files to read, the skipped subdirectories, the manifests with uppercase extensions, and the rest.
type listing struct{ files, skipped, misnamed, others []string }

func (f Files) expand(name string) (listing, error) {
	if name == Stdin {
		return listing{files: []string{Stdin}}, nil
	}

	info, err := os.Stat(name)
	if err != nil {
		return listing{}, unreadable("%s: %w", name, withoutPath(err))
	}

	if !info.IsDir() {
		return listing{files: []string{name}}, nil
	}

	found, err := listDirectory(name, f.Recursive)
	if err != nil {
		return found, unreadable("%s: %w", name, err)
	}

	for _, file := range found.misnamed {
		if !slices.ContainsFunc(f.Names, func(other string) bool { return filepath.Clean(other) == file }) {
			f.note(prose.InLine(file) + ": the file is not read, and kubectl skips it too: write its extension in lowercase")
		}
	}

	if len(found.files) == 0 {
		return found, unreadable("%s: the directory has no file that ends in .yaml, .yml or .json", name)
	}

	return found, nil
}

// listDirectory finds the manifests of a directory. Like kubectl, it follows no symbolic link to a subdirectory.
func listDirectory(directory string, recursive bool) (listing, error) {
	var found listing

	err := fs.WalkDir(os.DirFS(directory), ".", func(relative string, entry fs.DirEntry, err error) error {
		if err != nil || relative == "." {
			return err
		}

		switch path := filepath.Join(directory, relative); {
		case entry.IsDir() && recursive && entry.Name() != ".git": // descend
		case entry.IsDir():
			found.skipped = append(found.skipped, path)

			return fs.SkipDir
		case strings.HasPrefix(entry.Name(), ".#"): // an editor's lock, which is a dangling link
		case linksToDirectory(path):
			found.skipped = append(found.skipped, path)
		case slices.Contains(manifestExtensions, filepath.Ext(path)):
			found.files = append(found.files, path)
		case slices.Contains(manifestExtensions, strings.ToLower(filepath.Ext(path))):
			found.misnamed = append(found.misnamed, path)
		case entry.Type().IsRegular():
			found.others = append(found.others, path)
		}

		return nil
	})

	return found, err
}

func linksToDirectory(path string) bool {
	if _, err := os.Readlink(path); err != nil {
		return false
	}

	target, err := os.Stat(path)

	return err == nil && target.IsDir()
}

// noteUnread prints a note about a skipped subdirectory that has manifests which no other argument has included.
func (f Files) noteUnread(directory string, read map[string]bool) {
	if hidden := strings.HasPrefix(filepath.Base(directory), "."); hidden {
		return // .git and .github hold no manifests
	}

	below, _ := listDirectory(directory, true) // an unreadable part was not requested, so it is no error
	unread := slices.DeleteFunc(below.files, func(file string) bool { return read[file] || isToolConfig(file) })

	if len(unread) == 0 {
		return
	}

	remedy := "pass it as a separate input"

	if linksToDirectory(directory) {
		remedy += ", because symbolic links are not followed"
	} else if f.RecursiveFlag != "" {
		remedy = "add " + f.RecursiveFlag + " to read subdirectories"
	}

	f.note(fmt.Sprintf("%s: the subdirectory has manifests that are not read: %s", prose.InLine(directory), remedy))
}

// isToolConfig reports whether a file configures a GitOps tool instead of containing manifests.
func isToolConfig(file string) bool {
	name := filepath.Base(file)

	return kustomize.IsKustomization(name) || slices.Contains(sopsConfigNames, name)
}

// Others returns the kustomizations among the inputs, and the files in their directories that are no manifests.
func (f Files) Others() (kustomizations, others []string) {
	f.Note = nil

	for _, name := range f.Names {
		found, _ := f.expand(name) // Reading reports the error.
		kustomizations = append(kustomizations, xslices.Filter(slices.Concat(found.files, found.others), kustomize.IsKustomization)...)
		others = slices.Concat(others, found.misnamed, slices.DeleteFunc(found.others, kustomize.IsKustomization))
	}

	return kustomizations, others
}

func (f Files) note(message string) {
	if f.Note != nil {
		f.Note(message)
	}
}
