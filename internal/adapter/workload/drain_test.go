// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	kubernetesfake "k8s.io/client-go/kubernetes/fake"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
)

const (
	longhornNamespace = "longhorn-system"

	labelSkip = clusterv1.PodDrainLabel + "=skip"
	labelWait = clusterv1.PodDrainLabel + "=wait-completed"

	waitsForA = "waiting for pods to complete: default/a"
	evictsA   = "waiting for pods to terminate: default/a"
)

var cordonTime = time.Unix(100, 0)

func labelsOf(text string) labels.Set {
	set, err := labels.ConvertSelectorToLabelsMap(text)
	if err != nil {
		panic(err)
	}

	return set
}

func selecting(text string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: labelsOf(text)}
}

func newPod(name, podLabels string, changes ...func(*corev1.Pod)) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name, UID: types.UID(name), Labels: labelsOf(podLabels)}}
	for _, change := range changes {
		change(pod)
	}

	return pod
}

func afterCordon(pod *corev1.Pod) { pod.CreationTimestamp.Time = cordonTime.Add(time.Second) }
func succeeded(pod *corev1.Pod)   { pod.Status.Phase = corev1.PodSucceeded }
func ofLonghorn(pod *corev1.Pod)  { pod.Namespace = longhornNamespace }

func withVolume(pod *corev1.Pod) {
	pod.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
}

// attached returns the given objects plus the PersistentVolume and attachment of the Longhorn volume that test pods mount.
func attached(objects ...runtime.Object) []runtime.Object {
	meta := metav1.ObjectMeta{Name: "pv"}

	return append(objects,
		&corev1.PersistentVolume{ObjectMeta: meta, Spec: corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{Namespace: "default", Name: "data"}}},
		&storagev1.VolumeAttachment{ObjectMeta: meta, Status: storagev1.VolumeAttachmentStatus{Attached: true}, Spec: storagev1.VolumeAttachmentSpec{
			Attacher: longhornapi.CSIDriver, NodeName: "node", Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: &meta.Name},
		}})
}

func newRule(name string, behavior clusterv1.MachineDrainRuleDrainBehavior, podLabels string, changes ...func(*clusterv1.MachineDrainRule)) runtime.Object {
	rule := &clusterv1.MachineDrainRule{ObjectMeta: metav1.ObjectMeta{Namespace: "fleet", Name: name}}
	rule.Spec.Drain.Behavior = behavior

	if podLabels != "" {
		rule.Spec.Pods = []clusterv1.MachineDrainRulePodSelector{{Selector: selecting(podLabels)}}
	}

	for _, change := range changes {
		change(rule)
	}

	return rule
}

func order(order int32) func(*clusterv1.MachineDrainRule) {
	return func(rule *clusterv1.MachineDrainRule) { rule.Spec.Drain.Order = &order }
}

func inNamespaces(namespaceLabels string) func(*clusterv1.MachineDrainRule) {
	return func(rule *clusterv1.MachineDrainRule) {
		rule.Spec.Pods[0].NamespaceSelector = selecting(namespaceLabels)
	}
}

func onMachines(machineLabels, clusterLabels string) func(*clusterv1.MachineDrainRule) {
	return func(rule *clusterv1.MachineDrainRule) {
		selector := clusterv1.MachineDrainRuleMachineSelector{Selector: selecting(machineLabels), ClusterSelector: selecting(clusterLabels)}
		rule.Spec.Machines = append(rule.Spec.Machines, selector)
	}
}

// readRules returns the MachineDrainRules for a Machine with the label pool=web, in a Cluster with the label stage=prod.
func readRules(t *testing.T, rules ...runtime.Object) (DrainRules, error) {
	t.Helper()

	scheme := runtime.NewScheme()
	NewWithT(t).Expect(clusterv1.AddToScheme(scheme)).To(Succeed())

	return ReadDrainRules(t.Context(), fake.NewClientBuilder().WithScheme(scheme).WithRuntimeObjects(rules...).Build(),
		&clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Labels: labelsOf("stage=prod")}},
		&clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: "fleet", Labels: labelsOf("pool=web")}})
}

type objects = []runtime.Object

type drainCase struct {
	drain           Drain
	rules, workload objects
	want            string
}

