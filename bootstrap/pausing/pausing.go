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
	noting := &notingClient{Client: c}

	isPaused, changed, err := paused.EnsurePausedCondition(ctx, noting, cluster, object)
	if err != nil && noting.fault != nil {
		// Cluster API's aggregate error hides the API status.
		err = fmt.Errorf("set the condition %s: %w", clusterv1.PausedCondition, noting.fault)
	}

	if err != nil || !isPaused || *observed == object.GetGeneration() {
		return isPaused || changed, noting.version, err
	}

	before, ok := object.DeepCopyObject().(client.Object)
	if !ok {
		return true, noting.version, fmt.Errorf("%T is not an object", object)
	}

	*observed = object.GetGeneration()

	if err := noting.Status().Patch(ctx, object, client.MergeFrom(before)); err != nil {
		return true, noting.version, fmt.Errorf("observe the generation of a paused object: %w", err)
	}

	return true, noting.version, nil
}

// notingClient captures the resource version after a status patch, which Cluster API's helper does not return.
type notingClient struct {
	client.Client

	version string

	// fault is the error of the last patch.
	fault error
}

// Status returns the capturing writer.
func (c *notingClient) Status() client.SubResourceWriter {
	return notingWriter{c.Client.Status(), c}
}

type notingWriter struct {
	client.SubResourceWriter

	client *notingClient
}

// Patch patches and captures the result.
func (w notingWriter) Patch(ctx context.Context, object client.Object, patch client.Patch, options ...client.SubResourcePatchOption) error {
	err := w.SubResourceWriter.Patch(ctx, object, patch, options...)
	if w.client.fault = err; err == nil {
		w.client.version = object.GetResourceVersion()
	}

	return err
}
