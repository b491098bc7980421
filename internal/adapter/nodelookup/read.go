// SPDX-License-Identifier: Apache-2.0

package nodelookup

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/adapter/inframachine"
	"github.com/maesh-dev/ichor/internal/adapter/workload/restconfig"
)

// timeout limits one request to a workload cluster.
const timeout = 5 * time.Second

// Read returns a Machine's identity. Unless the Machine is linked, it reads its host or infrastructure machine live.
func Read(ctx context.Context, cached, live client.Reader, machine *clusterv1.Machine) (Identity, error) {
	if machine.Status.NodeRef.IsDefined() {
		return Of(machine, nil, nil), nil
	}

	machines := &clusterv1.MachineList{}
	if err := cached.List(ctx, machines, client.InNamespace(machine.Namespace),
		client.MatchingLabels{clusterv1.ClusterNameLabel: machine.Spec.ClusterName}, client.UnsafeDisableDeepCopy); err != nil {
		return Identity{}, fmt.Errorf("list Machines: %w", err)
	}

	if name := machine.Labels[infrastructurev1.HostLabel]; name != "" {
		host := &infrastructurev1.TalosHost{}
		if err := live.Get(ctx, client.ObjectKey{Namespace: machine.Namespace, Name: name}, host); client.IgnoreNotFound(err) != nil {
			return Identity{}, fmt.Errorf("read TalosHost %s: %w", name, err)
		}

		return Of(machine, host, machines.Items), nil
	}

	identity := Of(machine, nil, machines.Items)

	// The manager may not be permitted to read a worker's infrastructure kind, which must not hold its deletion for ever.
	if identity.Configured && len(machine.Status.Addresses) == 0 {
		addresses, err := inframachine.Addresses(ctx, cached, live, machine)
		if err != nil {
			ctrl.LoggerFrom(ctx).V(4).Info("Failed to read the addresses of the infrastructure machine", "err", err)
		}

		identity.addAddresses(addresses)
	}

	return identity, nil
}

// Connect returns a client for the Nodes of a Machine's cluster, from the kubeconfig Secret.
func Connect(ctx context.Context, management client.Reader, machine *clusterv1.Machine) (corev1client.NodeInterface, error) {
	config, err := restconfig.Read(ctx, management, client.ObjectKey{Namespace: machine.Namespace, Name: machine.Spec.ClusterName})
	if err != nil {
		return nil, err
	}

	config.Timeout = timeout

	core, err := corev1client.NewForConfig(config)
	if err != nil {
		return nil, err
	}

	return core.Nodes(), nil
}

// FindIn lists a cluster's Nodes, and returns the Machine's or nil.
func (i Identity) FindIn(ctx context.Context, nodes corev1client.NodeInterface) (*corev1.Node, error) {
	list, err := bounded.List(ctx, nodes.List, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}

	name := i.Find(list.Items)
	if j := slices.IndexFunc(list.Items, func(node corev1.Node) bool { return node.Name == name }); j >= 0 {
		return &list.Items[j], nil
	}

	return nil, nil
}