func testDrains(t *testing.T, cases map[string]drainCase) {
	t.Helper()

	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			d := test.drain
			namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceDefault, Labels: labelsOf("team=db")}}

			d.Client = kubernetesfake.NewClientset(append(test.workload, namespace)...)
			d.Since = cordonTime
			d.StorageNamespace = longhornNamespace
			d.Node = &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node"}}
			d.Node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}

			var err error

			d.Rules, err = readRules(t, test.rules...)
			g.Expect(err).NotTo(HaveOccurred())

			pending, err := d.Pending(t.Context())
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(pending.Message).To(Equal(test.want))

			if test.want == waitsForA {
				g.Expect(pending.Evicts()).To(BeFalse())
			}
		})
	}
}

// A drain evicts ordinary pods. It skips Longhorn's pods, the manager's own pod, pods that match the skip selector, and
// pods without a volume that were created after the cordon. newPod takes a name, labels and options. evictsA means that
// only pod a is evicted; a case without want expects the drain to be complete.
func TestDrainEvictsWorkloadPodsAndSkipsExemptPods(t *testing.T) {
	testDrains(t, map[string]drainCase{
		"workload":                {workload: objects{newPod("a", "")}, want: evictsA},
		"recreated":               {workload: objects{newPod("a", "", afterCordon)}},
		"recreated with a volume": {workload: objects{newPod("a", "", afterCordon, withVolume)}, want: evictsA},
		"skip selector":           {drain: Drain{Skip: []metav1.LabelSelector{*selecting("app=a")}}, workload: objects{newPod("a", "app=a,"+labelWait)}},
		"Longhorn":                {workload: objects{newPod("a", "", ofLonghorn)}},
		"manager":                 {drain: Drain{Keep: "a"}, workload: objects{newPod("a", "")}},
		"only node":               {drain: Drain{OnlyWithVolumes: true}, workload: objects{newPod("a", "", withVolume), newPod("b", "")}, want: evictsA},
	})
}

// A drain respects Cluster API's drain label on a pod, ahead of any MachineDrainRule. newPod takes a name and labels.
// want is the drain's message: evictsA if it evicts pod a, waitsForA if it waits for a to complete, and empty if it is
// done.
func TestDrainLabelOnAPodSkipsItOrWaitsForItsCompletion(t *testing.T) {
	testDrains(t, map[string]drainCase{
		"skip":                  {workload: objects{newPod("a", labelSkip)}},
		"skip in any case":      {workload: objects{newPod("a", clusterv1.PodDrainLabel+"=Skip")}},
		"unknown value":         {workload: objects{newPod("a", clusterv1.PodDrainLabel+"=never")}, want: evictsA},
		"wait":                  {workload: objects{newPod("a", labelWait)}, want: waitsForA},
		"wait, as in a rule":    {workload: objects{newPod("a", clusterv1.PodDrainLabel+"=WaitCompleted")}, want: waitsForA},
		"wait on the only node": {drain: Drain{OnlyWithVolumes: true}, workload: objects{newPod("a", labelWait)}, want: waitsForA},
		"wait beside evictions": {workload: objects{newPod("a", labelWait), newPod("b", "")}, want: "waiting for pods to terminate: default/b; " + waitsForA},
		"completed":             {workload: objects{newPod("a", labelWait, succeeded)}},
		"label before rule":     {rules: objects{newRule("r", skip, "")}, workload: objects{newPod("a", labelWait)}, want: waitsForA},
	})
}

// A drain follows Cluster API's MachineDrainRules: the first rule by name that matches the Machine, Cluster and pod
// applies, and a lower order is evicted first. newRule takes a name, a behavior and a pod selector. The Machine has
// pool=web, its Cluster stage=prod, and the pods' namespace team=db. A case without want expects every pod to be
// skipped.
func TestDrainRespectsMachineDrainRules(t *testing.T) {
	a := objects{newPod("a", "app=a")}
	ab := objects{newPod("a", "app=a"), newPod("b", "app=b")}
	elsewhere := func(rule *clusterv1.MachineDrainRule) { rule.Namespace = "other" }

	testDrains(t, map[string]drainCase{
		"all pods":            {rules: objects{newRule("r", skip, "")}, workload: ab},
		"some pods":           {rules: objects{newRule("r", skip, "app=b")}, workload: ab, want: evictsA},
		"wait":                {rules: objects{newRule("r", waitCompleted, "app=a")}, workload: a, want: waitsForA},
		"first by name":       {rules: objects{newRule("r2", skip, ""), newRule("r1", evict, "app=a")}, workload: ab, want: evictsA},
		"later order":         {rules: objects{newRule("r", evict, "app=b", order(1))}, workload: ab, want: evictsA},
		"earlier order":       {rules: objects{newRule("r", evict, "app=a", order(-1))}, workload: ab, want: evictsA},
		"order after a wait":  {rules: objects{newRule("r1", waitCompleted, "app=a"), newRule("r2", evict, "", order(1))}, workload: ab, want: waitsForA},
		"pod namespace":       {rules: objects{newRule("r", skip, "app=a", inNamespaces("team=db"))}, workload: a},
		"other pod namespace": {rules: objects{newRule("r", skip, "app=a", inNamespaces("team=ci"))}, workload: a, want: evictsA},
		"one Machine matches": {rules: objects{newRule("r", skip, "", onMachines("pool=gpu", ""), onMachines("pool=web", "stage=prod"))}, workload: a},
		"other Machines":      {rules: objects{newRule("r", skip, "", onMachines("pool=gpu", "stage=prod"))}, workload: a, want: evictsA},
		"other Clusters":      {rules: objects{newRule("r", skip, "", onMachines("pool=web", "stage=test"))}, workload: a, want: evictsA},
		"other namespace":     {rules: objects{newRule("r", skip, "", elsewhere)}, workload: a, want: evictsA},
	})
}

