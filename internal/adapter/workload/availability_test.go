// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	kubernetesfake "k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// workloads are the objects of a cluster with one workload of each kind on Node w1.
type workloads struct {
	node       corev1.Node
	proxy      appsv1.DaemonSet
	web        appsv1.Deployment
	db         appsv1.StatefulSet
	pods       map[string]*corev1.Pod
	staticPods []string
	now        time.Time
}

func inSystem(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name, Generation: 1, Labels: map[string]string{"app": name}}
}

func newWorkloads() *workloads {
	selects := func(app string) *metav1.LabelSelector {
		return &metav1.LabelSelector{MatchLabels: inSystem(app).Labels}
	}

	w := &workloads{pods: map[string]*corev1.Pod{}, staticPods: []string{"kube-system/static"}, now: time.Now()}
	w.node.Name = "w1"
	w.node.Labels = map[string]string{"proxy": "on"}

	w.proxy.ObjectMeta = inSystem("proxy")
	w.proxy.Spec.Selector = selects("proxy")
	w.proxy.Spec.Template.Spec.NodeSelector = w.node.Labels
	w.proxy.Status = appsv1.DaemonSetStatus{ObservedGeneration: 1, DesiredNumberScheduled: 9, UpdatedNumberScheduled: 9, NumberAvailable: 9}

	w.web.ObjectMeta = inSystem("web")
	w.web.Spec.Selector = selects("web")
	w.web.Spec.Replicas = new(int32(2))
	w.web.Status = appsv1.DeploymentStatus{ObservedGeneration: 1, Replicas: 2, UpdatedReplicas: 2, AvailableReplicas: 2}

	w.db.ObjectMeta = inSystem("db")
	w.db.Spec.Selector = selects("db")
	w.db.Status = appsv1.StatefulSetStatus{Replicas: 1, AvailableReplicas: 1}

	w.add("proxy", "DaemonSet", "proxy")
	w.add("web", "ReplicaSet", "web-5d").Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "5d"
	w.add("db", "StatefulSet", "db")
	w.add("static-w1", "", "").Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "hash"}
	w.add("kube-apiserver-w1", "", "").Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "hash"}
	w.add("bare", "", "")
	w.add("job", "", "").Spec.RestartPolicy = corev1.RestartPolicyNever

	return w
}

func (w *workloads) add(name, ownerKind, owner string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: inSystem(name), Spec: corev1.PodSpec{NodeName: "w1"}}
	pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}

	if owner != "" {
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: ownerKind, Name: owner, Controller: new(true)}}
	}

	w.pods[name] = pod

	return pod
}

// unschedulable replaces a Pod with one that fits on no node.
func (w *workloads) unschedulable(name string) {
	w.pods[name].Spec.NodeName = ""
	w.pods[name].Status = corev1.PodStatus{Conditions: []corev1.PodCondition{
		{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/3 nodes are available: 1 Insufficient cpu. preemption: no"},
	}}
}

func (w *workloads) crash(name, node string) {
	crashing := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}

	w.pods[name].Spec.NodeName = node
	w.pods[name].Status = corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{State: crashing}}}
}

// restart makes a Pod ready with a container that has failed, and has run again for some time.
func (w *workloads) restart(name, reason string, running time.Duration) {
	started := metav1.NewTime(w.now.Add(-running))

	w.pods[name].Status.ContainerStatuses = []corev1.ContainerStatus{{
		LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 255, Reason: reason, FinishedAt: started}},
		State:                corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: started}},
	}}
}

func (w *workloads) fail(name, reason string) {
	w.pods[name].Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: reason}
}

// availability reads the objects from a fake API, which is taught to select Pods by their Node.
func (w *workloads) availability() Availability {
	c := kubernetesfake.NewClientset(&w.node, &w.proxy, &w.web, &w.db)
	c.PrependReactor("list", "pods", func(action clienttesting.Action) (bool, runtime.Object, error) {
		list := &corev1.PodList{}

		for _, pod := range w.pods {
			if action.(clienttesting.ListAction).GetListRestrictions().Fields.Matches(fields.Set{"spec.nodeName": pod.Spec.NodeName}) {
				list.Items = append(list.Items, *pod)
			}
		}

		return true, list, nil
	})

	return Availability{Client: c, Node: "w1", Now: w.now, StaticPods: w.staticPods}
}

