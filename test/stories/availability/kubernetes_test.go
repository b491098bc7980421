// SPDX-License-Identifier: Apache-2.0

package availability_test

import (
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func upgradeInPlace(c *bubble.Cluster, version string) {
	c.EditControlPlane(func(tcp *controlplanev1.TalosControlPlane) {
		tcp.Spec.Version = version
		tcp.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout
	})
}

func awaitComponents(c *bubble.Cluster, version string) {
	for _, component := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet"} {
		c.RunUntil(component+" is upgraded", func() bool { return bubble.Count(c.Nodes("cp"), bubble.Stores(component+":"+version)) == 3 })
	}
}

// A minor upgrade changes each node in two passes, and a patch upgrade in one. Throughout, at least two of the three
// API servers must serve. No pass may repeat a config change, a move of the virtual IP or a canary run.
func TestKubernetesUpgradeKeepsTheAPIAvailableAndDoesEachThingOnce(t *testing.T) {
	for version, passes := range map[string]int{bubble.KubernetesNext: 2, "v1.35.5": 1} {
		t.Run(version, func(t *testing.T) {
			bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
				c.RunCanaries("")

				for _, node := range c.Nodes("cp") {
					node.UseDelays(2)
				}

				c.Expect(availabilityDuring(c, func() {
					upgradeInPlace(c, version)
					awaitComponents(c, version)
				})).To(Equal(availability{fewestServing: 2, stopped: 3}))
				c.Converge()

				for _, node := range c.Nodes("cp") {
					c.Expect(node.CallCount("ApplyConfiguration")).To(Equal(2*passes), "each pass is tried and confirmed once")
				}

				c.Expect(strings.Count(c.Audit.Transcript(), "calls MoveVIP")).To(Equal(1), "in the second pass, the new kubelet releases it")
				c.Expect(strings.Count(c.Audit.Transcript(), "CanaryAfter")).To(Equal(passes+1), "the first node of each pass, and the last of all")
				c.Expect(c.Plan().Warnings).NotTo(ContainElement(ContainSubstring("leader is on an unchanged node")))
			})
		})
	}
}

// The new API server exits 20 seconds after its start, but only on one node, which is the first, the second or the last.
// The next node must not have begun by then.
func TestLateCrashOnAnyNodeStopsTheUpgradeWithAMajorityServing(t *testing.T) {
	for _, crashing := range []string{"cp1", "cp2", "cp3"} {
		t.Run(crashing, func(t *testing.T) {
			bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
				for _, node := range c.Nodes("cp") {
					node.UseDelays(2)
				}

				c.Node(crashing).SetFaults(talossim.Faults{APIServerCrashesWith: "request-timeout"})

				seen := availabilityDuring(c, func() {
					c.KillManager()
					c.Patch("flag", "cp", bubble.APIServerFlag)
					upgradeInPlace(c, bubble.KubernetesNext)
					c.StartManager()
					c.Stops("gave up on --request-timeout")
					c.Expect(bubble.Count(c.Nodes("cp"), bubble.Stores("kube-scheduler:"+bubble.KubernetesNext))).To(BeZero())

					c.Repair()
					c.Retry()
					awaitComponents(c, bubble.KubernetesNext)
				})
				c.Expect(seen).To(Equal(availability{fewestServing: 2, stopped: 3}))
			})
		})
	}
}

func TestWorkersGetTheirKubeletsDuringTheSecondPass(t *testing.T) {
	bubble.Shape{ControlPlanes: 3, Workers: 1}.Run(t, func(c *bubble.Cluster) {
		upgraded := func(prefix, component string) int {
			return bubble.Count(c.Nodes(prefix), bubble.Runs(component+":"+bubble.KubernetesNext))
		}

		upgradeInPlace(c, bubble.KubernetesNext)
		c.EditMachines("w", func(m *clusterv1.Machine) { m.Spec.Version = bubble.KubernetesNext })
		c.RunUntil("the worker has its kubelet", func() bool { return upgraded("w", "kubelet") == 1 })

		c.Expect(upgraded("cp", "kube-apiserver")).To(Equal(3))
		c.Expect(upgraded("cp", "kubelet")).To(BeElementOf(1, 2))
	})
}

// Only cp1 cannot pull an image of the new Kubernetes version. No node may get a new config, because the upgrade would
// stop halfway. The last line reverts the version, since the cluster must be up to date when the test ends.
func TestNoNodeIsUpgradedUntilTheWholeControlPlaneHasItsImages(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		previous := c.Machine("cp1").Spec.Version

		c.Node("cp1").SetFaults(talossim.Faults{ImageMissing: "kube-scheduler:" + bubble.KubernetesNext})
		upgradeInPlace(c, bubble.KubernetesNext)
		c.Reports(bubble.Postponed, "failed to pull", "Machine cp1 has access")
		c.RunFor(5 * bubble.Tick)
		c.Expect(c.Audit.Transcript()).NotTo(ContainSubstring("calls Apply"))

		upgradeInPlace(c, previous)
	})
}

