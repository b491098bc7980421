// SPDX-License-Identifier: Apache-2.0

// Package pause reports the Paused condition of all kinds, as the Cluster API contract requires.
//
// It writes the same condition as Cluster API's paused package. That package costs every new object an extra write, and
// cannot report that a TalosHost is paused by its holder or by a move. It also links go-cmp, with which the linker
// keeps every exported method.
package pause

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/controller/objects"
)

// Object is an object with conditions.
type Object interface {
	client.Object
	conditions.Setter
}

// Set sets the Paused condition from the object's annotation and its Cluster, if any, and reports whether it is paused.
func Set(object Object, cluster *clusterv1.Cluster) bool {
	var causes []string

	if cluster != nil && ptr.Deref(cluster.Spec.Paused, false) {
		causes = append(causes, "Cluster spec.paused is set to true")
	}

	if annotations.HasPaused(object) {
		causes = append(causes, fmt.Sprintf("%s has the %s annotation", reflect.TypeOf(object).Elem().Name(), clusterv1.PausedAnnotation))
	}

	SetCondition(object, len(causes) > 0, strings.Join(causes, ", "))

	return len(causes) > 0
}

// SetCondition sets the Paused condition without writing it. The message is used only while the object is paused.
func SetCondition(object conditions.Setter, paused bool, message string) {
	condition := metav1.Condition{Type: clusterv1.PausedCondition, Status: metav1.ConditionFalse, Reason: clusterv1.NotPausedReason}
	if paused {
		condition.Status = metav1.ConditionTrue
		condition.Reason = clusterv1.PausedReason
		condition.Message = message
	}

	conditions.Set(object, condition)
}

// Ensure calls Set, and writes a change at once. It reports whether to stop, because of a pause or to wait for the
// cache. version is the resource version after the write, if any.
//
// whilePaused updates the rest of the status, such as observedGeneration, so that kstatus does not wait out the pause.
func Ensure(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, object Object, whilePaused func()) (stop bool, version string, err error) {
	before := object.DeepCopyObject().(Object)

	paused := Set(object, cluster)
	if paused {
		whilePaused()
	}

	staysUnpaused := !paused && conditions.IsFalse(before, clusterv1.PausedCondition)
	if staysUnpaused || equality.Semantic.DeepEqual(before, object) {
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
