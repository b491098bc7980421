// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// RunCanaries acts as the Job controller, the scheduler and the containers. A pod with a volume never ends on the Talos
// version noAttach, and no name resolves on a node whose kubelet has its own clusterDNS. It returns the Nodes on which
// the scheduler has placed pods. The scheduler of cp1 leads, and ignores all pods if it has another name.
func (c *Cluster) RunCanaries(noAttach string) *[]string {
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "kube-scheduler"}}
	lease.Spec.HolderIdentity = new("cp1_0f8fad5b")
	Must(c.Kubernetes.Create(c.Ctx, lease))

	var placed []string

	// The next tick repeats a request that has failed.
	run := func(job *batchv1.Job) {
		pod := &corev1.Pod{ObjectMeta: job.Spec.Template.ObjectMeta, Spec: job.Spec.Template.Spec}
		pod.Namespace = job.Namespace
		pod.Name = job.Name + "-1"
		pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(job, batchv1.SchemeGroupVersion.WithKind("Job"))}

		if affinity := pod.Spec.Affinity; affinity != nil && Runs("bin-packing")(c.Node("cp1")) {
			_ = c.Kubernetes.Create(c.Ctx, pod)

			return
		} else if affinity != nil {
			pod.Spec.NodeName = affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms[0].MatchFields[0].Values[0]
			placed = slices.Compact(append(placed, pod.Spec.NodeName))
		}

		node := c.Node(pod.Spec.NodeName)
		serves := pod.Spec.Containers[0].Command[0] == "httpd"
		hangs := len(pod.Spec.Volumes) > 0 && node.Version() == noAttach

		if c.Kubernetes.Get(c.Ctx, client.ObjectKeyFromObject(pod), pod) != nil {
			_ = c.Kubernetes.Create(c.Ctx, pod)
		} else if pod.Status.Phase == corev1.PodRunning && !serves && !hangs {
			result := &corev1.ContainerStateTerminated{Message: "service=ok dns=ok peer=ok"}
			if Runs("clusterDNS")(node) {
				result.Message = "service=ok dns=failed peer=ok"
			}

			pod.Status.Phase = corev1.PodSucceeded
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Terminated: result}}}
			_ = c.Kubernetes.Status().Update(c.Ctx, pod)
		}
	}

	c.EachTick(func() {
		jobs := &batchv1.JobList{}
		Must(c.Kubernetes.List(c.Ctx, jobs))

		for i := range jobs.Items {
			run(&jobs.Items[i])
		}
	})

	return &placed
}

// RunDaemonSet acts as the controller and the scheduler for a DaemonSet on a node. Its pod is replaced at once whenever
// the node starts or stops having room for it, so no failed pod is ever seen. It returns what it does at each tick.
func (c *Cluster) RunDaemonSet(node string, full func(*talossim.Node) bool) (reconcile func()) {
	set := &appsv1.DaemonSet{ObjectMeta: InDefault("agent")}
	set.Spec.Selector = &metav1.LabelSelector{MatchLabels: set.Labels}
	set.Spec.Template.Spec.Tolerations = []corev1.Toleration{{Key: "node-role.kubernetes.io/control-plane", Operator: corev1.TolerationOpExists}}
	Must(c.Kubernetes.Create(c.Ctx, set))

	set.Status.DesiredNumberScheduled = 1
	Must(c.Kubernetes.Status().Patch(c.Ctx, set, client.MergeFrom(&appsv1.DaemonSet{ObjectMeta: set.ObjectMeta})))

	reconcile = func() {
		pod := &corev1.Pod{ObjectMeta: InDefault("agent")}
		fits := !full(c.Node(node))

		if c.Kubernetes.Get(c.Ctx, client.ObjectKeyFromObject(pod), pod) == nil {
			if fits == (pod.Spec.NodeName != "") {
				return
			}

			Must(c.Kubernetes.Delete(c.Ctx, pod, client.GracePeriodSeconds(0)))
		}

		pod = &corev1.Pod{ObjectMeta: InDefault("agent"), Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "agent", Image: "agent"}}}}
		pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("DaemonSet"))}

		if fits {
			pod.Spec.NodeName = node
		}

		Must(c.Kubernetes.Create(c.Ctx, pod))

		if !fits {
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "1 Insufficient cpu"}}
			Must(c.Kubernetes.Status().Update(c.Ctx, pod))
		}
	}

	c.EachTick(reconcile)
	c.RunFor(4 * Tick)

	return reconcile
}
