// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"slices"

	storagev1 "k8s.io/api/storage/v1"
)

// plainestClass returns the class that Longhorn installs, or else the one with the fewest parameters, because
// parameters may restrict disks or nodes, or need a Secret.
func plainestClass(classes []storagev1.StorageClass) storagev1.StorageClass {
	if i := slices.IndexFunc(classes, func(class storagev1.StorageClass) bool { return class.Name == "longhorn" }); i >= 0 {
		return classes[i]
	}

	return slices.MinFunc(classes, func(a, b storagev1.StorageClass) int {
		return cmp.Or(cmp.Compare(len(a.Parameters), len(b.Parameters)), cmp.Compare(a.Name, b.Name))
	})
}