func describeOutages(outages nodeops.Outages) string {
	var lines []string
	for _, o := range outages {
		lines = append(lines, fmt.Sprintf("%s: %s%s%s", o.Name, o.Cause, map[bool]string{true: ", blamed"}[o.MayBeFromOperation], map[bool]string{true: ", stalled"}[o.Stalled]))
	}

	return strings.Join(lines, "; ")
}

type outageCase struct {
	change func(*workloads)
	want   string
}

var outageCases = map[string]outageCase{
	"nothing changes": {func(*workloads) {}, ""},
	"a DaemonSet's pod is killed, and its replacement does not fit": {
		func(w *workloads) { w.unschedulable("proxy") }, "proxy: Pod proxy is unschedulable: 0/3 nodes are available: 1 Insufficient cpu, blamed, stalled",
	},
	"a DaemonSet's pod is gone":  {func(w *workloads) { delete(w.pods, "proxy") }, "proxy: it has no Pod on the node, blamed, stalled"},
	"a DaemonSet's pod crashes":  {func(w *workloads) { w.crash("proxy", "w1") }, "proxy: Pod proxy has a container in CrashLoopBackOff, blamed"},
	"a DaemonSet was edited":     {func(w *workloads) { w.crash("proxy", "w1"); w.proxy.Generation++ }, "proxy: Pod proxy has a container in CrashLoopBackOff"},
	"a DaemonSet was deleted":    {func(w *workloads) { delete(w.pods, "proxy"); w.proxy.Name = "other" }, ""},
	"a label deselects the Node": {func(w *workloads) { delete(w.pods, "proxy"); w.node.Labels = nil }, ""},
	"a taint deselects the Node": {func(w *workloads) {
		delete(w.pods, "proxy")
		w.node.Spec.Taints = []corev1.Taint{{Key: "dedicated", Effect: corev1.TaintEffectNoExecute}}
	}, ""},
	"a cordon does not": {func(w *workloads) {
		delete(w.pods, "proxy")
		w.node.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}}
	}, "proxy: it has no Pod on the node, blamed, stalled"},
	"a replica has moved":               {func(w *workloads) { w.fail("web", "OutOfcpu") }, ""},
	"a replica on another node fails":   {func(w *workloads) { w.web.Status.AvailableReplicas-- }, ""},
	"a Deployment was scaled down":      {func(w *workloads) { delete(w.pods, "web"); w.web.Status.AvailableReplicas--; *w.web.Spec.Replicas-- }, ""},
	"a replica fails where it moved to": {func(w *workloads) { w.fail("web", "Evicted"); w.web.Status.AvailableReplicas-- }, "web: a Pod on another node is not ready"},
	"a replica fits nowhere": {
		func(w *workloads) { w.unschedulable("web"); w.web.Status.AvailableReplicas-- },
		"web: Pod web is unschedulable: 0/3 nodes are available: 1 Insufficient cpu, blamed, stalled",
	},
	"a replica fits only on the Node, which the user keeps cordoned": {
		func(w *workloads) {
			w.unschedulable("web")
			w.web.Status.AvailableReplicas--
			w.node.Spec.Unschedulable = true
		}, "web: the Node is cordoned",
	},
	"a replica is not replaced": {
		func(w *workloads) { delete(w.pods, "db"); w.db.Status = appsv1.StatefulSetStatus{} }, "db: its controller has not replaced a Pod, blamed",
	},
	"a static pod is gone":    {func(w *workloads) { delete(w.pods, "static-w1") }, "static: it has no Pod on the node, blamed"},
	"a static pod is removed": {func(w *workloads) { delete(w.pods, "static-w1"); w.staticPods = nil }, ""},
	"a bare pod is killed":    {func(w *workloads) { w.fail("bare", "OutOfpods") }, "bare: Pod bare was ended by its kubelet (OutOfpods), blamed, stalled"},
	"a bare pod is deleted":   {func(w *workloads) { delete(w.pods, "bare") }, ""},
	"a job is evicted":        {func(w *workloads) { w.fail("job", "Evicted") }, "job: Pod job was ended by its kubelet (Evicted), blamed, stalled"},
	"a job fails by itself":   {func(w *workloads) { w.fail("job", "") }, ""},
	"a job passes a deadline": {func(w *workloads) { w.fail("job", "DeadlineExceeded") }, ""},

	"a DaemonSet between two crashes":  {func(w *workloads) { w.restart("proxy", "Error", 0) }, "proxy: Pod proxy has just restarted after a crash, blamed"},
	"a replica between two crashes":    {func(w *workloads) { w.restart("web", "Error", 0) }, "web: Pod web has just restarted after a crash, blamed"},
	"a pod has recovered from a crash": {func(w *workloads) { w.restart("proxy", "Error", time.Minute) }, ""},
	"a reboot is no crash":             {func(w *workloads) { w.restart("proxy", "Unknown", 0) }, ""},
}

