// SPDX-License-Identifier: Apache-2.0

package evacuation

import (
	"testing"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
)

// released matches the annotations of a deleted Machine whose hooks are removed.
var released = Equal(map[string]string{controlplanev1.DrainAllowedAnnotation: ""})

// While a cluster has no local volumes, its Machines carry only a standby hook. Deleting a Machine checks for volumes
// again: it gets both deletion hooks if one is found, and none otherwise. If the check fails, the standby hook stays,
// unless the workload API is known to be down.
func TestStandbyHookHoldsADeletionUntilLocalVolumesAreCheckedAgain(t *testing.T) {
	volume, claim := storagetest.LocalVolume("db", commonName)
	standbyHook := Equal(map[string]string{preDrainHook: standbyValue})
	bothHooks := Equal(map[string]string{preDrainHook: "", preTerminateHook: ""})

	for name, test := range map[string]struct {
		remote    client.Client // the workload cluster at the time of the deletion
		nodeReady metav1.ConditionStatus
		hooks     OmegaMatcher
	}{
		"a volume was just bound":                        {remote: newClient(volume, claim), nodeReady: metav1.ConditionTrue, hooks: bothHooks},
		"there is still no data":                         {remote: newClient(), nodeReady: metav1.ConditionTrue, hooks: released},
		"one request fails":                              {remote: unreachableAPI(), nodeReady: metav1.ConditionTrue, hooks: standbyHook},
		"the API stays down, as NodeReady Unknown shows": {remote: unreachableAPI(), nodeReady: metav1.ConditionUnknown, hooks: released},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metaWatchedBy(unlabeled)}
			machine := newMachine()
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
		})
	}
}

// If the workload cluster could never be searched for volumes, a deleted Machine may hold data, so it keeps a pre-drain
// hook. Its condition gives the error and the command that removes the hook. The hook is removed once a search succeeds
// and finds nothing.
func TestDeletionWaitsForTheFirstSearch(t *testing.T) {
	g := NewWithT(t)
	machine := newMachine()
	machine.Finalizers = []string{"test"}

	r := reconcilerForClusterWatchedBy(thisManager, machine)
	r.ClusterCache = &connectedCache{remote: unreachableAPI()}

	machine, _ = reconcileAndGetMachine(t, r)
	g.Expect(r.Client.Delete(t.Context(), machine)).To(Succeed())

	machine, _ = reconcileAndGetMachine(t, r)
	g.Expect(machine.Annotations).To(Equal(map[string]string{preDrainHook: uncheckedValue}))
	g.Expect(conditions.GetMessage(machine, controlplanev1.MachineStorageEvacuatedCondition)).To(And(
		ContainSubstring(errUnreachable.Error()), HaveSuffix("kubectl annotate -n team machines.cluster.x-k8s.io c "+preDrainHook+"-")))

	r.ClusterCache = &connectedCache{remote: newClient()}

	machine, _ = reconcileAndGetMachine(t, r)
	g.Expect(machine.Annotations).To(released)
}

// The Cluster has another provider's control plane, and the Machine's node has a local volume. The Machine gets storage
// deletion hooks only if its TalosConfig is of Ichor's API group.
func TestWithAnotherControlPlaneOnlyIchorsMachinesGetHooks(t *testing.T) {
	for group, protected := range map[string]bool{bootstrapv1.GroupVersion.Group: true, "bootstrap.cluster.x-k8s.io": false} {
		t.Run(group, func(t *testing.T) {
			g := NewWithT(t)
			machine := newMachine()
			cluster := &clusterv1.Cluster{}
			machine.Spec.Bootstrap.ConfigRef = clusterv1.ContractVersionedObjectReference{APIGroup: group, Kind: "TalosConfig", Name: commonName}

			r := reconcilerForClusterWatchedBy(thisManager, machine)
			volume, claim := storagetest.LocalVolume("db", commonName)
			r.ClusterCache = &connectedCache{remote: newClient(volume, claim)}

			g.Expect(r.Client.Get(t.Context(), client.ObjectKeyFromObject(machine), cluster)).To(Succeed())
			cluster.Spec.ControlPlaneRef.APIGroup = "controlplane.cluster.x-k8s.io"
			g.Expect(r.Client.Update(t.Context(), cluster)).To(Succeed())

			machine, _ = reconcileAndGetMachine(t, r)
			g.Expect(hasFullHooks(machine)).To(Equal(protected))
			g.Expect(hasAnyHook(machine)).To(Equal(protected))
		})
	}
}
