// SPDX-License-Identifier: Apache-2.0

// Package pausing lets other modules maintain the Paused condition as Ichor's reconcilers do.
package pausing

import (
	"context"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/controller/pause"
)

// Object is an object with conditions.
type Object = pause.Object

// Ensure maintains an object's Paused condition and reports whether to stop, because of a pause or to wait for the cache.
// cluster may be nil. version is the resource version after the write, if any. During a pause, it also updates observed.
func Ensure(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, object Object, observed *int64) (stop bool, version string, err error) {
	return pause.Ensure(ctx, c, cluster, object, func() { *observed = object.GetGeneration() })
}