// OnNode lists the workloads that run on a node before it is changed; the fixture has one of each kind. Each case in
// outageCases then changes their pods or status, and names the outages that must be reported against that list.
func TestWorkloadsAreJudgedByWhatShouldRun(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()

	before, err := newWorkloads().availability().OnNode(ctx)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(fmt.Sprint(before)).To(Equal("[DaemonSet kube-system/proxy Deployment kube-system/web Pod kube-system/bare Pod kube-system/job " +
		"StatefulSet kube-system/db static Pod kube-system/static]"))

	for name, test := range outageCases {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			w := newWorkloads()
			test.change(w)

			g.Expect(w.availability().Outages(ctx, before)).To(WithTransform(describeOutages, Equal(test.want)), name)
		})
	}
}

// A DaemonSet has updated only 3 of its pods before the node is changed, and then its pod on the node is deleted. With
// RollingUpdate, the update explains that outage. With OnDelete it does not, so the outage is attributed to the change
// (Blamed).
func TestRollingUpdateThatBeganEarlierIsNotBlamed(t *testing.T) {
	for strategy, blamed := range map[appsv1.DaemonSetUpdateStrategyType]bool{"RollingUpdate": false, "OnDelete": true} {
		t.Run(fmt.Sprint(strategy), func(t *testing.T) {
			g := NewWithT(t)
			w := newWorkloads()
			w.proxy.Spec.UpdateStrategy.Type = strategy
			w.proxy.Status.UpdatedNumberScheduled = 3

			before, err := w.availability().OnNode(t.Context())
			g.Expect(err).NotTo(HaveOccurred())

			w.pods["proxy"].DeletionTimestamp = &metav1.Time{Time: w.now}
			g.Expect(w.availability().Outages(t.Context(), before)).To(ConsistOf(HaveField("MayBeFromOperation", blamed)))
		})
	}
}

// After node w1 is changed, a pod of Deployment web is unschedulable. If an available replica was created on w2 since
// the change began, it has replaced w1's pod, so the outage is not attributed to the change (Blamed). An older replica
// is no replacement. The key is its creation time relative to now.
func TestPendingPodOfAnotherNodeIsNotBlamed(t *testing.T) {
	for created, blamed := range map[time.Duration]bool{time.Minute: false, -time.Minute: true} {
		t.Run(fmt.Sprint(created), func(t *testing.T) {
			g := NewWithT(t)
			w := newWorkloads()

			before, err := w.availability().OnNode(t.Context())
			g.Expect(err).NotTo(HaveOccurred())

			other := w.add("web-2", "ReplicaSet", "web-5d")
			other.Labels = w.pods["web"].Labels
			other.Spec.NodeName = "w2"
			other.CreationTimestamp.Time = w.now.Add(created)
			w.unschedulable("web")
			w.web.Status.AvailableReplicas--

			g.Expect(w.availability().Outages(t.Context(), before)).To(ConsistOf(HaveField("MayBeFromOperation", blamed)))
		})
	}
}

// OnNode lists the workloads that must be available again after a change. One that crashed a minute ago is already
// unstable and is left out; a crash an hour ago does not matter.
func TestWorkloadThatHasJustCrashedIsNotRequired(t *testing.T) {
	g := NewWithT(t)
	w := newWorkloads()

	w.restart("db", "Error", time.Minute)
	g.Expect(w.availability().OnNode(t.Context())).NotTo(ContainElement(HaveField("Name", "db")))

	w.restart("db", "Error", time.Hour)
	g.Expect(w.availability().OnNode(t.Context())).To(ContainElement(HaveField("Name", "db")))
}

