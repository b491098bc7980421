// SPDX-License-Identifier: Apache-2.0

package talosstorage

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
)

func TestStorageIsReadyWithoutMachines(t *testing.T) {
	NewWithT(t).Expect(ready("ns", &bootstrapv1.TalosStorageSpec{}, []cluster{{name: "c"}})).To(And(
		HaveField("Status", metav1.ConditionTrue), HaveField("Reason", bootstrapv1.TalosStorageNoMachinesSelectedReason)))
}

// The node has four problems, and each must fail its own condition: it does not run the current settings, it lacks
// util-linux-tools, Longhorn's namespace and settings differ from the TalosStorage, and its Longhorn disk has the size
// of the EPHEMERAL partition.
func TestMisconfiguredNodeIsReported(t *testing.T) {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "w1", Labels: map[string]string{"extensions.talos.dev/iscsi-tools": "v0.2.0"}}}
	node.Status.Capacity = corev1.ResourceList{corev1.ResourceEphemeralStorage: resource.MustParse("20Gi")}

	longhornNode := longhorn.Node{Metadata: longhorn.Metadata{Name: "w1"}}
	longhornNode.Spec.Disks = map[string]longhorn.DiskSpec{"disk": {Path: "/var/mnt/longhorn/"}}
	longhornNode.Status.DiskStatus = map[string]longhorn.DiskStatus{"disk": {StorageMaximum: 20 << 30, Conditions: longhorn.Conditions{{Type: "Ready", Status: "True"}}}}

	objects := &longhorn.Objects{
		Namespace: "storage", Nodes: []longhorn.Node{longhornNode},
		KubernetesNodes: make([]longhorn.KubernetesNode, 1), ManagerPods: make([]longhorn.ManagerPod, 1),
	}
	objects.KubernetesNodes[0].Name = "w1"
	objects.KubernetesNodes[0].Status.Conditions = longhorn.Conditions{{Type: "Ready", Status: "True"}}
	objects.ManagerPods[0].Spec.NodeName = "w1"
	objects.ManagerPods[0].Status.Conditions = []longhorn.PodCondition{{Type: "Ready", Status: "True"}}

	object := &bootstrapv1.TalosStorage{}
	object.Spec.Volume.Type = bootstrapv1.StorageVolumePartition

	setStatus(object, []cluster{{
		name: "c", machines: []machine{{Machine: &clusterv1.Machine{ObjectMeta: node.ObjectMeta}, node: node}},
		state: longhorn.NewState(objects),
	}})

	for condition, pattern := range map[string]string{
		bootstrapv1.TalosStorageReadyCondition:       "this generation: w1",
		bootstrapv1.ExtensionsPresentCondition:       "Node w1: add siderolabs/util-linux-tools to",
		bootstrapv1.StorageSystemConsistentCondition: "spec.namespace.*create-default-disk-labeled-nodes",
		bootstrapv1.DisksReadyCondition:              "Node w1: .*size of EPHEMERAL",
	} {
		t.Run(condition, func(t *testing.T) {
			NewWithT(t).Expect(conditions.Get(object, condition)).To(And(HaveField("Status", metav1.ConditionFalse), HaveField("Message", MatchRegexp(pattern))))
		})
	}
}

// withVolume returns a cluster with the nodes a and b, in which only a has a Machine.
func withVolume(g *WithT, volume *longhornsim.VolumeBuilder) []cluster {
	model, err := longhornsim.Offline([]string{"a", "b"}, volume)
	g.Expect(err).NotTo(HaveOccurred())
	data, err := longhornsim.Dump(model)
	g.Expect(err).NotTo(HaveOccurred())

	var (
		list unstructured.UnstructuredList
		dump longhornapi.Dump
	)

	g.Expect(list.UnmarshalJSON(data)).To(Succeed())

	for i := range list.Items {
		g.Expect(dump.Add(&list.Items[i])).To(Succeed())
	}

	a := &clusterv1.Machine{Status: clusterv1.MachineStatus{NodeRef: clusterv1.MachineNodeReference{Name: "a"}}}

	return []cluster{{name: "c", machines: []machine{{Machine: a}}, state: dump.State()}}
}

