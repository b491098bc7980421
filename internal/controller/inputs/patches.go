// SPDX-License-Identifier: Apache-2.0

package inputs

import (
	"github.com/siderolabs/gen/xslices"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/lru"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

const maxPatchNamespaces = 4096

// patchCache parses each TalosConfigPatch once per version, whatever the number of machines. It keeps only the last
// list of a namespace, because a deleted or edited patch can take megabytes.
type patchCache struct {
	byNamespace *lru.Cache[string, parsedPatches]
}

// parsedPatches holds the patches of one list by name. It is not modified once it is cached.
type parsedPatches map[string]*machineconfig.Patch

// PatchVersion identifies all of a patch that affects rendering: its spec and its allow and accept annotations.
func PatchVersion(patch *bootstrapv1.TalosConfigPatch) Version {
	return Version{
		UID: patch.UID, Generation: patch.Generation,
		Allow: patch.Annotations[bootstrapv1.AllowAnnotation], Accept: patch.Annotations[bootstrapv1.AcceptAnnotation],
	}
}

func newPatchCache() *patchCache {
	return &patchCache{lru.New[string, parsedPatches](maxPatchNamespaces)}
}

// all parses the patches of a namespace. Concurrent callers may parse the same patch; either result is valid.
func (c *patchCache) all(namespace string, list *bootstrapv1.TalosConfigPatchList) []*machineconfig.Patch {
	previous, _ := c.byNamespace.Get(namespace)

	patches := make([]*machineconfig.Patch, len(list.Items))
	changed := len(previous) != len(patches)

	for i := range list.Items {
		patch, found := previous[list.Items[i].Name]
		if !found || PatchVersion(patch.Object()) != PatchVersion(&list.Items[i]) {
			// Copy the item, so that a cached patch does not retain the whole list.
			object := list.Items[i]
			patch = machineconfig.ParsePatch(&object)
			changed = true
		}

		patches[i] = patch
	}

	if changed {
		byName := xslices.ToMap(patches, func(patch *machineconfig.Patch) (string, *machineconfig.Patch) { return patch.Object().Name, patch })
		c.byNamespace.Add(namespace, byName)
	}

	return patches
}
