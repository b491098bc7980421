// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"context"
	"path"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	utilyaml "sigs.k8s.io/cluster-api/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/adapter/workload/restconfig"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
)

// apiRemovalOf returns the API removals of a control-plane machine's upgrade, or the zero value for a worker.
func apiRemovalOf(subject *inventory.Subject, running string) controlplane.APIRemoval {
	if subject.ControlPlane == nil || !subject.Machine.ControlPlane {
		return controlplane.APIRemoval{}
	}

	return controlplane.APIRemovalOf(&subject.ControlPlane.Spec, running, subject.ControlPlane.Spec.Version)
}

// checkManifestAPIs rejects an upgrade that, according to client-go's types, removes an API of the inline manifests.
func (m *MachineDiff) checkManifestAPIs(removal controlplane.APIRemoval, rendered []byte) {
	if !removal.NeedsCheck() {
		return
	}

	config, err := configloader.NewFromBytes(rendered)
	if err != nil {
		return // The config does not render, which is reported.
	}

	var apis []string

	for _, inline := range config.K8sInlineManifestConfigs() {
		objects, _ := utilyaml.ToUnstructured([]byte(inline.Contents())) // rendering reports an invalid manifest

		for _, object := range objects {
			typed, _ := clientgoscheme.Scheme.New(object.GroupVersionKind()) // nil for a custom resource

			if lifecycle, ok := typed.(interface{ APILifecycleRemoved() (major, minor int) }); ok {
				if _, minor := lifecycle.APILifecycleRemoved(); removal.Removes(uint64(minor)) { //nolint:gosec // It is never negative.
					apis = append(apis, path.Join(object.GetAPIVersion(), object.GetKind()))
				}
			}
		}
	}

	slices.Sort(apis)
	m.rejectFor(removal.InManifests(slices.Compact(apis)))
}

// checkRequestedAPIs rejects an upgrade that removes an API that the cluster's clients have requested.
func (m *MachineDiff) checkRequestedAPIs(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster, removal controlplane.APIRemoval) {
	if !removal.NeedsCheck() {
		return
	}

	var apis []string

	config, err := restconfig.Read(ctx, c, client.ObjectKeyFromObject(cluster))
	if err == nil {
		apis, err = workload.RemovedAPIsAt(ctx, config, removal.Removes)
	}

	if err != nil {
		m.Notes = append(m.Notes, removal.Requested(nil, err)) // Only a note: the manager may still reach the API server.
	}

	m.rejectFor(removal.Requested(apis, nil))
}

func (m *MachineDiff) rejectFor(problem string) {
	if problem != "" {
		m.raise(EffectImpossible, problem)
	}
}
