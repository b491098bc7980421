// SPDX-License-Identifier: Apache-2.0

package kustomize

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"sync"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// Builder builds kustomizations. The zero value reads the files that kubectl would.
type Builder struct {
	// Replaced holds content to use instead of what the files have, by their Resolved paths.
	Replaced map[string][]byte

	// Unrestricted lets a kustomization read files outside of its directory, as Flux does.
	Unrestricted bool
}

// building protects the OpenAPI schema, which kustomize keeps in a global variable.
var building sync.Mutex

// Build returns a kustomization's objects as YAML. Its errors omit kustomize's message, which can quote Secrets.
func (b Builder) Build(directory string) ([]byte, error) {
	if In(directory) == "" {
		return nil, errors.New("it is not a local directory with a kustomization.yaml")
	}

	options := krusty.MakeDefaultOptions()
	if b.Unrestricted {
		options.LoadRestrictions = types.LoadRestrictionsNone
	}

	building.Lock()
	defer building.Unlock()

	disk := &localFiles{FileSystem: filesys.MakeFsOnDisk(), replaced: b.Replaced}

	objects, err := krusty.MakeKustomizer(options).Run(disk, Resolved(directory))
	if err != nil {
		return nil, cmp.Or(disk.rejected, disk.missing, errBuild)
	}

	data, err := objects.AsYaml()
	if err != nil {
		return nil, errBuild
	}

	return data, nil
}

var errBuild = errors.New("it has an error, or needs a plugin or Helm, which are not run")

// localFiles withholds each file that would make kustomize fetch another, because the library cannot disable that.
type localFiles struct {
	filesys.FileSystem

	replaced map[string][]byte

	// rejected and missing explain a failed build.
	rejected, missing error
}

// ReadFile gives Kustomize a file, or its replacement. It rejects remote entries, and records missing ones.
func (l *localFiles) ReadFile(file string) (data []byte, err error) {
	if data = l.replaced[Resolved(file)]; data == nil {
		if data, err = l.FileSystem.ReadFile(file); err != nil {
			return nil, err
		}
	}

	if err := yamlsyntax.CheckAliases(data); err != nil {
		l.rejected = fmt.Errorf("%s: %w", file, err)

		return nil, l.rejected
	}

	for _, each := range referencesIn(file, data) {
		if remote.MatchString(each.target) {
			// The URL may have a token.
			l.rejected = fmt.Errorf("%s has a remote entry in %s, which is not fetched", file, each.field)

			return nil, l.rejected
		}

		if target := filepath.Join(filepath.Dir(file), each.target); each.isPlainPath() && !l.Exists(target) {
			l.missing = fmt.Errorf("%s does not exist", target)
		}
	}

	return data, nil
}

// CleanedAbs resolves a path, but keeps the file name of a linked kustomization, by which ReadFile recognizes it.
func (l *localFiles) CleanedAbs(path string) (filesys.ConfirmedDir, string, error) {
	if IsKustomization(path) {
		return filesys.ConfirmedDir(Resolved(filepath.Dir(path))), filepath.Base(path), nil
	}

	return l.FileSystem.CleanedAbs(path)
}

// Resolved returns an absolute path, without symbolic links if the file exists.
func Resolved(path string) string {
	absolute, _ := filepath.Abs(path) // Reading the file reports the failure.
	target, _ := filepath.EvalSymlinks(absolute)

	return cmp.Or(target, absolute, path)
}