// Longhorn's pods serve the volumes of other pods, so they are evicted last. The instance manager stays if a skipped
// pod still needs it, and the drain does not wait for that pod's volume to detach. A case without want expects the
// drain to be complete.
func TestDrainEvictsLonghornPodsLastUnlessSkippedPodsNeedThem(t *testing.T) {
	const (
		shares        = longhornapi.ComponentLabel + "=share-manager"
		evictsManager = "waiting for pods to terminate: longhorn-system/manager"
	)

	storage := Drain{Storage: true}
	manager := newPod("manager", longhornapi.ComponentLabel+"=instance-manager", ofLonghorn)

	testDrains(t, map[string]drainCase{
		"instance manager":        {drain: storage, workload: objects{manager, newPod("a", labelSkip)}, want: evictsManager},
		"skipped by label":        {drain: storage, workload: attached(manager, newPod("a", labelSkip, withVolume))},
		"skipped by rule":         {drain: storage, rules: objects{newRule("r", skip, "app=a")}, workload: attached(manager, newPod("a", "app=a", withVolume))},
		"skipped share manager":   {drain: storage, workload: objects{manager, newPod("share", shares+","+labelSkip, ofLonghorn)}},
		"volume of a skipped pod": {workload: attached(newPod("a", labelSkip, withVolume))},
		"volume of a finished pod": {
			workload: attached(newPod("a", labelWait, withVolume, succeeded)), want: "waiting for volumes to detach: default/data",
		},
		"share manager goes last": {
			rules: objects{newRule("r", evict, "app=a", order(1000))}, workload: objects{newPod("a", "app=a"), newPod("share", shares, ofLonghorn)}, want: evictsA,
		},
	})
}

func TestInvalidDrainRuleIsReported(t *testing.T) {
	invalid := &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "app", Operator: "Near"}}}

	for field, change := range map[string]func(*clusterv1.MachineDrainRule){
		"spec.pods[0]":        func(rule *clusterv1.MachineDrainRule) { rule.Spec.Pods[0].NamespaceSelector = invalid },
		"spec.machines[0]":    func(rule *clusterv1.MachineDrainRule) { rule.Spec.Machines[0].Selector = invalid },
		"spec.drain.behavior": func(rule *clusterv1.MachineDrainRule) { rule.Spec.Drain.Behavior = "Force" },
	} {
		t.Run(field, func(t *testing.T) {
			_, err := readRules(t, newRule("broken", skip, "app=a", onMachines("", ""), change))
			NewWithT(t).Expect(err).To(MatchError(ContainSubstring("MachineDrainRule broken: " + field)))
		})
	}
}

// Rook's Ceph pods are needed to unmount and detach volumes, so a drain evicts them only after the other pods are gone
// and their volumes are detached. attached adds an attachment of the claim "data" to the node. want is what the drain
// waits for.
func TestCephOutlivesThePodsThatMountIt(t *testing.T) {
	osd := newPod("osd", "app=rook-ceph-osd")
	attacher := newPod("csi", "app=csi-rbdplugin-provisioner")

	testDrains(t, map[string]drainCase{
		"workloads go first": {workload: attached(osd, attacher, newPod("a", "", withVolume)), want: evictsA},
		"then their volumes": {workload: attached(osd, attacher), want: "waiting for volumes to detach: default/data"},
		"then Ceph":          {workload: objects{osd}, want: "waiting for pods to terminate: default/osd"},
	})
}
