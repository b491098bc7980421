// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

var (
	manifestExtensions = []string{".yaml", ".yml", ".json"}
	kustomizationNames = []string{"kustomization.yaml", "kustomization.yml", "Kustomization"}
	sopsConfigNames    = []string{".sops.yaml", ".sops.yml"}
)

// listing holds the files to read, the subdirectories that were not entered, and the manifests with capitals in their extension.
type listing struct{ files, skipped, misnamed []string }

// expand resolves a file or directory name to a list of files.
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
		case entry.IsDir() && recursive:
		case entry.IsDir():
			found.skipped = append(found.skipped, path)

			return fs.SkipDir
		case linksToDirectory(path):
			found.skipped = append(found.skipped, path)
		case slices.Contains(manifestExtensions, filepath.Ext(path)):
			found.files = append(found.files, path)
		case slices.Contains(manifestExtensions, strings.ToLower(filepath.Ext(path))):
			found.misnamed = append(found.misnamed, path)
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

// noteUnread reports a skipped subdirectory, unless all of its manifests were read under other arguments.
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

	return slices.Contains(kustomizationNames, name) || slices.Contains(sopsConfigNames, name)
}

// skips is like isToolConfig, and reports a kustomization.
func (f Files) skips(file string) bool {
	if slices.Contains(kustomizationNames, filepath.Base(file)) {
		f.note(kustomizationNote(file))
	}

	return isToolConfig(file)
}

// kustomizationNote explains how to check what a kustomization produces.
func kustomizationNote(file string) string {
	return fmt.Sprintf("%s: the kustomization is not applied: to include its changes, pipe 'kubectl kustomize %s' into this command with -f -", file, filepath.Dir(file))
}

func (f Files) note(message string) {
	if f.Note != nil {
		f.Note(message)
	}
}
