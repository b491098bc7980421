// SPDX-License-Identifier: Apache-2.0

package etcdbackup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/storage/checks"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// checkVolumes reports the objections of all storage systems together, because one flag overrides them all.
func (r *restoration) checkVolumes(ctx context.Context, machines []clusterv1.Machine) error {
	if r.AcceptVolumeLoss {
		return nil
	}

	return errors.Join(r.checkLonghorn(ctx, machines), r.checkOtherStorage(ctx, machines))
}

// checkLonghorn fails if the restore would lose a Longhorn volume. Only the replicas that the snapshot lists count,
// because Longhorn treats all others as orphans after the restore.
func (r *restoration) checkLonghorn(ctx context.Context, machines []clusterv1.Machine) error {
	stored, err := snapshot.Values(r.file.Name(), longhornapi.IsVolumeKey)
	if err != nil {
		return fmt.Errorf("%s: %w; use another snapshot", r.source.name, err)
	}

	restored, err := longhornapi.StoredState(stored)
	if err != nil {
		return fmt.Errorf("the Longhorn replicas in %s are unknown: %w; back up the volumes, and pass --accept-volume-loss", r.source.name, err)
	}

	remaining, err := r.workerNodes(ctx)
	if err != nil {
		return err
	}

	current := workload.ReadStorage(ctx, r.etcd.Client, client.ObjectKeyFromObject(r.etcd.Cluster))

	if lost := restored.LostByRestore(remaining, current); len(lost) > 0 {
		return fmt.Errorf("the restore would lose the Longhorn volumes of which the snapshot lists no replica that is still on a worker: %s; "+
			"moving replicas now does not help, so use a later snapshot, or back up the volumes and pass --accept-volume-loss", prose.Names(lost))
	}

	if verdict := current.EraseAll(requestsFor(machines, current.Nodes())); current.Installed() && !verdict.OK() {
		return fmt.Errorf("%s. To restore anyway, back up the volumes and pass --accept-volume-loss", verdict.Message())
	}

	return nil
}

// checkOtherStorage checks storage other than Longhorn. Even advisory checks block, as a restore erases nodes at once.
func (r *restoration) checkOtherStorage(ctx context.Context, machines []clusterv1.Machine) error {
	selected := append(checks.Enforced(r.etcd.ControlPlane).OfDeletions().Configurable(), checks.Advisory(r.etcd.ControlPlane)...)
	if len(selected) == 0 || len(machines) == 0 {
		return nil
	}

	lost, err := dataLostWith(machines, selected, workload.ConnectStorage(ctx, r.etcd.Client, client.ObjectKeyFromObject(r.etcd.Cluster)))
	if err != nil {
		lost, err = dataLostWith(machines, selected, snapshot.Source{File: r.file.Name()}) // The cluster may be down.
	}

	switch {
	case err != nil:
		return fmt.Errorf("the volumes on the control-plane nodes are unknown: %s: %w; back them up, and pass --accept-volume-loss", r.source.name, err)
	case len(lost) > 0:
		return fmt.Errorf("the restore would erase the control-plane nodes, which may store %s; back up that data and pass --accept-volume-loss", strings.Join(lost, ", "))
	default:
		return nil
	}
}

func dataLostWith(machines []clusterv1.Machine, selected checks.List, source storage.Source) ([]string, error) {
	nodes, err := source.Nodes()
	if err != nil {
		return nil, err
	}

	return selected.LostWith(requestsFor(machines, nodes), source, time.Now())
}

func requestsFor(machines []clusterv1.Machine, nodes []corev1.Node) (requests []storage.Request) {
	for i := range machines {
		if node := nodelookup.Of(&machines[i], nil, nil).Find(nodes); node != "" {
			requests = append(requests, storage.Request{Node: node}.WithAnnotations(machines[i].Annotations))
		}
	}

	return requests
}
