// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"context"
	"maps"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

const finalizer = "longhorn.io"

// syncFinalizers adds Longhorn's finalizer to the objects if linger is true, as with Faults.DeletionsLinger, and
// otherwise removes it. It also drops terminating objects from the map, so that the model treats them as deleted.
func syncFinalizers[T client.Object](ctx context.Context, c client.Client, objects map[string]T, linger bool) error {
	for _, object := range objects {
		added := linger && object.GetDeletionTimestamp().IsZero() && controllerutil.AddFinalizer(object, finalizer)
		if added || (!linger && controllerutil.RemoveFinalizer(object, finalizer)) {
			if err := c.Update(ctx, object); err != nil {
				return err
			}
		}
	}

	maps.DeleteFunc(objects, func(_ string, object T) bool { return !object.GetDeletionTimestamp().IsZero() })

	return nil
}
