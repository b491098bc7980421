// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"context"
	"errors"
	"fmt"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/talos"
	"github.com/maesh-dev/ichor/internal/targeting"
	"github.com/maesh-dev/ichor/internal/text/prose"
)

func (r *Reconciler) observeSecrets(ctx context.Context, seen *observation) error {
	if seen.cluster == nil {
		return nil
	}

	// Cached Secrets are not decoded and verified again.
	state, err := r.Secrets.State(ctx, seen.cluster)
	if err != nil {
		return fmt.Errorf("secrets bundle: %w", err)
	}

	if state.Bundle != nil {
		seen.bundle, seen.secretsErr = state.Bundle, state.Fault

		return nil
	}

	if seen.bundle, err = r.Secrets.Find(ctx, seen.cluster); err != nil {
		return fmt.Errorf("secrets bundle: %w", err)
	}

	if seen.bundle == nil {
		// The bundle is created with the first machine config, unless it was lost.
		err = r.Secrets.RefuseLost(ctx, seen.cluster)
	} else if err = r.Secrets.RefuseLeftover(ctx, seen.cluster, seen.bundle); err == nil {
		_, err = r.Secrets.Look(ctx, seen.cluster, "")
	}

	if fault, ok := errors.AsType[*clustersecrets.FaultError](err); ok {
		seen.secretsErr, err = fault, nil
	}

	return err
}

// clusterConfig returns the cluster's TalosClusterConfig, or nil. More than one is an error, because guessing could dial
// wrong addresses or distrust valid nodes.
func (r *Reconciler) clusterConfig(ctx context.Context, cluster *clusterv1.Cluster) (*bootstrapv1.TalosClusterConfig, error) {
	list := &bootstrapv1.TalosClusterConfigList{}
	if err := r.Client.List(ctx, list, client.InNamespace(cluster.Namespace)); err != nil {
		return nil, fmt.Errorf("list TalosClusterConfigs: %w", err)
	}

	var found *bootstrapv1.TalosClusterConfig

	for i := range list.Items {
		if ok, err := targeting.Cluster(list.Items[i].Spec.ClusterTargeting, cluster.Namespace, cluster); !ok || err != nil {
			continue
		}

		if found != nil {
			return nil, fmt.Errorf("TalosClusterConfigs %s both target Cluster %s, so its Talos API settings are ambiguous: change or delete one",
				prose.Names([]string{found.Name, list.Items[i].Name}), cluster.Name)
		}

		found = &list.Items[i]
	}

	return found, nil
}

// connect prepares the Talos connections if the secrets exist and the nodes are needed.
func (r *Reconciler) connect(ctx context.Context, seen *observation) error {
	if seen.cluster == nil || seen.bundle == nil || !seen.etcdMatters() {
		return nil
	}

	bundle, err := seen.plane.bundle(seen.bundle, r.Secrets.Read)
	if err != nil {
		return nil //nolint:nilerr // observeSecrets already put this error in the snapshot.
	}

	config, err := r.clusterConfig(ctx, seen.cluster)
	if err != nil {
		return err
	}

	reach := talos.Reach{Endpoint: seen.cluster.Spec.ControlPlaneEndpoint.Host}
	credentials := talos.Credentials{Bundle: bundle}

	if config != nil {
		reach.API = config.Spec.TalosAPI

		if credentials.AcceptedCAs, err = r.acceptedCAs(ctx, config); err != nil {
			return err
		}
	}

	opened, err := r.Talos.Open(seen.plane.cluster, credentials)
	if err != nil {
		return fmt.Errorf("connect to the nodes: %w", err)
	}

	machines := make([]talos.Machine, len(seen.all))
	for i := range seen.all {
		machines[i] = talos.MachineOf(&seen.all[i])
	}

	for i := range machines {
		for j := range seen.snapshot.Machines {
			if seen.snapshot.Machines[j].Name == machines[i].Name {
				machines[i].Recorded = seen.snapshot.Machines[j].RecordedMembers
			}
		}
	}

	seen.nodes = opened.Nodes(reach, machines)

	return nil
}

// etcdMatters is false once the control plane is being deleted and no workers depend on it.
func (o *observation) etcdMatters() bool {
	return !o.snapshot.ControlPlane.Deleting || (o.snapshot.Cluster != nil && len(o.snapshot.Workers) > 0)
}

// acceptedCAs returns the additional Talos CAs trusted during a rotation.
func (r *Reconciler) acceptedCAs(ctx context.Context, config *bootstrapv1.TalosClusterConfig) ([]byte, error) {
	ref := config.Spec.AcceptedCAsSecretRef
	if ref == nil {
		return nil, nil
	}

	return r.authorities.get(ctx, client.ObjectKey{Namespace: config.Namespace, Name: ref.Name})
}
