// SPDX-License-Identifier: Apache-2.0

package talosconfig

import (
	"maps"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
)

// contentChanged accepts spec and label changes, and ignores status updates.
func contentChanged() predicate.Predicate {
	return predicate.Or(predicate.GenerationChangedPredicate{}, predicate.LabelChangedPredicate{})
}

// clusterChanged accepts Cluster updates that affect a render or its preconditions.
func clusterChanged() predicate.Predicate {
	return objects.Updated(func(before, now *clusterv1.Cluster) bool {
		configAnnotationRemoved := metav1.HasAnnotation(before.ObjectMeta, bootstrapv1.ClusterConfigAnnotation) &&
			!metav1.HasAnnotation(now.ObjectMeta, bootstrapv1.ClusterConfigAnnotation)
		promoted := before.Annotations[controlplanev1.PromotedAnnotation] != now.Annotations[controlplanev1.PromotedAnnotation]

		return before.Generation != now.Generation || !maps.Equal(before.Labels, now.Labels) || configAnnotationRemoved || promoted ||
			provisioned(before) != provisioned(now) || clustersecrets.Initialized(before) != clustersecrets.Initialized(now)
	})
}

func provisioned(cluster *clusterv1.Cluster) bool {
	return ptr.Deref(cluster.Status.Initialization.InfrastructureProvisioned, false)
}

// machineChanged ignores status updates of Machines and MachinePools, except for whether a Machine has joined.
func machineChanged() predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		if e.ObjectOld.GetGeneration() != e.ObjectNew.GetGeneration() ||
			!maps.Equal(e.ObjectOld.GetLabels(), e.ObjectNew.GetLabels()) ||
			!maps.Equal(values.OfMachine(e.ObjectOld.GetAnnotations()), values.OfMachine(e.ObjectNew.GetAnnotations())) ||
			!equality.Semantic.DeepEqual(e.ObjectOld.GetOwnerReferences(), e.ObjectNew.GetOwnerReferences()) ||
			e.ObjectOld.GetDeletionTimestamp().IsZero() != e.ObjectNew.GetDeletionTimestamp().IsZero() {
			return true
		}

		before, isMachine := e.ObjectOld.(*clusterv1.Machine)
		now, isMachineNow := e.ObjectNew.(*clusterv1.Machine)

		return isMachine && isMachineNow && before.Status.NodeRef.IsDefined() != now.Status.NodeRef.IsDefined()
	}}
}
