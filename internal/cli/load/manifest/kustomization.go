// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"errors"

	"github.com/maesh-dev/ichor/internal/cli/load/kustomize"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// build returns each kustomization's output as a file named "DIR (built)", because its lines match no real file.
func (f Files) build() (built []file, err error) {
	for _, directory := range f.Kustomizations {
		data, failed := kustomize.Builder{}.Build(directory)
		if failed != nil {
			err = errors.Join(err, unreadable("cannot build %s: %w; run '%s', and pipe its output into this command with -f -",
				directory, failed, prose.ShellWords("kubectl", "kustomize", directory)))
		}

		built = append(built, file{directory + " (built)", data})
	}

	return built, err
}

// noteKustomizations explains how to check what the kustomizations among the files produce.
func (f Files) noteKustomizations(files []string) {
	if len(files) > 0 {
		f.note(prose.InLine(prose.Names(files)) + ": a kustomization is not applied: to include its changes, pass its directory to validate, diff or render with -k")
	}
}
