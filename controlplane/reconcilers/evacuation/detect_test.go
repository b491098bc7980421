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

// While a cluster has no local volumes, its Machines carry only a standby hook. Deleting a Machine checks for volumes again.
func TestStandbyHookHoldsADeletionUntilLocalVolumesAreCheckedAgain(t *testing.T) {
	volume, claim := storagetest.LocalVolume("db", commonName)
	standbyHook, bothHooks := Equal(map[string]string{preDrainHook: standbyValue}), Equal(map[string]string{preDrainHook: "", preTerminateHook: ""})

	for name, test := range map[string]struct {
		remote    client.Client // the workload cluster at the time of the deletion
		nodeReady metav1.ConditionStatus
		hooks     OmegaMatcher
	}{
		"a volume was just bound":                        {remote: newClient(volume, claim), nodeReady: metav1.ConditionTrue, hooks: bothHooks},
		"there is still no data":                         {remote: newClient(), nodeReady: metav1.ConditionTrue, hooks: BeEmpty()},
		"one request fails":                              {remote: unreachableAPI(), nodeReady: metav1.ConditionTrue, hooks: standbyHook},
		"the API stays down, as NodeReady Unknown shows": {remote: unreachableAPI(), nodeReady: metav1.ConditionUnknown, hooks: BeEmpty()},
	} {
		g, tcp, machine := NewWithT(t), &controlplanev1.TalosControlPlane{ObjectMeta: metaWatchedBy(unlabeled)}, newMachine()
		tcp.Spec.NodeOperations.StorageChecks.LocalVolumes = controlplanev1.StorageCheckEnforce
		machine.Finalizers = []string{"test"}
		machine.Status.Conditions = []metav1.Condition{{Type: clusterv1.MachineNodeReadyCondition, Status: test.nodeReady}}

		r := reconcilerForClusterWatchedBy(thisManager, tcp, machine)
		r.ClusterCache = &connectedCache{remote: newClient()}

		machine, _ = reconcileAndGetMachine(t, r)
		g.Expect(machine.Annotations).To(standbyHook, name)
		g.Expect(r.Client.Delete(t.Context(), machine)).To(Succeed())

		r.ClusterCache = &connectedCache{remote: test.remote}

		machine, _ = reconcileAndGetMachine(t, r)
		g.Expect(machine.Annotations).To(test.hooks, name)
	}
}
