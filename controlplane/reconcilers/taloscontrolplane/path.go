// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
)

// observePath derives the upgrade path, which limits the Kubernetes version that Machines are compared with and created with.
func (r observer) observePath(ctx context.Context, seen *observation) {
	if seen.cluster == nil || !seen.controlPlane.Spec.NodeOperations.UpgradePath.Enabled() {
		return
	}

	// The same error keeps the controller from connecting to the nodes, which is reported and stops the rollout.
	config, _ := talos.ClusterConfig(ctx, r.Client, seen.cluster)

	seen.path = upgradepath.Of(seen.controlPlane, config, seen.all)
}

// withPath keeps a Machine that waits for a later hop from being reported as up to date. It has no differences, so it is not replaced.
func (o *observation) withPath(machine *clusterv1.Machine, upToDate metav1.Condition) metav1.Condition {
	spec := &o.controlPlane.Spec

	waits := o.path.ControlPlaneSpec(spec, machine.Spec.Version).Version != spec.Version
	if !waits || upToDate.Status != metav1.ConditionTrue {
		return upToDate
	}

	return falseCondition(upToDate.Type, controlplanev1.MachineWaitingForUpgradePathReason,
		fmt.Sprintf("* Version %s, %s required after the earlier hops of the upgrade path", machine.Spec.Version, spec.Version))
}
