// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"cmp"
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/inframachine"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// A Machine without a Node still gets config changes, because its config may be why it has not joined.

// nodeName returns the name of a Machine's Node, or else the name under which its kubelet registers. That Node may exist and run pods:
// Cluster API links it only by its provider ID, and a move drops the link for a while.
func (s *scope) nodeName(machine *clusterv1.Machine) string {
	if machine.Status.NodeRef.IsDefined() {
		return machine.Status.NodeRef.Name
	}

	return s.shared.unjoinedNode(machine.Name).name
}

// neverServed reports whether no API server of the cluster has ever responded. The annotations survive a move.
func (s *scope) neverServed(machines []clusterv1.Machine) bool {
	record, recorded := s.tcp.Annotations[controlplanev1.BootstrapAnnotation]
	mark := controlplane.ParseBootstrapMark(record, recorded)

	mayBeBootstrapped := mark.Record.Done || mark.Problem != ""
	initialized := ptr.Deref(s.tcp.Status.Initialization.ControlPlaneInitialized, false)
	servedElsewhere := metav1.HasAnnotation(s.tcp.ObjectMeta, controlplanev1.ServedElsewhereAnnotation)

	if mayBeBootstrapped || initialized || servedElsewhere {
		return false
	}

	return !slices.ContainsFunc(machines, func(m clusterv1.Machine) bool { return m.Status.NodeRef.IsDefined() })
}

// findAddresses gives the scheduler the addresses that Cluster API has not copied to a Machine yet.
func (o *operation) findAddresses(ctx context.Context) {
	if len(o.machine.Status.Addresses) > 0 || o.machine.Spec.Bootstrap.DataSecretName == nil {
		return
	}

	addresses, err := inframachine.Addresses(ctx, o.Client, o.APIReader, o.machine)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the addresses of the infrastructure machine", "err", err)

		return
	}

	if known := o.shared.unjoinedNode(o.machine.Name); !slices.Equal(known.addresses, addresses) {
		known.addresses = addresses
		o.shared.rememberUnjoined(o.machine.Name, known)
		o.scheduler.add(o.key, batchDelay)
	}
}

// explainUnjoined records the node's name, and reports why it has not joined.
func (o *operation) explainUnjoined(ctx context.Context) {
	known := o.shared.unjoinedNode(o.machine.Name)
	known.name = cmp.Or(o.Node.NodeName, known.name, o.lease.Entries[o.machine.Name].Node)

	if known.name == "" {
		known.name = o.lookUpNode(ctx)
	}

	o.shared.rememberUnjoined(o.machine.Name, known)

	o.result.serviceError = ""
	if o.Unreachable == "" && o.Node.NotReady != "" {
		o.result.serviceError = o.nodes.Inspect(ctx, o.machine.Name).ServiceError()
	}
}

// lookUpNode returns the name of the Node of a Machine whose node does not report it, or "".
func (o *operation) lookUpNode(ctx context.Context) string {
	nodes, err := o.workloadNodes(ctx)
	if err != nil {
		return ""
	}

	identity, err := nodelookup.Read(ctx, o.Client, o.APIReader, o.machine)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the identity of the Machine", "err", err)
	}

	return identity.Find(nodes)
}

// assessmentWithoutNode keeps only config work. A Machine joins before it is upgraded or rebooted on request.
func assessmentWithoutNode(last result, current bool) nodeops.Assessment {
	waiting := nodeops.Blocked(controlplanev1.NodesUnknownReason, "the Machine has no Node yet")
	if last.serviceError != "" {
		waiting.Message += ": " + last.serviceError + ". Correct its config, and Ichor applies that to the node"
	}

	assessment := nodeops.Assessment{Problem: waiting}

	switch {
	case !current:
	case last.Work.Kind == nodeops.KindConfig:
		assessment = last.Assessment
		assessment.Target = assessment.Current
	case !last.InSync && last.Problem.Blocks() && last.Problem.Reason != controlplanev1.NodesUnknownReason:
		assessment.Problem = last.Problem
	}

	return assessment
}
