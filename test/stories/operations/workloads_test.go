// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const agentIsDown = "DaemonSet default/agent is no longer available: Pod agent is unschedulable: 1 Insufficient cpu"

// The next node must wait until the workloads of the previous one are available again. If they or the node do not
// return, the rollout stops. Each story has its own assertions, must end with all nodes up to date, and must match the
// steps and calls in testdata/NAME.golden.
func TestRolloutDoesNotContinueUntilANodeAndItsWorkloadsAreBack(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{
		"daemonset-no-longer-fits": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			const reserved = "{kind: KubeletConfig, kubeletConfig: {config: {kubeReserved: {cpu: 1900m}}}}"

			staysFull := false
			c.RunDaemonSet("w1", func(node *talossim.Node) bool { return staysFull || bubble.Runs("1900m")(node) }) // when its pod does not fit
			c.TakesBack(func() { c.Patch("harm", "w", reserved) }, agentIsDown)

			c.Retry()
			c.RunTo("w1", nodeops.StepCompare)
			c.RunTo("w1", nodeops.StepUndo)
			staysFull = true // the undo of the second attempt does not help
			c.Stops("The previous config is back, but at the last check " + agentIsDown)
			c.Expect(c.Plan().Message).NotTo(ContainSubstring(bubble.Reverted))
			c.DeletePatch("harm")
		}),
		"daemonset-does-not-return-from-an-upgrade": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			reconcile := c.RunDaemonSet("w1", func(node *talossim.Node) bool { return node.Version() == bubble.TalosNext }) // when its pod does not fit
			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Drain.WorkloadsTimeoutSeconds = new(int32(20)) })
			c.SetTalos("w", bubble.TalosNext)
			c.RunTo("w1", nodeops.StepRestore)
			reconcile() // the reboot and the rest of the operation can fit between two ticks
			c.Stops("since the upgrade", agentIsDown)
			c.Expect(c.Order()).To(ConsistOf("w1"))
			c.Retry() // the user clears the failure, and w2 is upgraded too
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
			pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("StatefulSet"))}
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
			c.Expect(c.Plan().Message).NotTo(ContainSubstring(bubble.Reverted))

			c.Repair()
			c.Stops(bubble.Reverted)
			c.Retry()
		}),
	})
}
