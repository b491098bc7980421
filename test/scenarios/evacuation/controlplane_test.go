// SPDX-License-Identifier: Apache-2.0

package evacuation_test

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Three control-plane nodes hold all three replicas of a Longhorn volume, and the cluster has no TalosStorage. The
// volume must stay readable while Machines are replaced. A rollout without surge must wait, because a replica would
// have no node to move to.
func TestControlPlaneDeletionAndRolloutKeepVolumesReadable(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	tcp := &controlplanev1.TalosControlPlane{}
	e.Create(withControlPlane(3))
	e.Settled(3)
	cp, _ := e.joined(3)
	e.installLonghorn(false, cp...)
	e.must(e.longhorn.Create(e.Ctx, volume("data", cp...)))

	// The rollout leaves out the replacement of the deleted Machine.
	beforeDeletion := metav1.Now()

	e.Step("a deleted Machine is replaced", func() {
		e.Delete(&clusterv1.Machine{}, cp[0])
		e.Settled(3)
		e.redundant()
	})

	e.Step("without a spare host no Machine is deleted", func() {
		e.Patch(tcp, "cp", func() {
			tcp.Spec.Rollout.After = beforeDeletion
			tcp.Spec.Rollout.Strategy.Type = controlplanev1.RollingUpdateRollout
			tcp.Spec.Rollout.Strategy.RollingUpdate.MaxSurge = new(int32(0))
		})
		e.Plans(controlplanev1.StorageUnsafeReason, "claim default/data", "add a storage node", "delete.strategy: WaitHealthy")
		e.Expect(e.ControlPlaneMachines()).To(HaveEach(HaveField("DeletionTimestamp", BeNil())))
	})

	e.Step("with one, all are replaced", func() {
		e.Patch(tcp, "cp", func() { tcp.Spec.Rollout.Strategy.RollingUpdate.MaxSurge = new(int32(1)) })
		e.gone(cp...)
		e.Settled(3)
	})

	e.finish()
}
