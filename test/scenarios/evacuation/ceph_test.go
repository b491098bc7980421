// SPDX-License-Identifier: Apache-2.0

package evacuation_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// withCeph creates a cluster whose nodes get an OSD and a monitor each: the workers, or else the control plane. Ceph
// does not respond, so it would hold all of them. A MachineHealthCheck replaces those that fail.
func (e *env) withCeph(controlPlanes, workerCount int) (nodes []string) {
	check := builder.HealthCheck(cluster, "ceph")

	e.Create(withControlPlane(int32(controlPlanes)), builder.Workers(cluster, "md", int32(workerCount)))
	e.Settled(controlPlanes)

	nodes, w := e.joined(controlPlanes + workerCount)
	if workerCount > 0 {
		nodes = w
		check[0].(*clusterv1.MachineHealthCheck).Spec.Selector.MatchLabels = map[string]string{clusterv1.MachineDeploymentNameLabel: "md"}
	}

	for i, node := range nodes {
		e.must(e.Workload().Create(e.Ctx, storagetest.OSD(i, node)[0]), e.Workload().Create(e.Ctx, storagetest.Monitor(storagetest.Monitors[i], node)[0]))
	}

	e.Eventually(e.machine).WithArguments(nodes[0]).Should(HaveField("Annotations", HaveKey(controlplanev1.StoragePreTerminateHookAnnotation)))
	e.NodesAreReady(controlPlanes + workerCount)
	e.Create(check)

	return nodes
}

// destroy removes a machine behind Cluster API's back, and deletes its Node as a cloud controller manager does.
func (e *env) destroy(name string) {
	machine, err := e.machine(name)
	e.must(err, e.Farm.Destroy(machine.Spec.ProviderID))
	e.Eventually(func() error { return client.IgnoreNotFound(e.Workload().Delete(e.Ctx, storagetest.Node(name))) }).Should(Succeed())
}

// Ceph does not respond, which would normally block the deletion of a node with an OSD. A machine that has been
// destroyed has no data left to protect, so a MachineHealthCheck must be able to replace it. withCeph takes the numbers
// of control-plane nodes and workers, and returns the nodes with an OSD.
func TestDestroyedCephNodeIsReplacedWithoutTheUser(t *testing.T) {
	t.Parallel()

	for name, size := range map[string]struct{ controlPlanes, workers int }{
		"worker": {controlPlanes: 1, workers: 3}, "control plane": {controlPlanes: 3},
	} {
		t.Run(name, func(t *testing.T) {
			if size.workers == 0 {
				tier.OnlyLong(t) // CI has the worker, TestDeadControlPlaneNodeKeepsItsDisksButNotItsPlaceInEtcd and TestDeletedAndDeadMachinesAreReplaced.
			}

			e := newEnv(t)
			lost := e.withCeph(size.controlPlanes, size.workers)[0]

			e.destroy(lost)
			e.gone(lost)
			e.joined(size.controlPlanes + size.workers)
			e.Settled(size.controlPlanes)
			e.DeleteCluster()
		})
	}
}

// While Ceph's state is unknown, a dead control-plane Machine is not deleted, because its disks may hold data. It must
// still leave etcd and get a replacement. Its deletion finishes once the machine is destroyed.
func TestDeadControlPlaneNodeKeepsItsDisksButNotItsPlaceInEtcd(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	dead := e.withCeph(3, 0)[0]

	e.Power(dead, infrav1.PowerOff)
	e.StartDeletion(&clusterv1.Machine{}, dead)
	e.evacuation(dead, "Unknown StorageUnknown: The state of Ceph")
	e.Eventually(e.ControlPlane).WithTimeout(15 * time.Minute).Should(And(
		HaveField("Status.Replicas", HaveValue(BeEquivalentTo(4))), HaveField("Status.ReadyReplicas", HaveValue(BeEquivalentTo(3)))))
	e.Expect(e.Watch.Left(dead)).To(BeTrue())

	plan, _ := e.Ichor("plan")
	e.Expect(plan).To(MatchRegexp("of 4 nodes are up to date\nMachine " + dead + " is being deleted: The state of Ceph"))

	e.destroy(dead)
	e.gone(dead)
	e.Settled(3)
	e.DeleteCluster()
}
