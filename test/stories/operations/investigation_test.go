// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func edgeLabel(value string) string {
	return "{kind: KubeNodeConfig, kubeNodeConfig: {labels: {edge: " + value + "}}}"
}

func mergeInto(c *bubble.Cluster, object client.Object, patch string) {
	bubble.Must(c.Kubernetes.Patch(c.Ctx, object, client.RawPatch(types.MergePatchType, []byte(patch))))
}

func makeInterruptible(c *bubble.Cluster, node string) {
	mergeInto(c, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node}}, `{"metadata": {"labels": {"`+clusterv1.InterruptibleLabel+`": ""}}}`)
}

// A change of Node labels needs no stability period or workload check, so it reaches all five nodes at once. If it
// would leave a DaemonSet's node selector without a match, it must not start until the user insists, and then causes a
// warning.
func TestLabelIsAppliedAtOnceUnlessItLeavesAWorkloadNoNode(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{
		"label-waits-for-nothing": bubble.Shape{ControlPlanes: 3, Workers: 2}.Story(func(c *bubble.Cluster) {
			c.RunDaemonSet("w1", bubble.Runs("edge: public")) // its pod fails with the label, but no check waits for it

			began := time.Now()

			c.Patch("label", "", edgeLabel("public"))
			c.RunUntil("all nodes have the label", func() bool { return bubble.Count(c.World.Nodes(), bubble.Stores("edge: public")) == 5 })
			c.Expect(time.Since(began)).To(BeNumerically("<", bubble.Timing.Settle), "in virtual time")
		}),
		"label-leaves-a-daemonset-no-node": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			const stranded = "no Node can run these workloads: DaemonSet default/agent"

			c.Patch("label", "w", edgeLabel("public"))
			c.Converge()
			c.RunDaemonSet("w1", func(*talossim.Node) bool { return false }) // its pod never fails
			mergeInto(c, &appsv1.DaemonSet{ObjectMeta: bubble.InDefault("agent")}, `{"spec": {"template": {"spec": {"nodeSelector": {"edge": "public"}}}}}`)

			bubble.Edit(c, "label", &bootstrapv1.TalosConfigPatch{}, func(patch *bootstrapv1.TalosConfigPatch) {
				patch.Spec = c.NewPatch("label", "w", edgeLabel("publik")).Spec // a typo
			})
			c.Stops(stranded, "insist")
			c.Expect(bubble.Count(c.Nodes("w"), bubble.Runs("edge: public"))).To(Equal(2))

			c.Insist()
			c.Converge()
			c.Expect(c.Plan().Warnings).To(ConsistOf(ContainSubstring(stranded)))
		}),
	})
}

// Both can fail by themselves. So Ichor undoes the change on that node to compare, and then applies it a second time.
// Each story must also end with all nodes up to date, and match the steps and calls in testdata/NAME.golden.
func TestApplicationOrInterruptibleNodeStopsAChangeOnlyIfItRecoversWithoutItAndFailsAgainWithIt(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{
		"application-fails-during-a-harmless-change": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			fails := false
			c.RunDaemonSet("w1", func(*talossim.Node) bool { return fails })

			c.Patch("sysctl", "w", bubble.Sysctl)
			c.RunTo("w1", nodeops.StepTry)
			fails = true
			c.Reports(bubble.Running, "whether these workloads recover without it: DaemonSet default/agent")
			c.Expect(bubble.Count(c.Nodes("w"), bubble.Runs(bubble.SysctlMark))).To(BeZero())
			fails = false // it does not fail again, so both workers get the change
		}),
		"application-follows-a-change-with-a-reboot": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			reconcile := c.RunDaemonSet("w1", bubble.Stores(bubble.EnvironmentMark)) // its pod fails while w1 has the change
			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.Drain.WorkloadsTimeoutSeconds = new(int32(20)) })
			c.TakesBack(func() {
				c.Patch("harm", "w", bubble.Environment)

				// The change, the comparison and the second attempt. Each reboot and the rest of its operation can fit between two ticks.
				for range 3 {
					c.RunTo("w1", nodeops.StepReboot)
					c.RunTo("w1", nodeops.StepRestore)
					reconcile()
				}
			}, agentIsDown)
			c.Expect(c.Node("w2").Boots()).To(Equal(1), "w2 never reboots")
			c.DeletePatch("harm")
		}),
		"interruptible-worker-is-reclaimed": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			makeInterruptible(c, "w1")
			c.Patch("sysctl", "w", bubble.Sysctl)
			c.Converge()
			c.Node("w1").PowerOff() // as its provider would
			c.RunFor(bubble.Timing.Watch + bubble.Timing.Settle)
			c.Expect(c.Node("w2")).To(Satisfy(bubble.Runs(bubble.SysctlMark)))
			c.Repair()
		}),
		"interruptible-worker-follows-the-change": bubble.OneWorker.Story(func(c *bubble.Cluster) {
			makeInterruptible(c, "w1")
			c.TakesBack(func() {
				c.Patch("harm", "w", bubble.Sysctl)
				c.Converge()
				c.EachTick(func() {
					bubble.SetFaults(c.Node("w1"), talossim.Faults{NodeNotReady: bubble.Runs(bubble.SysctlMark)(c.Node("w1"))})
				})
			}, "not ready")
			c.DeletePatch("harm")
		}),
	})
}
