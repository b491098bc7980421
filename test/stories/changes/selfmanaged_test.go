// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/controlplane/reconcilers/nodeoperations"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
)

func runManagerOn(c *bubble.Cluster, node string) {
	pod := c.AddPod("manager", node)

	c.RestartManagerWith(func(r *nodeoperations.Reconciler) {
		r.Pod = corev1.ObjectReference{Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID}
		r.LeaderLease = "system/leader"
	})
	c.RunUntil("the plan names the manager's Lease", func() bool { return c.Plan().Leader == "system/leader" })
}

// The holder of the virtual IP (cp1) normally gets a change last. The node that runs the manager (cp2) must come even
// later, because a bad change there could stop the manager that has to undo it.
func TestManagersNodeGetsALiveChangeAfterTheHolderOfTheVirtualIP(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		runManagerOn(c, "cp2")
		c.Expect(c.Node("cp1").HoldsVIP()).To(BeTrue())

		c.Patch("firewall", "cp", bubble.Firewall)
		c.Converge()
		c.Expect(c.Order()).To(HaveExactElements("cp3", "cp1", "cp2"))
	})
}

// Workers get a light change in parallel once it has passed on one. The node that runs the manager (w1) must still go
// last: when it tries the change, both others have already confirmed it.
func TestManagersNodeWaitsForWorkersThatGoSideBySide(t *testing.T) {
	bubble.Shape{Workers: 3}.Run(t, func(c *bubble.Cluster) {
		runManagerOn(c, "w1")

		c.Patch("sysctl", "w", bubble.Sysctl)
		c.RunTo("w1", nodeops.StepTry)
		c.Expect(bubble.Count(c.Nodes("w"), bubble.Stores(bubble.SysctlMark))).To(Equal(2))
	})
}

// As docs/how-to/self-managed.md describes, a user whose manager is down deletes the patch and applies the saved last
// good config to w1 by hand. The restarted manager must accept that, and revert only w2.
func TestLastGoodConfigRepairsANodeWhileNoManagerRuns(t *testing.T) {
	bubble.TwoWorkers.Run(t, func(c *bubble.Cluster) {
		c.Patch("harm", "w", bubble.Sysctl)
		c.Converge()
		c.KillManager()

		c.DeletePatch("harm")
		c.ApplyByHand("w1", bubble.Get(c, "w1-last-good-config", &corev1.Secret{}).Data["value"])
		c.StartManager()
		c.RunUntil("no node has the change", func() bool { return bubble.Count(c.Nodes("w"), bubble.Stores(bubble.SysctlMark)) == 0 })
		c.Expect(c.Order()).To(HaveExactElements("w1", "w2", "w2"), "the repaired node needs no further operation")
	})
}
