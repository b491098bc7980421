// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/talos"
)

// connectNodes reaches a Cluster's nodes as the manager does, with short-lived certificates from the secrets bundle.
func connectNodes(ctx context.Context, c client.Reader, pool *talos.Pool, cluster *clusterv1.Cluster) (*talos.Nodes, error) {
	secret, configs, machines := &corev1.Secret{}, &bootstrapv1.TalosClusterConfigList{}, &clusterv1.MachineList{}

	if err := errors.Join(
		c.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: secrets.BundleName(cluster.Name)}, secret),
		c.List(ctx, configs, client.InNamespace(cluster.Namespace)),
		c.List(ctx, machines, client.InNamespace(cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}),
	); err != nil {
		return nil, fmt.Errorf("read the objects of Cluster %s: %w", cluster.Name, err)
	}

	bundle, _, bundleErr := secrets.FromSecret(secret, clock.RealClock{})
	config, err := machineconfig.SelectClusterConfig(cluster, configs.Items)

	if err := errors.Join(bundleErr, err); err != nil {
		return nil, err
	}

	opened, err := pool.Open(client.ObjectKeyFromObject(cluster), talos.Credentials{Bundle: bundle})
	if err != nil {
		return nil, err
	}

	reach := talos.Reach{Endpoint: cluster.Spec.ControlPlaneEndpoint.Host}
	if config != nil {
		reach.API = config.Spec.TalosAPI
	}

	known := make([]talos.Machine, len(machines.Items))

	for i := range machines.Items {
		if known[i] = talos.MachineOf(&machines.Items[i]); len(known[i].Addresses) == 0 {
			known[i].Addresses = infrastructureAddresses(ctx, c, &machines.Items[i])
		}
	}

	return opened.Nodes(reach, known), nil
}

// infrastructureAddresses is for providers such as Metal3, whose Machines get addresses only once the API server runs. If they cannot
// be read, the node is reported as having no address.
func infrastructureAddresses(ctx context.Context, c client.Reader, machine *clusterv1.Machine) clusterv1.MachineAddresses {
	var addresses clusterv1.MachineAddresses

	if object, err := external.GetObjectFromContractVersionedRef(ctx, c, machine.Spec.InfrastructureRef, machine.Namespace); err == nil {
		_ = util.UnstructuredUnmarshalField(object, &addresses, "status", "addresses")
	}

	return addresses
}
