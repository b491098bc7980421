// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"fmt"
	"path/filepath"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// Kustomize returns the output of kustomize build for a directory under root. It uses the library, which the CLI needs
// anyway, because the kustomize command takes minutes to compile.
func Kustomize(ctx context.Context, root, directory string) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	options := krusty.MakeDefaultOptions()
	options.Reorder = krusty.ReorderOptionUnspecified // The command's default, which puts Namespaces and CRDs first.

	objects, err := krusty.MakeKustomizer(options).Run(filesys.MakeFsOnDisk(), filepath.Join(root, directory))
	if err != nil {
		return nil, fmt.Errorf("kustomize build %s: %w", directory, err)
	}

	return objects.AsYaml()
}
