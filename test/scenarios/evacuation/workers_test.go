// SPDX-License-Identifier: Apache-2.0

package evacuation_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/framework/tier"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

// createVolumes creates one Longhorn volume of each type that can be evacuated, each with a replica on the worker w[0].
// All but one are attached to the node named user.
func (e *env) createVolumes(user string, w []string) {
	e.must(e.longhorn.Create(e.Ctx,
		volume("single", w[0]).AttachedTo(user), volume("double", w[0], w[1]).AttachedTo(user), volume("triple", w[:3]...).AttachedTo(user),
		volume("shared", w[0], w[2]).Shared().AttachedTo(user), volume("detached", w[0])))
}

// A scale-down must move a worker's Longhorn replicas before its Machine is deleted, and change nothing while a
// strict-local volume makes that impossible. As the scenario that make test runs on real servers, it also covers the
// TalosStorage's status and an upgrade. e.finish checks that no volume lost data.
func TestScaleDownEvacuatesReplicas(t *testing.T) {
	tier.AlsoReal(t)

	t.Parallel()
	e := newEnv(t)

	// Create the TalosStorage before its Cluster, as a GitOps tool would that waits for the TalosStorage to be ready first.
	e.Create(workerStorage())
	e.storageStatus("Ready", "True ClusterNotFound")

	e.Create(withControlPlane(1), builder.Workers(cluster, "md", 4))
	cp, w := e.joined(5)
	e.installLonghorn(true, w...)
	e.createVolumes(cp[0], w)
	e.must(e.longhorn.Create(e.Ctx, volume("local", w[0]).Locality(lh.DataLocalityStrictLocal)))

	e.Step("report status", func() {
		e.storageStatus("Ready", "True Ready")
		e.storageStatus("StorageSystemConsistent", "True")
		e.storageStatus("DisksReady", "True")
		e.storageStatus("ExtensionsPresent", "False MissingExtensions: .*siderolabs/iscsi-tools")
		e.storageStatus("StorageSafe", "False VolumesBlocking: .*claim default/single")
		e.must(e.Client.Get(e.Ctx, e.Key(cluster+"-longhorn"), &clusterv1.MachineDrainRule{}))
	})

	e.Step("upgrade a worker whose volumes have other replicas", func() {
		e.startUpgrade(w[1])
		e.upgraded(w[1])
		e.redundant()
	})

	e.Step("an infeasible evacuation changes nothing", func() {
		md := &clusterv1.MachineDeployment{}

		e.Annotate(&clusterv1.Machine{}, w[0], clusterv1.DeleteMachineAnnotation, "")
		e.Patch(md, "md", func() { md.Spec.Replicas = new(int32(3)) })
		e.refused(w[0], "EvacuationBlocked: 1 volume blocks .*claim default/local .*strict-local")
		e.untouched(w[0])
		e.Steady()
		e.NodesAreReady(5)
	})

	e.Step("it completes once the obstacle is gone", func() {
		e.longhorn.RefuseAsSyncing(2)
		e.deleteVolume("local")
		e.gone(w[0])
		e.Eventually(func() error {
			_, err := e.longhorn.Node(w[0])

			return err
		}).Should(MatchError(ContainSubstring("not found")))
	})

	e.finish()
}

// A MachineDeployment replaces all its workers, which hold Longhorn replicas. No Machine may be deleted while Longhorn
// cannot be read (serveEngines). e.finish checks that no volume lost data.
func TestRollingReplacementKeepsVolumesReadable(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	md := &clusterv1.MachineDeployment{}
	replicas := tier.Pick(3, 5)
	e.Create(workerStorage(), withControlPlane(1), builder.Workers(cluster, "md", int32(replicas)))
	cp, w := e.joined(1 + replicas)
	e.installLonghorn(true, w...)
	e.createVolumes(cp[0], w)
	e.must(e.longhorn.Create(e.Ctx, volume("others", w[replicas-2:]...)))

	e.Step("the rollout waits while Longhorn is unreadable", func() {
		e.serveEngines("false")
		e.storageStatus("StorageSafe", "Unknown LonghornUnreadable")
		e.Patch(md, "md", func() { md.Spec.Rollout.After = metav1.Now() })
		e.Eventually(func() []clusterv1.Machine { return scenario.List(e, &clusterv1.MachineList{}).Items }).Should(ContainElement(
			HaveField("Status.Conditions", ContainElement(HaveField("Message", MatchRegexp("Cannot read Longhorn.*Engine.longhorn.io"))))))
		e.serveEngines("true")
	})

	e.gone(w...)
	e.joined(1 + replicas)
	e.finish()
}

