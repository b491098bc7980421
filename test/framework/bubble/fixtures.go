// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// The most common shapes.
var (
	OneWorker          = Shape{Workers: 1}
	TwoWorkers         = Shape{Workers: 2}
	ThreeControlPlanes = Shape{ControlPlanes: 3}
)

// The most common faults.
var (
	NeverReady = talossim.Faults{NeverReady: ":" + TalosNext}
	NotReady   = talossim.Faults{NodeNotReady: true}
)

// Reasons of the plan, and parts of its messages.
const (
	Stuck     = controlplanev1.OperationStuckReason
	Postponed = controlplanev1.OperationPostponedReason
	Running   = controlplanev1.PlanOperationRunningReason

	Reverted   = "Ichor reverted the change"
	RolledBack = "the node was not ready on Talos " + TalosNext + " and was rolled back"
)

// Each of these documents has another effect on a node. The texts that end in Mark identify them in a config.
const (
	// A sysctl interrupts nothing.
	Sysctl     = `{kind: SysctlConfig, sysctlConfig: {params: {vm.max_map_count: "262145"}}}`
	SysctlMark = "262145"

	// The environment needs a reboot.
	Environment     = "{kind: EnvironmentConfig, environmentConfig: {variables: {SITE: north}}}"
	EnvironmentMark = "SITE: north"

	// A firewall could cut a node off. This one does not.
	Firewall     = "{kind: NetworkRuleConfig, networkRuleConfig: {name: ssh-rule, portSelector: {ports: [22], protocol: tcp}, ingress: [{subnet: 10.0.0.0/8}]}}"
	FirewallMark = "ssh-rule"

	BlockAll = "{kind: NetworkDefaultActionConfig, networkDefaultActionConfig: {ingress: block}}"

	// Established etcd connections survive, but a member that restarts cannot rejoin.
	BlockEtcd = "{kind: NetworkRuleConfig, networkRuleConfig: {name: etcd, portSelector: {ports: [2380], protocol: tcp}, ingress: [{subnet: 10.0.0.0/8}]}}"

	// A flag restarts the API server.
	APIServerFlag = `{kind: KubeAPIServerConfig, kubeAPIServerConfig: {extraArgs: {request-timeout: ["2m"]}}}`
)

// AllowPorts returns a firewall rule that admits the nodes and the manager to ports such as "80, 443".
func AllowPorts(protocol, ports string) string {
	return fmt.Sprintf("{kind: NetworkRuleConfig, networkRuleConfig: {name: %[1]s, portSelector: {protocol: %[1]s, ports: [%[2]s]}, ingress: [{subnet: 127.0.0.0/8}]}}",
		protocol, ports)
}

// BreaksAtBoot makes a node unready whenever it reboots into a config that contains mark.
func (c *Cluster) BreaksAtBoot(name, mark string) {
	node := c.Node(name)
	node.OnCall(func(_ context.Context, method string, _ any) {
		if method == "Reboot" {
			node.SetFaults(talossim.Faults{NodeNotReady: Stores(mark)(node)})
		}
	})
}

// Installs counts the runs of the installer, without the calls that only check for one.
func (c *Cluster) Installs(name string) int {
	return len(slices.DeleteFunc(c.Node(name).Calls(), func(call talossim.Call) bool {
		return call.Method != "LifecycleService/Upgrade" || call.Code == "InvalidArgument" || call.Code == "FailedPrecondition"
	}))
}

// Upgraded waits for convergence, and requires that each selected node has installed and booted TalosNext exactly once.
func (c *Cluster) Upgraded(prefix string) {
	c.T.Helper()
	c.Converge()

	for _, node := range c.Nodes(prefix) {
		c.Expect(node.Version()).To(Equal(TalosNext), node.Name())
		c.Expect(node.Boots()).To(Equal(2), node.Name())
		c.Expect(c.Installs(node.Name())).To(Equal(1), node.Name())
	}
}

// TakesBack requires that a rollout stops with all nodes healthy on their configs from before the change, and that it stays so.
func (c *Cluster) TakesBack(change func(), cause string) {
	c.T.Helper()

	before := map[*talossim.Node][]byte{}
	for _, node := range c.World.Nodes() {
		before[node] = node.Config()
	}

	restored := func(n *talossim.Node) bool {
		return n.State() == talossim.NodeReady && bytes.Equal(n.Config(), before[n]) && bytes.Equal(n.ActiveConfig(), before[n])
	}

	change()
	c.Stops(Reverted, cause)
	c.RunUntil("the change is taken back", func() bool { return Count(c.World.Nodes(), restored) == len(before) && c.idle() })
}
