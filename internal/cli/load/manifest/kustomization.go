// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"path/filepath"
	"slices"
)

// IsKustomization reports whether Files skips a file because it configures kustomize.
func IsKustomization(file string) bool {
	return slices.Contains(kustomizationNames, filepath.Base(file))
}
