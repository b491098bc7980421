// SPDX-License-Identifier: Apache-2.0

// Package pausing maintains the Paused condition that the Cluster API contract requires.
package pausing

import (
	"context"
	"fmt"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/paused"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Ensure maintains an object's Paused condition and reports whether to stop, because of a pause or to wait for the cache.
// cluster may be nil. version is the resource version after the last write, if any.
//
// It updates observedGeneration during a pause, so that tools such as kstatus do not wait for the pause to end.
func Ensure(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, object paused.ConditionSetter, observed *int64,
) (stop bool, version string, err error) {
	capturing := &versionCapturingClient{Client: c}

	isPaused, changed, err := paused.EnsurePausedCondition(ctx, capturing, cluster, object)
	if err != nil && capturing.fault != nil {
		// Cluster API's aggregate error hides the API status.
		err = fmt.Errorf("set the condition %s: %w", clusterv1.PausedCondition, capturing.fault)
	}

	if err != nil || !isPaused || *observed == object.GetGeneration() {
		return isPaused || changed, capturing.version, err
	}

	before, ok := object.DeepCopyObject().(client.Object)
	if !ok {
		return true, capturing.version, fmt.Errorf("%T is not an object", object)
	}

	*observed = object.GetGeneration()

	if err := capturing.Status().Patch(ctx, object, client.MergeFrom(before)); err != nil {
		return true, capturing.version, fmt.Errorf("observe the generation of a paused object: %w", err)
	}

	return true, capturing.version, nil
}

// versionCapturingClient captures the resource version after a status patch, which Cluster API's helper does not return.
type versionCapturingClient struct {
	client.Client

	version string

	// fault is the error of the last patch.
	fault error
}

// Status returns the capturing writer.
func (c *versionCapturingClient) Status() client.SubResourceWriter {
	return versionCapturingWriter{c.Client.Status(), c}
}

type versionCapturingWriter struct {
	client.SubResourceWriter

	client *versionCapturingClient
}

// Patch patches and captures the result.
func (w versionCapturingWriter) Patch(ctx context.Context, object client.Object, patch client.Patch, options ...client.SubResourcePatchOption) error {
	err := w.SubResourceWriter.Patch(ctx, object, patch, options...)
	if w.client.fault = err; err == nil {
		w.client.version = object.GetResourceVersion()
	}

	return err
}
