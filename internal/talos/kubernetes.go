// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"errors"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/siderolabs/talos/pkg/machinery/resources/k8s"
)

// ComponentConfig is what the static pod of a control-plane component must run.
type ComponentConfig struct {
	// Version is the value of the pod's config version annotation.
	Version string
	Image   string
}

// Components returns the configs of the enabled control-plane components, by name.
func (n *Nodes) Components(ctx context.Context, machine string) (map[string]ComponentConfig, error) {
	configs := map[string]ComponentConfig{}
	add := func(name string, r resource.Resource, image string, enabled bool) {
		if enabled {
			configs[name] = ComponentConfig{Version: r.Metadata().Version().String(), Image: image}
		}
	}

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		// From Talos 1.14 on, pods are rendered from the final resources, which overwrite the others here.
		for _, prefix := range []string{"", k8s.FinalPrefix} {
			if err := errors.Join(
				read(ctx, s, k8s.NewAPIServerConfig(prefix+k8s.APIServerID), func(r *k8s.APIServerConfig) {
					add(k8s.APIServerID, r, r.TypedSpec().Image, true)
				}),
				read(ctx, s, k8s.NewControllerManagerConfig(prefix+k8s.ControllerManagerID), func(r *k8s.ControllerManagerConfig) {
					add(k8s.ControllerManagerID, r, r.TypedSpec().Image, r.TypedSpec().Enabled)
				}),
				read(ctx, s, k8s.NewSchedulerConfig(prefix+k8s.SchedulerID), func(r *k8s.SchedulerConfig) {
					add(k8s.SchedulerID, r, r.TypedSpec().Image, r.TypedSpec().Enabled)
				}),
			); err != nil {
				return err
			}
		}

		return nil
	})

	return configs, err
}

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
