// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"fmt"

	_ "golang.org/x/crypto/x509roots/fallback" // the image has no CA bundle for S3 endpoints
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations"
	"github.com/maesh-dev/ichor/controlplane/reconcilers/taloscontrolplane"
	"github.com/maesh-dev/ichor/internal/talos"
)

// addNodeOperations shares the control-plane reconciler's caches. It has its own Talos pool, because a pool closes the connections to
// the Machines that its last caller did not know.
func addNodeOperations(mgr ctrl.Manager, shared *taloscontrolplane.Reconciler, options *Options) error {
	pool := talos.NewPool(talos.Options{Clock: shared.Clock})
	if err := mgr.Add(pool); err != nil {
		return fmt.Errorf("add the Talos connection pool: %w", err)
	}

	reconciler := &nodeoperations.Reconciler{
		Client: shared.Client, APIReader: shared.APIReader, Metadata: shared.Metadata, Recorder: shared.Recorder, Secrets: shared.Secrets,
		ClusterCache: shared.ClusterCache, Talos: pool, Clock: shared.Clock, Pod: options.Pod, SnapshotRoot: options.SnapshotRoot,
		WatchFilter: options.WatchFilter, HealthInterval: options.HealthInterval, PollInterval: options.PollInterval,
		OperationTiming: options.OperationTiming,
		RunsOutside:     options.RunsOutside,
	}

	return reconciler.SetupWithManager(mgr, options.Concurrency)
}
