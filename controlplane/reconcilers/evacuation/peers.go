// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/siderolabs/gen/xslices"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Peers reaches the Talos API of the nodes whose copies a deletion needs.
type Peers struct {
	// Metadata reads the versions of Secrets.
	Metadata client.Reader
	Secrets  *clustersecrets.Keeper
	Talos    *talos.Pool
}

// rollCall queries the nodes of a Cluster. If it cannot connect to them, none responds.
func (r *Reconciler) rollCall(ctx context.Context, cluster *clusterv1.Cluster) storage.RollCall {
	return func(names []string) []string {
		nodes, err := r.connect(ctx, cluster, names)
		if err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to connect to the nodes that have copies of the data")

			return names
		}

		if nodes == nil {
			return nil
		}

		return nodes.Silent(ctx, names)
	}
}

// connect returns a client for the Cluster's nodes, or nil if Ichor has bootstrapped none of the named ones.
func (r *Reconciler) connect(ctx context.Context, cluster *clusterv1.Cluster, names []string) (*talos.Nodes, error) {
	machines, err := objects.Machines(ctx, r.Client, client.ObjectKeyFromObject(cluster))
	isNamed := func(m clusterv1.Machine) bool {
		return nodeops.Covers(&m) && slices.Contains(names, m.Status.NodeRef.Name)
	}

	if err != nil || !slices.ContainsFunc(machines, isNamed) {
		return nil, err
	}

	secret, err := r.Peers.Secrets.Find(ctx, cluster)
	if secret == nil {
		return nil, cmp.Or(err, errors.New("the secrets bundle does not exist"))
	}

	bundle, bundleErr := r.Peers.Secrets.Read(secret)
	rotation, rotationErr := secrets.RotationOf(secret)

	if err := cmp.Or(bundleErr, rotationErr); err != nil {
		return nil, err
	}

	known := xslices.Map(machines, func(m clusterv1.Machine) talos.Machine { return talos.MachineOf(&m) })

	return r.Peers.Talos.Connect(ctx, talos.Readers{Objects: r.Client, Metadata: r.Peers.Metadata, Live: r.APIReader}, cluster, bundle, rotation, known)
}
