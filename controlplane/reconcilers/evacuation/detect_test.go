// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

func TestDeletionWaitsForOneMoreSearchForData(t *testing.T) {
	volume, claim := storagetest.LocalVolume("db", "c")
	standby, both := Equal(map[string]string{preDrainHook: standbyValue}), Equal(map[string]string{preDrainHook: "", preTerminateHook: ""})

	for name, test := range map[string]struct {
		remote    client.Client
		nodeReady metav1.ConditionStatus
		hooks     OmegaMatcher
	}{
		"a volume was just bound": {newClient(volume, claim), metav1.ConditionTrue, both},
		"there is still no data":  {newClient(), metav1.ConditionTrue, BeEmpty()},
		"one request fails":       {unreachableAPI(), metav1.ConditionTrue, standby},
		"the API stays down":      {unreachableAPI(), metav1.ConditionUnknown, BeEmpty()},
	} {
		g, tcp, machine := NewWithT(t), &controlplanev1.TalosControlPlane{ObjectMeta: watchedBy("")}, &clusterv1.Machine{ObjectMeta: watchedBy("")}
		tcp.Spec.NodeOperations.StorageChecks.LocalVolumes = controlplanev1.StorageCheckEnforce
		machine.Finalizers = []string{"test"}
		machine.Status.Conditions = []metav1.Condition{{Type: clusterv1.MachineNodeReadyCondition, Status: test.nodeReady}}

		r := newReconciler("mine", tcp, machine)
		r.ClusterCache = &connectedCache{remote: newClient()}

		machine, _ = reconcileMachine(t, r)
		g.Expect(machine.Annotations).To(standby, name)
		g.Expect(r.Client.Delete(t.Context(), machine)).To(Succeed())

		r.ClusterCache = &connectedCache{remote: test.remote}

		machine, _ = reconcileMachine(t, r)
		g.Expect(machine.Annotations).To(test.hooks, name)
	}
}
