// SPDX-License-Identifier: Apache-2.0

// Package storageguard reads what decides whether storage lets a Machine be deleted. It changes nothing.
package storageguard

import (
	"context"
	"fmt"
	"slices"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Obstacle explains why storage would keep the deletion of a protected Machine from completing, or returns "".
// needsUser is true if only the user can remove the cause.
func Obstacle(ctx context.Context, c client.Reader, clients workload.Clients, cluster *clusterv1.Cluster, machine *clusterv1.Machine) (message string, needsUser bool) {
	storages, err := Storages(ctx, c, cluster)
	if err != nil {
		return err.Error(), false
	}

	request, err := RequestFor(cluster, storages, machine)
	if err != nil {
		return err.Error(), false
	}

	tcp, err := ControlPlaneOf(ctx, c, cluster)
	if err != nil {
		return err.Error(), false
	}

	reader := workload.Storage{Management: c, Clients: clients, Cluster: client.ObjectKeyFromObject(cluster)}
	state := checks.Enforced(tcp).Cluster(checks.Inputs{Longhorn: reader.Cached(ctx, request.Policy.Namespace), Source: reader.Source(ctx), Now: time.Now()})

	// Let a Machine without a known Node pass, so that it stays replaceable in an outage. Its hooks check again.
	if request.Node = nodelookup.Of(machine, nil, nil).Find(state.Nodes); request.Node == "" {
		return "", false
	}

	verdict := state.Guards(request.Policy).Delete(request)
	if verdict.MayStart() && state.Cached { // Only a fresh state may permit a deletion.
		verdict = reader.Fresh(ctx, request.Policy.Namespace).Cluster().Guards(request.Policy).Delete(request)
	}

	if !verdict.MayStart() {
		// No condition of the Machine has the whole message, so an offer must not be cut off.
		if offer := storage.OfferDeletion(machine, state.Guards(request.Policy), request); offer != "" {
			return prose.ShortenForStatus(verdict.Message() + ". " + offer), verdict.NeedsUser()
		}

		message := verdict.Message() + ". " + storage.WayOut(machine, state.Guards(request.Policy), request)

		return storage.BriefHold(machine, message), verdict.NeedsUser()
	}

	return "", false
}

// ControlPlaneOf returns the Cluster's TalosControlPlane, or an empty object if it has none.
func ControlPlaneOf(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster) (*controlplanev1.TalosControlPlane, error) {
	tcp := &controlplanev1.TalosControlPlane{}
	if ref := cluster.Spec.ControlPlaneRef; ref.APIGroup == controlplanev1.GroupVersion.Group {
		if err := c.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: ref.Name}, tcp); client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("read TalosControlPlane %s: %w", ref.Name, err)
		}
	}

	return tcp, nil
}

// Storages lists the TalosStorages in the namespace of a Cluster.
func Storages(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster) ([]bootstrapv1.TalosStorage, error) {
	list := &bootstrapv1.TalosStorageList{}
	if err := c.List(ctx, list, client.InNamespace(cluster.Namespace)); err != nil {
		return nil, fmt.Errorf("list TalosStorages: %w", err)
	}

	return list.Items, nil
}

// RequestFor describes the deletion of a Machine, with the policy of the TalosStorage that governs it.
func RequestFor(cluster *clusterv1.Cluster, storages []bootstrapv1.TalosStorage, machine *clusterv1.Machine) (storage.Request, error) {
	governing, err := storage.Select(cluster, storages, machine.Labels)

	return storage.Request{Node: machine.Status.NodeRef.Name, Policy: storage.PolicyOf(governing), Gone: isGone(machine)}.WithAnnotations(machine.Annotations), err
}

// destroyedReasons are the reasons of a Machine's InfrastructureReady condition that prove the end of its machine: the
// infrastructure object was deleted, or the provider for AWS or OpenStack says so. Providers also report "not found"
// after a failed request, and a cloud controller manager may delete the Node of a machine that has only stopped.
var destroyedReasons = []string{clusterv1.MachineInfrastructureDeletedReason, "InstanceTerminated", "InstanceDeleted"}

// isGone reports whether the machine is known to be destroyed. One that is off or unreachable still has its disks.
func isGone(machine *clusterv1.Machine) bool {
	return slices.Contains(destroyedReasons, conditions.GetReason(machine, clusterv1.MachineInfrastructureReadyCondition))
}
