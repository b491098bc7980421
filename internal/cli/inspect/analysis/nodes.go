// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"context"
	"fmt"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// ConnectNodes reaches a Cluster's nodes as the manager does, with short-lived certificates from the secrets bundle.
func ConnectNodes(ctx context.Context, c client.Reader, pool *talos.Pool, cluster *clusterv1.Cluster) (*talos.Nodes, error) {
	machines, err := ListMachines(ctx, c, cluster)
	if err != nil {
		return nil, err
	}

	return Connect(ctx, c, pool, cluster, Locate(ctx, c, machines))
}

// Locate returns the addresses and identities of the nodes of some Machines, in their order.
func Locate(ctx context.Context, c client.Reader, machines []clusterv1.Machine) []talos.Machine {
	located := make([]talos.Machine, len(machines))
	for i := range machines {
		if located[i] = talos.MachineOf(&machines[i]); len(located[i].Addresses) == 0 {
			located[i].Addresses = infrastructureAddresses(ctx, c, &machines[i])
		}
	}

	return located
}

// Connect is ConnectNodes for the given nodes, which need no Machine.
func Connect(ctx context.Context, c client.Reader, pool *talos.Pool, cluster *clusterv1.Cluster, known []talos.Machine) (*talos.Nodes, error) {
	bundle, rotation, err := ReadBundle(ctx, c, cluster)
	if err != nil {
		return nil, err
	}

	return pool.Connect(ctx, talos.Readers{Objects: c, Metadata: c, Live: c}, cluster, bundle, rotation, known)
}

// RunningConfigs returns the hash of the active config of each node that responds, by Machine.
func RunningConfigs(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster) map[string]string {
	pool := talos.NewPool(talos.Options{})
	defer pool.Close()

	nodes, err := ConnectNodes(ctx, c, pool, cluster)
	if err != nil {
		return nil
	}

	var (
		mu     sync.Mutex
		probes sync.WaitGroup
	)

	hashes := map[string]string{}

	for _, machine := range nodes.Machines() {
		probes.Go(func() {
			if node, err := nodes.Probe(ctx, machine); err == nil {
				mu.Lock()
				defer mu.Unlock()

				hashes[machine] = string(nodeops.Hash(node.Active))
			}
		})
	}

	probes.Wait()

	return hashes
}

// ListMachines returns the Machines of a Cluster.
func ListMachines(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster) ([]clusterv1.Machine, error) {
	list := &clusterv1.MachineList{}
	if err := c.List(ctx, list, client.InNamespace(cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}); err != nil {
		return nil, fmt.Errorf("list the Machines of Cluster %s: %w", cluster.Name, err)
	}

	return list.Items, nil
}

// ReadBundle reads the secrets bundle of a Cluster, and the state of the rotation of its Talos CA.
func ReadBundle(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster) (*secrets.Bundle, secrets.Rotation, error) {
	secret := &corev1.Secret{}
	if err := c.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: secrets.BundleName(cluster.Name)}, secret); err != nil {
		return nil, secrets.Rotation{}, fmt.Errorf("read the secrets bundle of Cluster %s: %w", cluster.Name, err)
	}

	bundle, _, err := secrets.FromSecret(secret, clock.RealClock{})
	if err != nil {
		return nil, secrets.Rotation{}, err
	}

	rotation, err := secrets.RotationOf(secret)

	return bundle, rotation, err
}

// infrastructureAddresses reads the addresses of a Machine's infrastructure machine, or returns none after an error.
// With providers such as Metal3, the Machine itself gets them only once the API server runs.
func infrastructureAddresses(ctx context.Context, c client.Reader, machine *clusterv1.Machine) clusterv1.MachineAddresses {
	var addresses clusterv1.MachineAddresses

	if object, err := external.GetObjectFromContractVersionedRef(ctx, c, machine.Spec.InfrastructureRef, machine.Namespace); err == nil {
		_ = util.UnstructuredUnmarshalField(object, &addresses, "status", "addresses")
	}

	return addresses
}
