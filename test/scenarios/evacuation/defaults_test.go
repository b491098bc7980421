// SPDX-License-Identifier: Apache-2.0

package evacuation_test

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/invariants"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/storagetest"
	"github.com/maesh-dev/ichor/test/framework/tier"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

var foreground = client.PropagationPolicy(metav1.DeletePropagationForeground)

func (e *env) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: e.Namespace, Name: name}
}

func (e *env) protected(names ...string) {
	for _, name := range names {
		e.Eventually(e.machine).WithArguments(name).Should(HaveField("Annotations", HaveKey(controlplanev1.StoragePreTerminateHookAnnotation)))
	}
}

// replace sends each manifest as kubectl replace does: with the current resourceVersion, and nothing else of the stored object.
func (e *env) replace(manifests ...client.Object) {
	for _, manifest := range manifests {
		e.Eventually(func(g Gomega) {
			stored := manifest.DeepCopyObject().(client.Object)
			replacement := manifest.DeepCopyObject().(client.Object)
			g.Expect(e.Client.Get(e.Ctx, e.Key(manifest.GetName()), stored)).To(Succeed())

			replacement.SetNamespace(e.Namespace)
			replacement.SetResourceVersion(stored.GetResourceVersion())
			g.Expect(e.Client.Update(e.Ctx, replacement)).To(Succeed(), "%T %s", manifest, manifest.GetName())
		}).Should(Succeed())
	}
}

// nodeStates returns what changes when a node is reconfigured, rebooted or destroyed.
func (e *env) nodeStates(names ...string) map[string]string {
	states := map[string]string{}

	for _, name := range names {
		machine, err := e.machine(name)
		e.must(err)

		infrastructure := scenario.Get(e, machine.Spec.InfrastructureRef.Name, &infrav1.SimMachine{})
		e.Expect(infrastructure.DeletionTimestamp).To(BeNil(), name)

		states[name] = fmt.Sprintf("%s %x", e.Node(name).BootID(), sha256.Sum256(e.Node(name).Config()))
	}

	return states
}

// Workers hold a local volume, a Ceph OSD and single Longhorn replicas, and only the last have a TalosStorage. Their
// deletions must stay blocked by default, even if the objects are replaced, the settings are deleted, or a deletion is
// made in the foreground. held checks that each deletion reports its obstacle, and that no node has changed.
func TestLeavingSomethingOutLosesNoData(t *testing.T) {
	tier.AlsoReal(t)

	t.Parallel()
	e := newEnv(t)
	longhornStorage := scenario.LonghornStorage()
	longhornStorage.Spec.MachineSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"pool": "storage"}}

	pool := func(name string, replicas int32) builder.Builder {
		return builder.Workers(cluster, name, replicas).Label("pool", "storage")
	}

	manifests := []builder.Builder{builder.These{longhornStorage}, withControlPlane(1), workers("ceph", "local")}
	e.Create(append(manifests, pool("md", 2))...)
	cp, w := e.joined(5)
	longhornNodes := slices.DeleteFunc(slices.Clone(w), func(name string) bool { return !strings.HasPrefix(name, "md-") })

	e.installLonghorn(true, longhornNodes...)
	pv, claim := storagetest.LocalVolume("orders", "local")
	osd := storagetest.OSD(0, "ceph")[0]
	e.must(
		e.Workload().Create(e.Ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: osd.GetNamespace()}}),
		e.longhorn.Create(e.Ctx, volume("only", longhornNodes[0]), volume("other", longhornNodes[1])),
		e.Workload().Create(e.Ctx, pv), e.Workload().Create(e.Ctx, claim), e.Workload().Create(e.Ctx, osd))
	e.longhorn.StallRebuilds(true)
	e.protected(w...)
	e.Settled(1)

	all := slices.Concat(cp, w)
	before := e.nodeStates(all...)

	held := func() {
		e.evacuation("local", "False EvacuationBlocked: .*claim default/orders.*accept data-loss-")
		e.evacuation("ceph", "Unknown StorageUnknown: The state of Ceph.*storageChecks.ceph to Ignore")
		e.evacuation(longhornNodes[0], "False")
		e.Consistently(func() map[string]string { return e.nodeStates(all...) }, scenario.Quiet).Should(Equal(before))
		e.protected(w...)
	}

	e.Step("deletions are held", func() {
		for _, name := range []string{"local", "ceph"} {
			e.StartDeletion(&clusterv1.Machine{}, name)
		}

		md := &clusterv1.MachineDeployment{}
		e.Annotate(&clusterv1.Machine{}, longhornNodes[0], clusterv1.DeleteMachineAnnotation, "")
		e.Patch(md, "md", func() { md.Spec.Replicas = new(int32(1)) })
		held()
	})

	e.Step("every object is replaced with its manifest", func() {
		// A SimMachine is the infrastructure provider's, which does not restore its provider ID.
		e.replace(slices.DeleteFunc(builder.Objects(append(manifests, pool("md", 1))...), isA[*infrav1.SimMachine])...)
		held()
		e.Expect(e.ControlPlane().NodeOperationsEnabled()).To(BeTrue())
	})

	e.Step("the settings are pruned", func() {
		e.Delete(&bootstrapv1.TalosClusterConfig{}, cluster)
		e.Delete(&bootstrapv1.TalosStorage{}, storageName)
		e.Eventually(e.plan).Should(ContainSubstring("TalosClusterConfig c is gone"))
		held()
	})

	e.Step("deletions in the foreground pass no hook", func() {
		for _, name := range []string{"local", longhornNodes[1]} {
			e.Expect(e.Client.Delete(e.Ctx, &clusterv1.Machine{ObjectMeta: e.meta(name)}, foreground)).To(MatchError(ContainSubstring("Delete it in the background")))
		}

		e.must(e.Client.Delete(e.Ctx, &clusterv1.MachineDeployment{ObjectMeta: e.meta("md")}, foreground))
		e.refused(longhornNodes[1], "WaitingForCapacity")
		held()
	})

	e.Step("each hold ends through its remedy", func() {
		e.refused(longhornNodes[1], "WaitingForCapacity: .*add a storage node")
		e.Create(builder.These{longhornStorage, clusterConfig()}, pool("new", 1))
		e.longhorn.StallRebuilds(false)
		e.gone(longhornNodes...)
		e.Gone(&clusterv1.MachineDeployment{}, "md")

		e.Annotate(&clusterv1.Machine{}, "local", bootstrapv1.AcceptDataLossAnnotation, pv.Name)
		e.gone("local")

		tcp := &controlplanev1.TalosControlPlane{}
		e.Patch(tcp, "cp", func() { tcp.Spec.NodeOperations.StorageChecks.Ceph = controlplanev1.StorageCheckIgnore })
		e.gone("ceph")
	})

	e.Expect(e.nodeStates(cp...)).To(HaveKeyWithValue(cp[0], before[cp[0]]))
	e.redundant()
	e.must(e.longhorn.Stop())

	e.Step("the Cluster is deleted in the foreground", func() {
		defer e.Watch.Pause(invariants.Quorum)()
		defer e.Watch.Pause(invariants.Disturbances)()

		e.must(e.Client.Delete(e.Ctx, &clusterv1.Cluster{ObjectMeta: e.meta(cluster)}, foreground))
		e.Gone(&clusterv1.Cluster{}, cluster)
		e.Eventually(func() []clusterv1.Machine { return scenario.List(e, &clusterv1.MachineList{}).Items }).Should(BeEmpty())
	})
}

