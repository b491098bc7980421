// SPDX-License-Identifier: Apache-2.0

package operations_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// One story for each way in which the executor acts; test/stories has more. The steps and calls must match testdata/NAME.golden.
func TestRequestedChangeReachesEachNodeInASafeOrder(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{
		"upgrade": bubble.Shape{ControlPlanes: 3, Workers: 1}.Story(func(c *bubble.Cluster) {
			c.SetTalos("", bubble.TalosNext)
			c.Upgraded("")
			c.Expect(c.Order()).To(HaveExactElements("cp1", "cp2", "cp3", "w1"))
		}),
		"replicas-are-evicted": bubble.EvictsReplicas.Story(func(c *bubble.Cluster) {
			sim := c.InstallLonghorn("cp1", []string{"w1"})
			c.RequestReboot("w1")
			sim.EvictionHasEnded("w1")
		}),
		"sysctl": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			c.Patch("sysctl", "", bubble.Sysctl)
			c.Converge()
			c.Expect(bubble.Count(c.Nodes(""), bubble.Stores(bubble.SysctlMark))).To(Equal(3), "cp1 and both workers")
			c.Expect(c.Metric("ichor_control_plane_endpoint_up")).To(ConsistOf(1.0))
			c.Expect(c.Metric("ichor_nodes")).To(ConsistOf(3.0))
			c.Expect(c.Machine("w1").Annotations).To(And(
				HaveKeyWithValue(bootstrapv1.RunningHashAnnotation, string(nodeops.Hash(c.Node("w1").Config()))),
				HaveKeyWithValue(bootstrapv1.RunningInputsAnnotation, ContainSubstring(`"name":"sysctl"`))))
		}),
		"api-server-change": bubble.ThreeControlPlanes.Story(func(c *bubble.Cluster) {
			holder := c.World.VIPHolder().Name()
			c.Patch("flag", "cp", bubble.APIServerFlag)
			c.Converge()
			c.Expect(c.Order()).To(HaveExactElements(Not(Equal(holder)), Not(Equal(holder)), holder), "the holder of the virtual IP goes last")
		}),
	})
}

// Repair ends the injected faults. Each story must also end with all nodes up to date, and match the steps and calls in
// testdata/NAME.golden.
func TestInterruptedOrRejectedOperationFinishesOnceItsObstacleIsGone(t *testing.T) {
	bubble.Tell(t, map[string]bubble.Story{
		"upgrade-with-the-legacy-call": bubble.Shape{Workers: 1, Talos: "v1.12.11"}.Story(func(c *bubble.Cluster) {
			c.Node("w1").FailNext("Upgrade", status.Error(codes.Unknown, "no space left on device"))
			c.SetTalos("w1", "v1.13.9")
			c.Reports(bubble.Postponed, "Talos rejected the request", "no space left on device", "retrying at")
			c.Converge()
			c.Expect(c.Node("w1").Version()).To(Equal("v1.13.9"))
		}),
		"install-loses-its-stream": bubble.OneWorker.Story(func(c *bubble.Cluster) {
			c.Node("w1").SetFaults(talossim.Faults{InstallTakes: 30 * time.Second})
			c.SetTalos("w1", bubble.TalosNext)
			c.RunTo("w1", nodeops.StepInstall)
			c.RunFor(bubble.Tick)
			c.RestartManagerAfter(bubble.Tick) // this ends the stream of the install call
			c.Upgraded("w1")
		}),
		"install-is-aborted": bubble.OneWorker.Story(func(c *bubble.Cluster) {
			c.Node("w1").SetFaults(talossim.Faults{InstallHeld: true})
			c.SetTalos("w1", bubble.TalosNext)
			c.RunTo("w1", nodeops.StepInstall)
			c.RunFor(bubble.Tick)
			c.Abort("w1")
			c.Stops("aborted at step Install")
			c.Expect(c.Cordoned("w1")).To(BeFalse())
			c.Expect(nodeops.StateOf(c.Machine("w1"))).To(And(HaveField("Abort", false), HaveField("Requests.Abort.By", bubble.Operator)))
			c.Repair()
			c.Retry()
		}),
		"manifests-are-rejected": bubble.Shape{}.Story(func(c *bubble.Cluster) {
			rejectIf(c, http.StatusForbidden, func(_ *talossim.Node, r *http.Request) bool {
				return r.Method == http.MethodPatch && strings.Contains(r.URL.Path, "/daemonsets/")
			})
			c.Patch("proxy", "cp", `{kind: KubeProxyConfig, kubeProxyConfig: {extraArgs: {v: ["2"]}}}`)
			c.Reports(bubble.Stuck, "step SyncManifests", "the request was denied", "Fix the cause, correct the change, or abort the operation")
			c.Repair()
		}),
		"unrelated-failure-stops-the-rollout-once": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
			c.TakesBack(func() {
				c.Patch("sysctl", "w", bubble.Sysctl)
				c.Converge()
				c.Node("w2").SetFaults(bubble.NotReady)
				c.RunTo("w2", nodeops.StepRecover)
				c.Repair()
			}, "Machine w2 is unhealthy")
			c.StaysPut()
			c.Insist() // the user overrules the failure, and the change rolls out again
			c.Converge()

			c.Node("w2").SetFaults(bubble.NotReady)
			c.Reports(controlplanev1.PlanUpToDateReason, "not all are healthy: Machine w2") // after insisting, nothing is taken back
			c.Repair()

			c.Configure(func(spec *controlplanev1.NodeOperationsSpec) { spec.PruneManifests = new(true) })
			c.RunUntil("the edit has ended the consent", func() bool {
				return bubble.Get(c, bubble.ClusterName, &controlplanev1.TalosControlPlane{}).Annotations[controlplanev1.ConsentsAnnotation] == ""
			})
		}),
	})
}

func TestNodesAreChangedAfterTheProviderLostTheirAddresses(t *testing.T) {
	bubble.OneWorker.Run(t, func(c *bubble.Cluster) {
		c.Expect(c.Machine("cp1").Annotations[controlplanev1.LastKnownNodeAnnotation]).To(ContainSubstring(c.Node("cp1").Address()))

		// Only its Node knows the worker's address.
		c.KillManager()
		c.EditMachines("w1", func(m *clusterv1.Machine) { delete(m.Annotations, controlplanev1.LastKnownNodeAnnotation) })
		c.EditMachines("", func(m *clusterv1.Machine) {
			m.Status.Addresses = clusterv1.MachineAddresses{{Type: clusterv1.MachineInternalDNS, Address: m.Name}}
		})
		c.StartManager()

		c.Patch("sysctl", "", bubble.Sysctl)
		c.RunUntil("both nodes have the change", func() bool { return bubble.Count(c.Nodes(""), bubble.Stores(bubble.SysctlMark)) == 2 })
		c.Converge()
		c.StaysPut()
	})
}