// In a rollout without surge, Cluster API deletes the next Machine as soon as a replacement is available, which is
// before Longhorn has registered the replacement's node. That deletion must wait, so that the volume keeps two of its
// three replicas.
func TestReplacementWithoutSpareHostWaitsForLonghorn(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	md := &clusterv1.MachineDeployment{}
	objects := workerStorage()
	objects[0].(*bootstrapv1.TalosStorage).Spec.Delete.Strategy = bootstrapv1.StorageStrategyWaitHealthy

	e.Create(objects, withControlPlane(1), builder.Workers(cluster, "md", 3))
	cp, w := e.joined(4)
	e.installLonghorn(true, w...)
	e.must(e.longhorn.SetSetting(e.Ctx, model.SettingReplenishmentWait, "0"), e.longhorn.Create(e.Ctx, volume("data", w...).AttachedTo(cp[0])))

	holdNewManagers := func(hold bool) {
		e.must(e.longhorn.SetFaults(e.Ctx, func(f *model.Faults) { f.NoISCSI["*"] = hold }))
	}

	e.Step("the second deletion waits for Longhorn on the first replacement", func() {
		holdNewManagers(true)
		e.Patch(md, "md", func() {
			md.Spec.Rollout.After = metav1.Now()
			md.Spec.Rollout.Strategy.RollingUpdate = clusterv1.MachineDeploymentRolloutStrategyRollingUpdate{
				MaxSurge: new(intstr.FromInt32(0)), MaxUnavailable: new(intstr.FromInt32(1)),
			}
		})
		e.Eventually(func(g Gomega) {
			machines := &clusterv1.MachineList{}
			g.Expect(e.Client.List(e.Ctx, machines, client.InNamespace(e.Namespace))).To(Succeed())
			g.Expect(machines.Items).To(ContainElement(HaveField("Status.Conditions", ContainElement(
				HaveField("Message", ContainSubstring("has 1 of 2 required healthy replicas on other nodes, so wait for Longhorn to add a disk"))))))
		}).Should(Succeed())

		state, err := e.longhorn.State(e.Ctx)
		e.must(err)
		e.Expect(state.UsableCopies("data")).To(HaveLen(2))
	})

	e.Step("the rollout completes once Longhorn starts", func() {
		holdNewManagers(false)
		e.gone(w...)
		e.joined(4)
	})

	e.finish()
}

func TestRemediationEvacuatesOrRequiresAcceptingDataLoss(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	check := builder.HealthCheck(cluster, "workers")
	check[0].(*clusterv1.MachineHealthCheck).Spec.Selector.MatchLabels = map[string]string{clusterv1.MachineDeploymentNameLabel: "md"}

	e.Create(workerStorage(), withControlPlane(1), builder.Workers(cluster, "md", 4))
	cp, w := e.joined(5)
	e.installLonghorn(true, w...)
	e.createVolumes(cp[0], w)
	e.NodesAreReady(5)
	e.Create(check)

	e.Step("a reachable node is evacuated", func() {
		e.Annotate(&clusterv1.Machine{}, w[0], clusterv1.RemediateMachineAnnotation, "")
		e.gone(w[0])
		e.joined(5)
	})

	e.Step("an unreachable node needs the loss of its last replicas accepted", func() {
		e.deleteVolume("single")
		e.deleteVolume("detached")
		e.deleteVolume("shared")
		e.must(e.longhorn.Create(e.Ctx, volume("lost-cache", w[1])), e.longhorn.SetSetting(e.Ctx, model.SettingReplenishmentWait, "0"))
		e.Power(w[1], "Off")
		e.must(e.longhorn.SetReady(e.Ctx, w[1], corev1.ConditionUnknown))
		e.condition(&clusterv1.Machine{}, w[1], controlplanev1.MachineDeletionAllowedCondition, "False EvacuationBlocked: 1 volume blocks .*claim default/lost-cache .*accept data-loss-")
		e.AcceptOn(w[1], controlplanev1.MachineDeletionAllowedCondition)
		e.gone(w[1])
		e.Expect(e.longhorn.Node(w[1])).To(HaveField("Spec.AllowScheduling", false))
	})

	e.finish()
}

// The cluster autoscaler drains a node before it deletes the Machine, which stops Longhorn's instance manager there. w1
// can still be deleted, because its volumes have other replicas. w2 holds an only replica, so its deletion is blocked
// until it is uncordoned. The cluster has no TalosControlPlane, which this must not depend on.
func TestNodeDrainedBeforeDeletionIsEvacuated(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	e.Create(workerStorage(), builder.Cluster(cluster).On(builder.Sim{Fidelity: "Full"}), builder.ControlPlaneMachine(cluster, "cp1"), workers("w1", "w2", "w3", "w4"))
	e.WriteKubeconfig()
	e.Bootstrap(e.Machines(5))
	e.must(stage.WaitForNodeRefs(e.Ctx, e.Client, e.Key(cluster), 4*time.Minute))
	_, w := e.joined(5)
	e.installLonghorn(true, w...)
	e.must(e.longhorn.SetSetting(e.Ctx, model.SettingNodeDrainPolicy, model.DrainAllowIfStopped),
		e.longhorn.Create(e.Ctx, volume("attached", "w1", "w3").AttachedTo("cp1"), volume("detached", "w1", "w3"), volume("single", "w2")))

	for _, node := range []string{"w1", "w2"} {
		key := client.ObjectKey{Namespace: e.longhorn.Namespace(), Name: model.InstanceManagerName(node, lh.DataEngineV1)}

		e.must(e.longhorn.Cordon(e.Ctx, node, true))
		e.Eventually(func() error { return e.longhorn.EvictPod(e.Ctx, key.Namespace, key.Name) }).Should(Succeed())
		e.Eventually(func() error { return e.longhorn.Client().Get(e.Ctx, key, &corev1.Pod{}) }).ShouldNot(Succeed())
	}

	e.StartDeletion(&clusterv1.Machine{}, "w2")
	e.evacuation("w2", "False EvacuationBlocked: .*claim default/single .*uncordon node w2")
	e.Delete(&clusterv1.Machine{}, "w1")
	e.must(e.longhorn.Cordon(e.Ctx, "w2", false))
	e.gone("w2")
	e.finish()
}
