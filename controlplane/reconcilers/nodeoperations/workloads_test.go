// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func controlledBy(owner client.Object, kind string) []metav1.OwnerReference {
	return []metav1.OwnerReference{*metav1.NewControllerRef(owner, appsv1.SchemeGroupVersion.WithKind(kind))}
}

// runDaemonSet acts as the controller and the scheduler for a DaemonSet on w1. Its pod is replaced at once whenever the node starts or
// stops having room for it, so no failed pod is ever seen. It returns what it does at each tick.
func runDaemonSet(c *bubble.Cluster, full func(*talossim.Node) bool) (reconcile func()) {
	set := &appsv1.DaemonSet{ObjectMeta: bubble.InDefault("agent")}
	set.Spec.Selector = &metav1.LabelSelector{MatchLabels: set.Labels}
	bubble.Must(c.Kubernetes.Create(c.Ctx, set))

	set.Status.DesiredNumberScheduled = 1
	bubble.Must(c.Kubernetes.Status().Patch(c.Ctx, set, client.MergeFrom(&appsv1.DaemonSet{ObjectMeta: set.ObjectMeta})))

	reconcile = func() {
		pod, fits := &corev1.Pod{ObjectMeta: bubble.InDefault("agent")}, !full(c.Node("w1"))

		if c.Kubernetes.Get(c.Ctx, client.ObjectKeyFromObject(pod), pod) == nil {
			if fits == (pod.Spec.NodeName != "") {
				return
			}

			bubble.Must(c.Kubernetes.Delete(c.Ctx, pod, client.GracePeriodSeconds(0)))
		}

		pod = &corev1.Pod{ObjectMeta: bubble.InDefault("agent"), Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "agent", Image: "agent"}}}}
		pod.OwnerReferences = controlledBy(set, "DaemonSet")

		if fits {
			pod.Spec.NodeName = "w1"
		}

		bubble.Must(c.Kubernetes.Create(c.Ctx, pod))

		if !fits {
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "1 Insufficient cpu"}}
			bubble.Must(c.Kubernetes.Status().Update(c.Ctx, pod))
		}
	}

	c.EachTick(reconcile)
	c.RunFor(4 * bubble.Tick)

	return reconcile
}

const agentIsDown = "DaemonSet default/agent is no longer available: Pod agent is unschedulable: 1 Insufficient cpu"

var workloadStories = map[string]bubble.Story{
	"daemonset-no-longer-fits": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		const reserved = "{kind: KubeletConfig, kubeletConfig: {config: {kubeReserved: {cpu: 1900m}}}}"

		staysFull := false
		runDaemonSet(c, func(node *talossim.Node) bool { return staysFull || bubble.Runs("1900m")(node) })
		c.TakesBack(func() { c.Patch("harm", "w", reserved) }, agentIsDown)

		c.Retry()
		c.RunTo("w1", nodeops.StepCompare)
		c.RunTo("w1", nodeops.StepUndo)
		staysFull = true
		c.Stops("The previous config is back, but at the last check " + agentIsDown)
		c.Expect(c.Plan().Message).NotTo(ContainSubstring("undid"))
		c.DeletePatch("harm")
	}),
	"daemonset-does-not-return-from-an-upgrade": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		reconcile := runDaemonSet(c, func(node *talossim.Node) bool { return node.Version() == bubble.TalosNext })
		c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Drain.WorkloadsTimeoutSeconds = new(int32(20)) })
		c.SetTalos("w", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepRestore)
		reconcile() // the reboot and the rest of the operation can fit between two ticks
		c.Stops("since the upgrade", agentIsDown)
		c.Expect(c.Order()).To(ConsistOf("w1"))
		c.Retry()
	}),
	"next-node-waits-for-drained-workloads": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		set := &appsv1.StatefulSet{ObjectMeta: bubble.InDefault("db")}
		set.Spec.Selector = &metav1.LabelSelector{MatchLabels: set.Labels}
		available := func(replicas int32) {
			set.Status.AvailableReplicas = replicas
			bubble.Must(c.Kubernetes.Status().Update(c.Ctx, set))
		}

		bubble.Must(c.Kubernetes.Create(c.Ctx, set))
		available(1)

		pod := c.AddPod("db-0", "w1")
		pod.OwnerReferences = controlledBy(set, "StatefulSet")
		bubble.Must(c.Kubernetes.Update(c.Ctx, pod))
		c.RunFor(2 * bubble.Tick)

		c.SetTalos("w", bubble.TalosNext)
		c.RunTo("w1", nodeops.StepInstall)
		available(0)
		c.Reports(bubble.Running, "waiting up to 5m0s", "StatefulSet default/db")
		c.Expect(c.Order()).To(ConsistOf("w1"))
		available(1)
		c.Upgraded("w")
	}),
	"worker-is-powered-off-in-try-mode": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Patch("firewall", "w", bubble.Firewall)
		c.RunUntil("the node tries the change", func() bool { return bubble.Runs(bubble.FirewallMark)(c.Node("w1")) })
		c.Node("w1").PowerOff()

		c.Reports(controlplanev1.OperationFailedReason, "the node is unreachable", "Waiting for the node to recover")
		c.Expect(c.Plan().Message).NotTo(ContainSubstring("undid"))

		c.Repair()
		c.Stops(bubble.Undid)
		c.Retry()
	}),
}

func TestWorkloadsAreVerified(t *testing.T) { bubble.Tell(t, workloadStories) }
