// SPDX-License-Identifier: Apache-2.0

package longhornsim_test

import (
	"fmt"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

const (
	testVolume  = "conformance"
	unknownDisk = "00000000-0000-0000-0000-000000000000"

	requestEviction = `{"spec":{"allowScheduling":false,"evictionRequested":true}}`
)

// portableClaims are the conformance cases that also run against a real Longhorn.
var portableClaims = []struct {
	behavior, source string
	check            func(p portable)
}{
	{
		"a new volume has one engine and its replicas on as many nodes, and no data", sourceVolume + ", reconcileVolumeCreation; longhorn#2673",
		func(p portable) {
			first, second, _ := p.provision()
			p.Expect(first).NotTo(Equal(second))
			p.Expect(p.engine(testVolume).Spec).To(HaveField("Active", true))
			p.Expect(p.replicas(testVolume)).To(HaveEach(And(HaveField("Spec.HealthyAt", ""), HaveField("Spec.FailedAt", ""))))
		},
	},
	{
		"an engine runs on the node of its volume for some time before it lists the replicas", "Longhorn controller/engine_controller.go, EnginePollInterval",
		func(p portable) {
			_, _, other := p.provision()
			engine := func() *lh.Engine { return p.engine(testVolume) }

			p.attach(other)
			p.await(engine).Should(And(HaveField("Status.CurrentState", lh.InstanceRunning), HaveField("Status.ReplicaModeMap", BeEmpty())))
			p.await(p.status).Should(Equal("attached healthy"))
			p.Expect(engine()).To(And(HaveField("Spec.NodeID", other), HaveField("Status.ReplicaModeMap", ConsistOf(lh.ModeRW, lh.ModeRW))))
			p.Expect(p.volume(testVolume).Status).To(And(HaveField("CurrentNodeID", other), HaveField("OwnerID", other)))

			for _, r := range p.replicas(testVolume) {
				manager := &lh.InstanceManager{}
				p.get(r.Status.InstanceManagerName, manager)
				p.Expect(manager.Status.InstanceReplicas).To(HaveKey(r.Name))
				p.Expect(r).To(And(HaveField("Spec.HealthyAt", Not(BeEmpty())), HaveField("Status.CurrentState", lh.InstanceRunning)))
			}

			manager := &lh.InstanceManager{}
			p.get(engine().Status.InstanceManagerName, manager)
			p.Expect(manager.Status.InstanceEngines).To(HaveKey(engine().Name))
		},
	},
	{
		"a node is evicted only if scheduling is disabled", sourceNodeHook,
		func(p portable) {
			p.invalid(p.tryMerge(&lh.Node{}, p.nodes[0], `{"spec":{"evictionRequested":true}}`), "need to disable scheduling on node")
			p.merge(&lh.Node{}, p.nodes[0], requestEviction)
			p.invalid(p.tryMerge(&lh.Node{}, p.nodes[0], `{"spec":{"allowScheduling":true}}`), "cancel eviction to enable scheduling")
		},
	},
	{
		"a detached volume is attached to move its replica, and never lacks one", sourceEvictTicket,
		func(p portable) {
			first, _, _ := p.provisionUsed()

			p.merge(&lh.Node{}, first, requestEviction)
			p.await(func() []string {
				p.Expect(len(p.healthyOn())).To(BeNumerically(">=", 2))

				return p.placement()
			}).ShouldNot(ContainElement(first))
			p.await(p.status).Should(Equal("detached unknown"))
		},
	},
	{
		"the last healthy replica cannot be deleted, and one of two can", sourceReplicaHook,
		func(p portable) {
			first, second, _ := p.provisionUsed()

			p.Expect(p.Client().Delete(p.ctx, p.replica(testVolume, first))).To(Succeed())
			p.await(p.placement).Should(ConsistOf(second))
			p.invalid(p.Client().Delete(p.ctx, p.replica(testVolume, second)), "no other healthy replica available")
		},
	},
	{
		"a detached volume is rebuilt only with offline rebuilding", "Longhorn controller/volume_rebuilding_controller.go",
		func(p portable) {
			first, second, _ := p.provisionUsed()

			p.Expect(p.Client().Delete(p.ctx, p.replica(testVolume, first))).To(Succeed())
			p.remains(p.placement, ConsistOf(second))
			p.merge(&lh.Volume{}, testVolume, `{"spec":{"offlineRebuilding":"enabled"}}`)
			p.await(p.healthyOn).Should(HaveLen(2))
			p.await(p.status).Should(Equal("detached unknown"))
		},
	},
	{
		"a replica on a disk that its node lacks keeps the volume from attaching", "Longhorn controller/replica_controller.go, getDiskNameFromUUID",
		func(p portable) {
			first, second, _ := p.provisionUsed()

			p.merge(&lh.Replica{}, p.replica(testVolume, first).Name, `{"spec":{"diskID":"`+unknownDisk+`"}}`)
			p.attach(second)
			p.remains(p.status, Equal("attaching unknown"))
			p.Expect(p.Client().Delete(p.ctx, p.replica(testVolume, first))).To(Succeed())
			p.await(p.status).Should(Equal("attached healthy"))
		},
	},
	{
		"a disk with another UUID is not ready until the recorded one is cleared", sourceNode + ", findNotReadyAndReadyDiskMaps",
		func(p portable) {
			node := p.nodes[0]
			name, before := p.disk(node)
			record := func(uuid string) {
				p.mergeNodeStatus(node, fmt.Sprintf(`{"status":{"diskStatus":{%q:{"diskUUID":%q}}}}`, name, uuid))
			}
			disk := func() string {
				_, status := p.disk(node)
				ready := lh.FindCondition(status.Conditions, lh.ConditionReady)

				return fmt.Sprint(status.DiskUUID, " ", ready.Status, ready.Reason)
			}

			record(unknownDisk)
			p.await(disk).Should(Equal(unknownDisk + " False" + lh.ReasonDiskFilesystemChanged))
			record("")
			p.await(disk).Should(Equal(before.DiskUUID + " True"))
		},
	},
	{
		"without managers the webhook fails, and the status hides a dead replica", "Longhorn controller/engine_controller.go, EngineMonitor; webhook/server/server.go",
		func(p portable) {
			first, second, _ := p.provisionUsed()
			p.attach(first)
			p.await(p.status).Should(Equal("attached healthy"))

			pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace(), Name: p.replica(testVolume, second).Status.InstanceManagerName}}

			p.setManagersRunning(false)
			p.Expect(p.Client().Delete(p.ctx, pod, client.GracePeriodSeconds(0))).To(Succeed())
			p.remains(p.healthyOn, ConsistOf(first, second))
			p.Expect(p.status()).To(Equal("attached healthy"))
			p.Expect(p.ready(second)).To(Equal("True "))
			p.Expect(p.tryMerge(&lh.Node{}, first, requestEviction)).To(Satisfy(apierrors.IsInternalError))

			p.setManagersRunning(true)
			p.await(func() string { return p.replica(testVolume, second).Spec.LastFailedAt }).ShouldNot(BeEmpty())
		},
	},
}
