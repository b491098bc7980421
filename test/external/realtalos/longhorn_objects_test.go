// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"slices"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// longhorn returns a client for the workload cluster that knows Longhorn's kinds.
func (r *run) longhorn() client.Client {
	if r.longhornClient == nil {
		var err error

		r.longhornClient, err = client.New(r.WorkloadConfig(), client.Options{Scheme: longhornsim.NewScheme()})
		r.Expect(err).NotTo(HaveOccurred())
	}

	return r.longhornClient
}

func (r *run) setRebuildLimit(value string) {
	setting := &lh.Setting{ObjectMeta: metav1.ObjectMeta{Namespace: longhornsim.DefaultNamespace, Name: model.SettingConcurrentRebuildPerNode}}
	r.Expect(r.longhorn().Patch(r.Ctx, setting, client.RawPatch(types.MergePatchType, []byte(`{"value":"`+value+`"}`)))).To(Succeed())
}

// readyDisks returns the UUIDs of the disks that accept replicas or hold them.
func (r *run) readyDisks() (uuids []string, _ error) {
	nodes := &lh.NodeList{}
	err := r.longhorn().List(r.Ctx, nodes)

	for _, node := range nodes.Items {
		for _, disk := range node.Status.DiskStatus {
			if isReady(node.Status.Conditions) && isReady(disk.Conditions) {
				uuids = append(uuids, disk.DiskUUID)
			}
		}
	}

	return uuids, err
}

func isReady(conditions []lh.Condition) bool {
	return lh.FindCondition(conditions, lh.ConditionReady).Status == lh.ConditionTrue
}

func (r *run) volumeOf(claim string) (*lh.Volume, error) {
	volumes := &lh.VolumeList{}
	if err := r.longhorn().List(r.Ctx, volumes); err != nil {
		return nil, err
	}

	i := slices.IndexFunc(volumes.Items, func(v lh.Volume) bool { return v.Status.KubernetesStatus.PVCName == claim })
	if i < 0 {
		return nil, apierrors.NewNotFound(lh.GroupVersion.WithResource("volumes").GroupResource(), "of claim "+claim)
	}

	return &volumes.Items[i], nil
}

// healthyReplicas returns the replicas that have all data and are on a ready disk.
func (r *run) healthyReplicas(claim string) ([]lh.Replica, error) {
	volume, err := r.volumeOf(claim)
	if err != nil {
		return nil, err
	}

	replicas := &lh.ReplicaList{}
	if err := r.longhorn().List(r.Ctx, replicas, client.MatchingLabels{"longhornvolume": volume.Name}); err != nil {
		return nil, err
	}

	disks, err := r.readyDisks()

	return slices.DeleteFunc(replicas.Items, func(replica lh.Replica) bool {
		return replica.Spec.HealthyAt == "" || replica.Spec.FailedAt != "" || !slices.Contains(disks, replica.Spec.DiskID)
	}), err
}

func (r *run) replicaOn(claim, node string) *lh.Replica {
	replicas, err := r.healthyReplicas(claim)
	r.Expect(err).NotTo(HaveOccurred())

	i := slices.IndexFunc(replicas, func(replica lh.Replica) bool { return replica.Spec.NodeID == node })
	r.Expect(i).NotTo(Equal(-1), "claim %s has no healthy replica on node %s", claim, node)

	return &replicas[i]
}

func (r *run) nodeWithReplica(claim string) string {
	replicas, err := r.healthyReplicas(claim)
	r.Expect(err).NotTo(HaveOccurred())
	r.Expect(replicas).NotTo(BeEmpty(), claim)

	return replicas[0].Spec.NodeID
}