// As after adopt or migrate, the cluster has no TalosStorage, and its node operations are not activated. Deleting the
// worker with a volume's only replica must still wait until that has moved. A foreground deletion, which would bypass
// the hooks, is rejected.
func TestLonghornIsProtectedBeforeNodeOperationsAreActivated(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	tcp := &controlplanev1.TalosControlPlane{}
	e.Create(withControlPlane(1), builder.Workers(cluster, "md", 2))
	_, w := e.joined(3)

	e.Patch(tcp, "cp", func() { delete(tcp.Annotations, controlplanev1.NodeOperationsAnnotation) })
	e.installLonghorn(false, w...)
	e.must(e.longhorn.Create(e.Ctx, volume("orders", w[0])))
	e.longhorn.StallRebuilds(true)

	e.Expect(e.Client.Delete(e.Ctx, &clusterv1.Machine{ObjectMeta: e.meta(w[0])}, foreground)).To(MatchError(ContainSubstring("PrunePropagationPolicy")))
	e.StartDeletion(&clusterv1.Machine{}, w[0])
	e.evacuation(w[0], "False Evacuating")

	e.longhorn.StallRebuilds(false)
	e.gone(w[0])
	e.finish()
}

// A typo in a label makes the TalosClusterConfig stop selecting its Cluster. Falling back to the defaults would
// reconfigure the nodes, so Ichor changes no node and creates no control-plane Machine. A TalosClusterConfig without
// settings accepts the defaults.
func TestClusterThatItsConfigNoLongerSelectsWaitsUntilTheDefaultsAreAccepted(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	tcp := &controlplanev1.TalosControlPlane{}
	labeled := &clusterv1.Cluster{}

	e.Create(withControlPlane(1).Label("site", "lab").Config(func(spec *bootstrapv1.TalosClusterConfigSpec) {
		spec.ClusterName = ""
		spec.ClusterSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"site": "lab"}}
		spec.Network.KubeProxy = bootstrapv1.Disabled
	}))

	cp, _ := e.joined(1)
	e.Settled(1)
	before := e.nodeStates(cp...)

	remedy := "create a TalosClusterConfig whose spec has only clusterName: " + cluster

	e.Patch(labeled, cluster, func() { labeled.Labels["site"] = "lba" })
	e.Plans(controlplanev1.ConfigInvalidReason, remedy)

	e.Create(workers("w"))
	e.Patch(tcp, "cp", func() { tcp.Spec.Replicas = new(int32(3)) })
	e.Plans(bootstrapv1.TalosConfigMissingClusterConfigReason, remedy)
	e.condition(&bootstrapv1.TalosConfig{}, "w", bootstrapv1.TalosConfigConfigRenderedCondition, "False "+bootstrapv1.TalosConfigMissingClusterConfigReason)
	e.Steady()
	e.Expect(e.ControlPlaneMachines()).To(HaveLen(1))
	e.Expect(e.nodeStates(cp...)).To(Equal(before))

	e.Patch(tcp, "cp", func() { tcp.Spec.Replicas = new(int32(1)) })
	e.Plans(controlplanev1.ConfigInvalidReason)

	defaults := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Namespace: e.Namespace, Name: "defaults"}}
	defaults.Spec.ClusterName = cluster
	e.Expect(e.Client.Create(e.Ctx, defaults)).To(Succeed())
	e.Eventually(func() map[string]string { return e.nodeStates(cp...) }).ShouldNot(Equal(before))
	e.condition(&bootstrapv1.TalosConfig{}, "w", bootstrapv1.TalosConfigConfigRenderedCondition, "(True|False ConfigContractUnknown)")
}

func (e *env) plan() string {
	output, _ := e.Ichor("plan")

	return output
}

func clusterConfig() client.Object {
	objects := withControlPlane(1).Objects()

	return objects[slices.IndexFunc(objects, isA[*bootstrapv1.TalosClusterConfig])]
}

func isA[T client.Object](object client.Object) bool {
	_, found := object.(T)

	return found
}
