// SPDX-License-Identifier: Apache-2.0

// Package pausing maintains the Paused condition that the Cluster API contract requires.
//
// It writes the same condition as Cluster API's paused package. That package links go-cmp, which calls methods by reflection, so the
// linker would keep every exported method in the manager.
package pausing

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/controller/pause"
)

// Object is an object with conditions.
type Object interface {
	client.Object
	conditions.Setter
}

// Ensure maintains an object's Paused condition and reports whether to stop, because of a pause or to wait for the cache.
// cluster may be nil. version is the resource version after the write, if any.
//
// It updates observedGeneration during a pause, so that tools such as kstatus do not wait for the pause to end.
func Ensure(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, object Object, observed *int64) (stop bool, version string, err error) {
	before, ok := object.DeepCopyObject().(Object)
	if !ok {
		return true, "", fmt.Errorf("%T is not an object", object)
	}

	causes := causesOf(cluster, object)
	paused := len(causes) > 0
	pause.SetCondition(object, paused, strings.Join(causes, ", "))

	if paused {
		*observed = object.GetGeneration()
	}

	stillRunning := !paused && conditions.IsFalse(before, clusterv1.PausedCondition)
	if stillRunning || equality.Semantic.DeepEqual(before, object) {
		return paused, "", nil
	}

	switch err := c.Status().Patch(ctx, object, objects.IfUnchanged(before)); {
	case apierrors.IsConflict(err), apierrors.IsNotFound(err):
		// The cache was stale; its update triggers another reconcile.
		return true, "", nil
	case err != nil:
		return true, "", fmt.Errorf("set the condition %s: %w", clusterv1.PausedCondition, err)
	}

	return true, object.GetResourceVersion(), nil
}

// causesOf lists what pauses the object.
func causesOf(cluster *clusterv1.Cluster, object Object) []string {
	var causes []string

	if cluster != nil && ptr.Deref(cluster.Spec.Paused, false) {
		causes = append(causes, "Cluster spec.paused is set to true")
	}

	if annotations.HasPaused(object) {
		causes = append(causes, fmt.Sprintf("%s has the %s annotation", reflect.TypeOf(object).Elem().Name(), clusterv1.PausedAnnotation))
	}

	return causes
}
