// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"cmp"
	"context"
	"slices"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/adapter/inframachine"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
)

// A Machine without a Node still gets config changes, because its config may be why it has not joined.

// findAddresses gives the scheduler the addresses that Cluster API has not copied to a Machine yet.
func (o assessor) findAddresses(ctx context.Context) {
	if len(o.machine.Status.Addresses) > 0 || o.machine.Spec.Bootstrap.DataSecretName == nil {
		return
	}

	addresses, err := inframachine.Addresses(ctx, o.scope.Client, o.scope.APIReader, o.machine)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the addresses of the infrastructure machine", "err", err)

		return
	}

	if known := o.scope.Memory.UnjoinedNode(o.machine.Name); !slices.Equal(known.Addresses, addresses) {
		known.Addresses = addresses
		o.scope.Memory.RememberUnjoined(o.machine.Name, known)
		o.scope.WakeScheduler(scope.BatchDelay)
	}
}

// explainUnjoined records the node's name, and reports why it has not joined.
func (o assessor) explainUnjoined(ctx context.Context) {
	known := o.scope.Memory.UnjoinedNode(o.machine.Name)
	known.Name = cmp.Or(o.facts.Node.NodeName, known.Name, o.lease.Entries[o.machine.Name].Node)

	if known.Name == "" {
		known.Name = o.lookUpNode(ctx)
	}

	o.scope.Memory.RememberUnjoined(o.machine.Name, known)

	o.result.ServiceError = ""
	if o.facts.Unreachable == "" && o.facts.Node.NotReady != "" {
		o.result.ServiceError = o.scope.Talos.Inspect(ctx, o.machine.Name).ServiceError()
	}
}

// lookUpNode returns the name of the Node of a Machine whose node does not report it, or "".
func (o assessor) lookUpNode(ctx context.Context) string {
	nodes, err := o.scope.WorkloadNodes(ctx)
	if err != nil {
		return ""
	}

	identity, err := nodelookup.Read(ctx, o.scope.Client, o.scope.APIReader, o.machine)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the identity of the Machine", "err", err)
	}

	return identity.Find(nodes)
}
