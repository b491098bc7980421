// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/objects"
)

// annotateBlockMove makes clusterctl move wait for a Machine while its operation runs. That covers more than the calls
// to the node, because clusterctl waits only for objects that had the annotation before it paused the Cluster. It leaves
// another tool's annotation unchanged.
func annotateBlockMove(annotations map[string]string, running bool) {
	switch value, set := annotations[controlplanev1.BlockMoveAnnotation]; {
	case running && !set:
		annotations[controlplanev1.BlockMoveAnnotation] = controlplanev1.BlockMoveValue
	case !running && value == controlplanev1.BlockMoveValue:
		delete(annotations, controlplanev1.BlockMoveAnnotation)
	}
}

// allowMove lets clusterctl move continue. Call it for a paused Cluster, once no call to the node is in flight.
func allowMove(ctx context.Context, c client.Client, machine *clusterv1.Machine) error {
	if machine.Annotations[controlplanev1.BlockMoveAnnotation] != controlplanev1.BlockMoveValue {
		return nil
	}

	return client.IgnoreNotFound(objects.Annotate(ctx, c, machine.DeepCopy(), map[string]*string{controlplanev1.BlockMoveAnnotation: nil}))
}