// The pods of DaemonSet proxy and Deployment web are both gone, and reading the Deployment times out. Outages must
// report that failure for web only, and still attribute the missing proxy pod to the change.
func TestWorkloadThatCannotBeReadHidesNoOutage(t *testing.T) {
	g := NewWithT(t)
	w := newWorkloads()

	before, err := w.availability().OnNode(t.Context())
	g.Expect(err).NotTo(HaveOccurred())

	delete(w.pods, "proxy")
	delete(w.pods, "web")

	after := w.availability()
	after.Client.(*kubernetesfake.Clientset).PrependReactor("get", "deployments", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, &appsv1.Deployment{}, context.DeadlineExceeded
	})

	const want = "proxy: it has no Pod on the node, blamed, stalled; web: failed to read it"

	g.Expect(after.Outages(t.Context(), before)).To(WithTransform(describeOutages, Equal(want)))
}

// An operation that an earlier release began has recorded its workloads with only these fields. Such a record must
// still yield an outage when the Deployment has fewer replicas available than recorded.
func TestWorkloadFromAnEarlierReleaseIsStillAwaited(t *testing.T) {
	w := newWorkloads()
	w.unschedulable("web")
	w.web.Status.AvailableReplicas--

	stored := nodeops.Workload{Kind: "Deployment", Namespace: "kube-system", Name: "web", Available: 2}
	NewWithT(t).Expect(w.availability().Outages(t.Context(), []nodeops.Workload{stored})).To(ConsistOf(HaveField("Workload", stored)))
}

// awaitedSystemPods describes the first system workload that is not up yet, or returns "". A DaemonSet needs all its
// pods, but a Deployment needs only one available replica. Each case changes a healthy cluster.
func TestSystemPodsReportWhatTheyWaitFor(t *testing.T) {
	for name, test := range map[string]outageCase{
		"all run":                      {func(*workloads) {}, ""},
		"no pods yet":                  {func(w *workloads) { w.proxy.Status = appsv1.DaemonSetStatus{} }, "DaemonSet proxy: its controller has not created all Pods"},
		"no room for a second replica": {func(w *workloads) { w.unschedulable("web"); w.web.Status.AvailableReplicas = 1 }, ""},
		"no room": {
			func(w *workloads) { w.unschedulable("web"); w.web.Status.AvailableReplicas = 0 },
			"Deployment web: Pod web is unschedulable: 0/3 nodes are available: 1 Insufficient cpu",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorkloads()
			test.change(w)

			NewWithT(t).Expect(awaitedSystemPods(t.Context(), w.availability().Client)).To(Equal(test.want), name)
		})
	}
}

// After a disruption, an operator's pod is an outage until the operator has a ready replacement, under any name and on
// any node. A Job's pod is not awaited. The steps build on each other; "blamed" marks an outage that is attributed to
// the change.
func TestPodOfAnOperatorIsAwaitedOnAnyNode(t *testing.T) {
	g := NewWithT(t)
	w := newWorkloads()
	instance := func(name, node string) {
		pod := w.add(name, "", "")
		pod.Spec.NodeName = node
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "postgresql.cnpg.io/v1", Kind: "Cluster", Name: "pg", UID: "pg", Controller: new(true)}}
	}

	instance("pg-1", "w1")
	instance("pg-2", "w2")
	w.pods["job"].OwnerReferences = []metav1.OwnerReference{{APIVersion: "batch/v1", Kind: "Job", UID: "job", Controller: new(true)}}

	before, err := w.availability().OnNode(t.Context())
	g.Expect(err).NotTo(HaveOccurred())

	for _, step := range []outageCase{
		{func(w *workloads) { delete(w.pods, "pg-1"); delete(w.pods, "job") }, "pg-1: its operator has no ready replacement for it"},
		{func(w *workloads) { instance("pg-1", "w1"); w.crash("pg-1", "w1") }, "pg-1: Pod pg-1 has a container in CrashLoopBackOff, blamed"},
		{func(*workloads) { instance("pg-1", "w1") }, ""},
		{func(w *workloads) { delete(w.pods, "pg-1"); instance("pg-3", "w3") }, ""},
	} {
		step.change(w)
		g.Expect(w.availability().Outages(t.Context(), before)).To(WithTransform(describeOutages, Equal(step.want)))
	}
}
