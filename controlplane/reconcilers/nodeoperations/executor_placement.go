// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/configchange"
)

// observeStart reads what is decided once, before a config change starts.
func (o *operation) observeStart(ctx context.Context) {
	if !o.StartsChange() || !o.machine.Status.NodeRef.IsDefined() {
		return
	}

	o.Interruptible = !o.Disruption.ControlPlane && o.isInterruptible(ctx)

	if o.Disruption.ControlPlane && o.Assessment.Work.Component != "" {
		others, _ := o.otherUpgrades(ctx) // An error only costs a run of the canary.
		o.LastToUpgrade = len(others) == 0
	}

	if o.Assessment.Placement.Pending() {
		if err := o.observePlacement(ctx); err != nil {
			o.PlacementUnknown = err.Error()
		}
	}
}

// isInterruptible reads the label that Cluster API puts on the Node of a spot instance. A Node that cannot be read counts as an ordinary one.
func (o *operation) isInterruptible(ctx context.Context) bool {
	node, err := o.cachedNode(ctx)

	return err == nil && metav1.HasLabel(node.ObjectMeta, clusterv1.InterruptibleLabel)
}

func (o *operation) cachedNode(ctx context.Context) (*corev1.Node, error) {
	cached, err := o.ClusterCache.GetReader(ctx, o.key)
	if err != nil {
		return nil, err
	}

	node := &corev1.Node{}

	return node, cached.Get(ctx, client.ObjectKey{Name: o.nodeName(o.machine)}, node)
}

func (o *operation) observePlacement(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, workloadsTimeout)
	defer cancel()

	availability, err := o.availability(ctx)
	if err != nil {
		return err
	}

	o.Stranded, err = availability.Stranded(ctx, o.Assessment.Placement, func() (map[string]configchange.PlacementChange, error) {
		machines, err := o.machines(ctx)

		pending := map[string]configchange.PlacementChange{}
		for i := range machines {
			pending[o.nodeName(&machines[i])] = o.shared.result(machines[i].Name).Placement
		}

		return pending, err
	})

	return err
}
