// SPDX-License-Identifier: Apache-2.0

package changes_test

import (
	"bytes"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/configpatcher"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/bubble"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	crashingAPIServer = `{kind: KubeAdmissionControlConfig, kubeAdmissionControlConfig: {name: PodSecurity, configuration: {
apiVersion: pod-security.admission.config.k8s.io/v1alpha1, kind: PodSecurityConfiguration, defaults: {enforce: strict}}}}`

	// wrongEtcdSubnet needs a reboot, after which etcd does not start.
	wrongEtcdSubnet = "{kind: Config, config: {cluster: {etcd: {advertisedSubnets: [10.99.0.0/24]}}}}"

	otherNodeName = "{kind: KubeNodeConfig, kubeNodeConfig: {registerWithFQDN: true}}"

	unconfirmed = "Ichor's manager did not confirm the change in time; check whether the change stops the manager"
)

var configStories = map[string]bubble.Story{
	"each-kind-of-change": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Patch("sysctl", "", bubble.Sysctl)
		c.Converge()
		c.DeletePatch("sysctl")
		c.Converge()
		c.Patch("environment", "", bubble.Environment)
		c.Converge()

		c.Patch("name", "", otherNodeName)
		c.Reports(controlplanev1.ConfigNotApplicableReason, "registerWithFQDN cannot be changed on a running node", "replace the Machine")
		c.StaysPut()
		c.DeletePatch("name")
	}),
	"api-server-crashes": bubble.ThreeControlPlanes.Story(func(c *bubble.Cluster) {
		c.Patch("harm", "cp", crashingAPIServer)
		c.Stops(bubble.Reverted, "kube-apiserver keeps exiting", `Invalid value: "strict"`)
		c.DeletePatch("harm")
	}),
	"api-server-crashes-after-it-has-served": bubble.Shape{}.Story(func(c *bubble.Cluster) {
		c.Node("cp1").UseDelays(2)
		c.Node("cp1").SetFaults(talossim.Faults{APIServerCrashesWith: "request-timeout"})
		c.Patch("harm", "cp", bubble.APIServerFlag)
		c.Stops(bubble.Reverted)
		c.Expect(bubble.Count(c.Nodes(""), bubble.Stores("request-timeout"))).To(BeZero())
		c.DeletePatch("harm")
	}),
	"api-server-crashes-without-a-manager": bubble.Shape{}.Story(func(c *bubble.Cluster) {
		c.Patch("harm", "cp", crashingAPIServer)
		killManagerDuringTry(c, "cp1")
		c.Stops(bubble.Reverted, unconfirmed)
		c.DeletePatch("harm")
	}),
	"crashing-api-server-is-repaired": bubble.ThreeControlPlanes.Story(func(c *bubble.Cluster) {
		node := c.Node("cp2")
		node.UseDelays(2)
		node.SetFaults(talossim.Faults{APIServerCrashesWith: "request-timeout"})
		c.KillManager()
		c.ApplyByHand("cp2", patched(node.Config(), "{apiVersion: v1alpha1, kind: KubeAPIServerConfig, extraArgs: {request-timeout: 2m}}"))
		c.RestartManagerAfter(30 * time.Second)
	}),
	"virtual-ip-does-not-move": bubble.ThreeControlPlanes.Story(func(c *bubble.Cluster) {
		holder := c.World.VIPHolder()
		for range 2 {
			holder.FailNext("ServiceRestart", status.Error(codes.Unknown, "the kubelet does not restart"))
		}

		c.Patch("flag", holder.Name(), bubble.APIServerFlag)
		c.Stops(bubble.Reverted, "no other control-plane node took over the virtual IP")
		c.Retry()
	}),
	"change-keeps-stopping-the-manager": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Patch("firewall", "w1", bubble.Firewall)

		for range 3 {
			killManagerDuringTry(c, "w1")
		}

		c.Stops(bubble.Reverted, unconfirmed)
		c.Retry()
	}),
	"firewall-cuts-the-node-off": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		// After a boot from disk, Talos does not report the persistent config.
		bubble.Must(c.Node("w1").Crash(c.Ctx))
		c.Converge()
		c.Patch("block", "w", bubble.BlockAll)
		c.Stops("NetworkDefaultActionConfig", bubble.Reverted, "the node is unreachable")
		c.Patch("ports", "w", bubble.AllowPorts("tcp", "10250, 50000"), bubble.AllowPorts("udp", "4789"))
		c.Converge()
		c.Expect(bubble.Count(c.Nodes("w"), bubble.Stores("ingress: block"))).To(Equal(2))
	}),
	"try-never-arrives": bubble.OneWorker.Story(func(c *bubble.Cluster) {
		c.Node("w1").FailNext("ApplyConfiguration", status.Error(codes.Unavailable, "the request is lost"))
		c.Patch("firewall", "w1", bubble.Firewall)
		c.Reports(bubble.Postponed, "retrying at")
	}),
	"file-stops-the-kubelet": bubble.TwoWorkers.Story(func(c *bubble.Cluster) {
		c.BreaksAtBoot("w1", bubble.EnvironmentMark)
		c.Patch("harm", "w", bubble.Environment)
		c.Stops(bubble.Reverted, "is not ready")
		c.DeletePatch("harm")
	}),
}

// A config change must reach each node in the way that its kind needs, and be undone if it crashes a component or cuts
// the node off. Each story has its own assertions, must end with all nodes up to date, and must match the steps and
// calls in testdata/NAME.golden.
func TestConfigChanges(t *testing.T) { bubble.Tell(t, configStories) }

// killManagerDuringTry keeps the manager down from just after a node has got a config in try mode until Talos has undone that.
func killManagerDuringTry(c *bubble.Cluster, name string) {
	c.T.Helper()

	node := c.Node(name)
	tries := func() bool { return !bytes.Equal(node.ActiveConfig(), node.Config()) }

	c.RunTo(name, nodeops.StepTry)
	c.Resume()
	<-time.After(50 * time.Millisecond)
	c.Expect(tries()).To(BeTrue())

	c.KillManager()
	c.RunUntil("Talos has undone the config", func() bool { return !tries() })
	c.RestartManagerAfter(bubble.Timing.Settle)
}

// patched applies a strategic merge patch to a machine config.
func patched(config []byte, patch string) []byte {
	patches := []configpatcher.Patch{nodeopstest.Must(configpatcher.LoadPatch([]byte(patch)))}

	return nodeopstest.Must(nodeopstest.Must(configpatcher.Apply(configpatcher.WithBytes(config), patches)).Bytes())
}