// A volume that is attached through Longhorn's API blocks a reboot, and is listed in the status. Its names come from
// the workload cluster, so they must be cut to the CRD's limits, or the status could not be written.
func TestBlockingVolumeFitsTheLimitsOfItsFields(t *testing.T) {
	g := NewWithT(t)
	object := &bootstrapv1.TalosStorage{}
	long := strings.Repeat("x", 50_000)

	setStatus(object, withVolume(g, longhornsim.NewVolume("data").On("a", "b").Claim(long, long).AttachedByAPI(long, "a")))
	g.Expect(object.Status.BlockingVolumes).To(ConsistOf(And(HaveField("Namespace", HaveLen(63)), HaveField("PVC", HaveLen(253)), HaveField("Detail", HaveLen(2048)))))
}

// Node a has the only replica of a volume, and node b has space for it. StorageSafe is True with the strategy Evict,
// which can move the replica before a reboot, but not with WaitHealthy, which would wait forever.
func TestStorageSafeConditionFollowsTheRebootStrategy(t *testing.T) {
	for strategy, safe := range map[bootstrapv1.StorageStrategy]bool{bootstrapv1.StorageStrategyWaitHealthy: false, bootstrapv1.StorageStrategyEvict: true} {
		t.Run(fmt.Sprint(strategy), func(t *testing.T) {
			g := NewWithT(t)

			object := &bootstrapv1.TalosStorage{}
			object.Spec.Reboot.Strategy = strategy

			setStatus(object, withVolume(g, longhornsim.NewVolume("data").On("a")))
			g.Expect(conditions.IsTrue(object, bootstrapv1.StorageSafeCondition)).To(Equal(safe), string(strategy))
		})
	}
}

// A node runs generation "running" of an object that is now at generation "current", and want is whether that is still
// the same content. A move to another management cluster resets the generation to 1, which is no edit.
func TestGenerationChangeCountsAsAnEditUnlessAMoveResetItToOne(t *testing.T) {
	for name, test := range map[string]struct {
		running, current int64
		want             bool
	}{
		"current":             {5, 5, true},
		"edited":              {5, 6, false},
		"moved":               {5, 1, true},
		"edited after a move": {5, 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			NewWithT(t).Expect(sameGeneration(test.running, test.current)).To(Equal(test.want), name)
		})
	}
}

// A TalosStorage is not ready if one of its own volumes has failed or is unmounted, or if the change that adds them has
// failed. Volumes from patches do not count. The fields unready and failure are annotations of the Machine; reason and
// message describe the expected condition.
func TestStorageIsReadyOnlyWithItsVolumes(t *testing.T) {
	const (
		failed     = `[{"id":"u-longhorn-hdd","phase":"failed","error":"no disks matched"}]`
		unmounted  = `[{"id":"u-longhorn","phase":"ready","unmounted":true}]`
		ofAPatch   = `[{"id":"u-scratch","phase":"failed"}]`
		tryFailed  = `{"kind":"Config","goal":"g","check":"volumes","message":"volume u-longhorn is in phase failed: no space"}`
		otherCause = `{"kind":"Config","goal":"g","check":"kubelet","message":"it crashed"}`
	)

	spec := &bootstrapv1.TalosStorageSpec{AdditionalDisks: []bootstrapv1.StorageDisk{{Name: "hdd"}}}

	for name, test := range map[string]struct{ unready, failure, reason, message string }{
		"all are ready":          {reason: "Ready"},
		"a patch's volume fails": {unready: ofAPatch, reason: "Ready"},
		"one fails":              {unready: failed, reason: "VolumeFailed", message: "Machine w1: volume u-longhorn-hdd is in phase failed: no disks matched"},
		"one is not mounted":     {unready: unmounted, reason: "MachinesNotConverged", message: "Machine w1: volume u-longhorn is ready, but not mounted"},
		"the change was undone":  {failure: tryFailed, reason: "VolumeFailed", message: "Machine w1: volume u-longhorn is in phase failed: no space"},
		"for another cause":      {failure: otherCause, reason: "MachinesNotConverged", message: "w1"},
	} {
		t.Run(name, func(t *testing.T) {
			m := machine{Machine: &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: "w1"}}, converged: test.failure == ""}
			m.Annotations = map[string]string{bootstrapv1.UnreadyVolumesAnnotation: test.unready}

			if test.failure != "" {
				m.Annotations[controlplanev1.OperationFailedAnnotation] = test.failure
			}

			NewWithT(t).Expect(ready("ns", spec, []cluster{{machines: []machine{m}}})).To(And(
				HaveField("Reason", test.reason), HaveField("Message", ContainSubstring(test.message))), name)
		})
	}
}
