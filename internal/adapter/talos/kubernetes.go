// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"

	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
)

// Manifests returns the objects of bootstrap manifests. A disabled component has no manifest and is skipped.
func (n *Nodes) Manifests(ctx context.Context, machine string, ids []string) ([]map[string]any, error) {
	var objects []map[string]any

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		for _, id := range ids {
			if err := read(ctx, s, k8s.NewManifest(k8s.ControlPlaneNamespaceName, id), func(r *k8s.Manifest) {
				for _, item := range r.TypedSpec().Items {
					objects = append(objects, item.Object)
				}
			}); err != nil {
				return err
			}
		}

		return nil
	})

	return objects, err
}