// The first pass of an upgrade changes the API servers, and the second the other components, whose scheduler image is
// broken. The second pass must stop at its first node, and every node must keep the config of the first. Once the image
// is fixed, a retry finishes the upgrade.
func TestCrashingSchedulerStopsTheUpgradeAtOneNodeUntilItIsRetried(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		setFaults := func(faults talossim.Faults) {
			for _, node := range c.Nodes("cp") {
				node.SetFaults(faults)
			}
		}

		setFaults(talossim.Faults{RegistryServesBroken: "kube-scheduler:" + bubble.KubernetesNext})
		upgradeInPlace(c, bubble.KubernetesNext)
		c.Stops("kube-scheduler keeps exiting", "ichor retry")
		c.Expect(strings.Count(c.Audit.Transcript(), "to upgrade kube-controller-manager, kube-scheduler")).To(Equal(1))

		for _, node := range c.Nodes("cp") {
			state, _ := nodeops.StateOf(c.Machine(node.Name()))
			c.Expect(state.History.AppliedConfig).To(Equal(nodeops.Hash(node.ActiveConfig())), "the config of the first pass is no drift on %s", node.Name())
		}

		setFaults(talossim.Faults{})
		c.Retry()
		awaitComponents(c, bubble.KubernetesNext)
	})
}

// All control-plane nodes pull a broken kubelet image before the first one fails with it. Talos never pulls a tag that
// it already has, so after the registry is fixed, a single retry must make every node pull the image again.
func TestOneRetryFinishesAnUpgradeOnceTheKubeletImageIsRepaired(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		for _, node := range c.Nodes("cp") {
			node.SetFaults(talossim.Faults{RegistryServesBroken: "kubelet:" + bubble.KubernetesNext})
		}

		upgradeInPlace(c, bubble.KubernetesNext)
		c.Stops("the image is broken", "ichor retry")
		c.Repair()
		c.Retry()
		awaitComponents(c, bubble.KubernetesNext)
	})
}

// A patch selects a pause image that the registry serves broken, which stops the rollout with a message that names the
// image. After the registry is fixed, a single retry must bring the patch to all three nodes.
func TestOneRetryAppliesAPauseImageOnceItIsRepaired(t *testing.T) {
	const image = "registry.k8s.io/pause:3.9"

	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		for _, node := range c.Nodes("cp") {
			node.SetFaults(talossim.Faults{RegistryServesBroken: image})
		}

		// The argument makes the scheduler start a new sandbox.
		c.Patch("pause", "cp", `{kind: CRICustomizationConfig, criCustomizationConfig: {name: pause,
		  content: "[plugins.'io.containerd.cri.v1.images'.pinned_images]\nsandbox = \"`+image+`\""}}`,
			"{kind: KubeSchedulerConfig, kubeSchedulerConfig: {extraArgs: {v: '3'}}}")
		c.Stops("introduces image " + image)
		c.Repair()
		c.Retry()
		c.Converge()
		c.Expect(bubble.Count(c.Nodes("cp"), bubble.Runs(image))).To(Equal(3))
	})
}

// Earlier releases upgraded each component in a pass of its own. The test recreates such an interrupted upgrade by
// hand, with all API servers and one controller manager upgraded. Ichor must finish it with one operation per node.
func TestUpgradeThatStoppedBetweenTwoComponentsFinishes(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		c.KillManager()

		upgrade := func(node, component string) {
			image := regexp.MustCompile(component + `:v[\d.]+`)
			c.ApplyByHand(node, image.ReplaceAll(c.Node(node).Config(), []byte(component+":"+bubble.KubernetesNext)))
		}

		for _, node := range c.Nodes("cp") {
			upgrade(node.Name(), "kube-apiserver")
		}

		upgrade("cp2", "kube-controller-manager")
		upgradeInPlace(c, bubble.KubernetesNext)
		c.StartManager()

		awaitComponents(c, bubble.KubernetesNext)
		c.Expect(c.Order()).To(ConsistOf("cp1", "cp2", "cp3"))
	})
}

// cp1 holds the virtual IP, which Ichor moves away before it restarts an API server. A change to only the controller
// manager must leave it there, and all three API servers must serve throughout.
func TestVirtualIPStaysIfItsAPIServerKeepsRunning(t *testing.T) {
	bubble.ThreeControlPlanes.Run(t, func(c *bubble.Cluster) {
		c.Expect(availabilityDuring(c, func() {
			c.Patch("verbose", "cp1", `{kind: KubeControllerManagerConfig, kubeControllerManagerConfig: {extraArgs: {v: ["2"]}}}`)
			c.Converge()
		})).To(Equal(availability{fewestServing: 3}))
		c.Expect(c.Node("cp1").HoldsVIP()).To(BeTrue())
	})
}
