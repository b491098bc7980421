// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// newHost returns the input for the first install of a control-plane machine on a TalosHost.
func newHost(t *testing.T, contract string) machineconfig.Input {
	t.Helper()

	in := input(t, contract, asControlPlane)
	withInstall(&in)
	in.Machine.Labels[infrastructurev1.HostLabel] = "h1"
	in.FirstInstall = true

	return in
}

// A config that leaves a new host without an IP address (no-address), or a volume without space beside EPHEMERAL
// (no-room), fails the first install. newHost installs to /dev/sda, and withPatch adds the documents as a patch named
// harm. A case without a rule must pass both checks.
func TestInstallChecksBlockOnlyAMachinesFirstInstall(t *testing.T) {
	t.Parallel()

	const (
		mtu       = "{kind: LinkConfig, linkConfig: {name: eno1, mtu: 9000}}"
		ephemeral = "{kind: VolumeConfig, volumeConfig: {name: EPHEMERAL, provisioning: {"
	)

	volume := func(selector string) string {
		return `{kind: UserVolumeConfig, userVolumeConfig: {name: a, provisioning: {diskSelector: {match: '` + selector + `'}, minSize: 1GiB}}}`
	}
	legacyLink := func(fields string) string {
		return "{kind: Config, config: {machine: {network: {interfaces: [{interface: eno1, " + fields + "}]}}}}"
	}

	for name, tc := range map[string]struct{ contract, documents, rule string }{
		"only an MTU":            {contract: "v1.12", documents: mtu, rule: "no-address"},
		"only a dummy address":   {contract: "v1.14", documents: "{kind: DummyLinkConfig, dummyLinkConfig: {name: d0, addresses: [{address: 192.0.2.9/32}]}}", rule: "no-address"},
		"only a virtual IP":      {contract: "v1.13", documents: legacyLink("vip: {ip: 192.0.2.10}"), rule: "no-address"},
		"MTU with DHCP":          {contract: "v1.13", documents: mtu + ", {kind: DHCPv4Config, dhcpv4Config: {name: eno1}}", rule: ""},
		"MTU with legacy DHCP":   {contract: "v1.13", documents: "{kind: LinkConfig, linkConfig: {name: eno2, mtu: 9000}}, " + legacyLink("dhcp: true"), rule: ""},
		"address on a VLAN":      {contract: "v1.13", documents: legacyLink("vlans: [{vlanId: 7, addresses: [192.0.2.9/24]}]"), rule: ""},
		"system disk":            {contract: "v1.12", documents: volume("system_disk && disk.size > 10u * GB"), rule: "no-room"},
		"install disk by name":   {contract: "v1.13", documents: volume(`disk.dev_path == "/dev/sda"`), rule: "no-room"},
		"unattended install":     {contract: "v1.14", documents: volume(`disk.dev_path == "/dev/sda"`), rule: "no-room"},
		"swap":                   {contract: "v1.14", documents: "{kind: SwapVolumeConfig, swapVolumeConfig: {name: a, provisioning: {diskSelector: {match: system_disk}, maxSize: 1GiB}}}", rule: "no-room"},
		"grow is not a limit":    {contract: "v1.13", documents: volume("system_disk") + ", " + ephemeral + "grow: false}}}", rule: "no-room"},
		"all of the disk":        {contract: "v1.13", documents: volume("system_disk") + ", " + ephemeral + "maxSize: 100%}}}", rule: "no-room"},
		"limited EPHEMERAL":      {contract: "v1.13", documents: volume("system_disk") + ", " + ephemeral + "maxSize: 50GiB}}}", rule: ""},
		"EPHEMERAL elsewhere":    {contract: "v1.13", documents: volume("system_disk") + ", " + ephemeral + "diskSelector: {match: '!system_disk'}}}}", rule: ""},
		"another disk can match": {contract: "v1.13", documents: volume(`system_disk || disk.transport == "nvme"`), rule: ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			in := withPatch(t, newHost(t, tc.contract), allowNoRule, "documents: ["+tc.documents+"]")
			if tc.rule == "" {
				g.Expect(renderWarnings(t, in)).NotTo(ContainSubstring("[rule: no-"))

				return
			}

			g.Expect(machineconfig.Render(in)).Error().To(MatchError(And(ContainSubstring("TalosConfigPatch harm"), ofRule(tc.rule))))
			// It is only a warning if the patch allows the rule, or if the machine is already installed.
			g.Expect(renderWarnings(t, withPatch(t, newHost(t, tc.contract), tc.rule, "documents: ["+tc.documents+"]"))).To(ContainSubstring(tc.rule))

			in.FirstInstall = false
			g.Expect(renderWarnings(t, in)).To(ContainSubstring(tc.rule))
		})
	}
}

// A patch that leaves a new host without an IP address only causes a warning if a running node works with the same
// patch. Once that node gets an address from a patch of its own, it no longer shows that the config works, and the
// render fails.
func TestConfigWithoutAnIPAddressOnlyWarnsIfARunningNodesConfigHasNone(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := withPatch(t, newHost(t, "v1.13"), allowNoRule, "documents: [{kind: LinkConfig, linkConfig: {name: eno1, mtu: 9000}}]")

	running := machineconfig.Peer{Machine: in.Machine, TalosConfig: in.TalosConfig}
	running.Machine.Name = "running"
	running.Machine.Labels = map[string]string{infrastructurev1.HostLabel: "h0"}

	in.InUse = map[machineconfig.ObjectKey]bool{{Kind: machineconfig.KindTalosConfigPatch, Name: "harm"}: true}
	in.Joined = []machineconfig.Peer{running}
	g.Expect(renderWarnings(t, in)).To(ofRule("no-address"))

	in.Patches = append(in.Patches, patch(t, "{metadata: {name: h0}, spec: {layer: Machine, clusterName: c1, machineSelector: {matchLabels: {"+
		infrastructurev1.HostLabel+": h0}}, documents: [{kind: LinkConfig, linkConfig: {name: eno1, addresses: [{address: 192.0.2.9/24}]}}]}}"))
	g.Expect(machineconfig.Render(in)).Error().To(MatchError(ofRule("no-address")))
}

// The patch configures a link without an address. That is only a warning for a machine that is not on a TalosHost,
// because its platform may supply one. An ip= kernel argument removes the warning.
func TestConfigWithoutAnIPAddressOnlyWarnsForAMachineWithoutATalosHost(t *testing.T) {
	t.Parallel()

	g := NewWithT(t)
	in := withPatch(t, newHost(t, "v1.13"), allowNoRule, "documents: [{kind: LinkConfig, linkConfig: {name: eno1, mtu: 9000}}]")

	delete(in.Machine.Labels, infrastructurev1.HostLabel)
	g.Expect(renderWarnings(t, in)).To(ofRule("no-address"))

	in.TalosConfig.Spec.Install.ExtraKernelArgs = []string{"ip=192.0.2.9::192.0.2.1:24::eno1"}
	g.Expect(renderWarnings(t, in)).NotTo(ContainSubstring("no-address"))
}

// Pod and service subnets that Kubernetes cannot work with fail the render of a new cluster. Once a node runs with this
// Cluster (InUse), they only cause a warning, so that its machines can still be replaced.
func TestUnusablePodOrServiceSubnetsFailANewClusterButOnlyWarnLater(t *testing.T) {
	t.Parallel()

	for _, tc := range []struct{ contract, pods, services, want string }{
		{contract: "v1.12", pods: "10.244.0.0/25", services: "10.96.0.0/12", want: "smaller than the /24"},
		{contract: "v1.13", pods: "fd00::/32", services: "fd01::/112", want: "more than 16 bits larger"},
		{contract: "v1.13", pods: "10.244.0.0/16", services: "10.96.0.0/29", want: "too small for the cluster DNS"},
		{contract: "v1.13", pods: "10.100.0.0/16", services: "10.96.0.0/12", want: "overlaps"},
		{contract: "v1.14", pods: "10.0.0.0/8", services: "10.96.0.0/12", want: "overlaps"},
	} {
		t.Run(tc.contract, func(t *testing.T) {
			g := NewWithT(t)
			in := newHost(t, tc.contract)
			network := &in.Cluster.Spec.ClusterNetwork
			network.Pods.CIDRBlocks = []string{tc.pods}
			network.Services.CIDRBlocks = []string{tc.services}
			g.Expect(machineconfig.Render(in)).Error().To(MatchError(And(HavePrefix("Base layer: Cluster c1"), ContainSubstring(tc.want), ofRule("cluster-subnets"))))

			in.InUse = map[machineconfig.ObjectKey]bool{{Kind: machineconfig.KindCluster, Name: "c1"}: true}
			g.Expect(renderWarnings(t, in)).To(ContainSubstring(tc.want))
		})
	}
}

// A /25 pod subnet cannot hold the default /24 of a node. It must be accepted if a patch gives each node a /27.
func TestSmallPodSubnetWorksWithASmallerNodeMask(t *testing.T) {
	t.Parallel()

	in := newHost(t, "v1.13")
	in.Cluster.Spec.ClusterNetwork.Pods.CIDRBlocks = []string{"10.244.0.0/25"}
	in = withPatch(t, in, allowNoRule, legacySpec("cluster: {controllerManager: {extraArgs: {node-cidr-mask-size-ipv4: ['27']}}}"))

	NewWithT(t).Expect(renderWarnings(t, in)).NotTo(ContainSubstring("cluster-subnets"))
}

// A rule added by an Ichor upgrade must not block a new worker whose patch may predate the rule. It only warns, unless
// the patch is known to be new: the cluster already knew the rule, a comparable worker runs without the patch, or there
// is no node yet. joined lists the nodes of the cluster.
func TestNewerRuleOnlyWarnsIfNoNodeCanShowThatASettingIsNew(t *testing.T) {
	t.Parallel()

	const rule = "kubelet-sysctl"

	worker := input(t, "v1.13", asWorker)
	worker.FirstInstall = true
	worker.Patches = []*machineconfig.Patch{patch(t, "{metadata: {name: harm}, spec: {layer: Role, clusterName: c1, role: Worker, "+
		legacySpec("machine: {sysctls: {vm.overcommit_memory: '2'}}")+"}}")}

	controlPlane := machineconfig.Peer{Machine: input(t, "v1.13", asControlPlane).Machine, TalosConfig: worker.TalosConfig}
	otherWorker := machineconfig.Peer{Machine: worker.Machine, TalosConfig: worker.TalosConfig}
	poolInstance := machineconfig.Peer{Machine: worker.Machine, TalosConfig: &bootstrapv1.TalosConfig{}}

	for name, tc := range map[string]struct {
		knownRules string
		joined     []machineconfig.Peer
		rejected   bool
	}{
		"no worker is left":                  {knownRules: "", joined: []machineconfig.Peer{controlPlane}, rejected: false},
		"the workers are of a MachinePool":   {knownRules: "", joined: []machineconfig.Peer{controlPlane, poolInstance}, rejected: false},
		"the cluster knew only another rule": {knownRules: "firewall", joined: []machineconfig.Peer{controlPlane}, rejected: false},
		"the cluster knew the rule":          {knownRules: rules.ForNewMachines(), joined: []machineconfig.Peer{controlPlane}, rejected: true},
		"a worker does not run the patch":    {knownRules: "", joined: []machineconfig.Peer{controlPlane, otherWorker}, rejected: true},
		"the cluster has no node":            {knownRules: "", joined: nil, rejected: true},
	} {
		t.Run(name, func(t *testing.T) {
			in := worker
			in.NewerRules = rules.NewerThan(tc.knownRules)
			in.Joined = tc.joined

			if len(tc.joined) > 0 {
				in.InUse = map[machineconfig.ObjectKey]bool{{Kind: machineconfig.KindCluster, Name: "c1"}: true}
			}

			if config, err := machineconfig.Render(in); tc.rejected {
				NewWithT(t).Expect(err).To(MatchError(ofRule(rule)), name)
			} else {
				NewWithT(t).Expect(config, err).To(HaveField("Warnings", ContainElement(ofRule(rule))), name)
			}
		})
	}
}

// A patch breaks the rule kubelet-sysctl, but its accept annotation lists that rule. A new worker may use it unless an
// existing worker runs without this patch, or the nodes have not been read. joined lists the nodes, and inUse the
// patches that they run (nil if unknown).
func TestAcceptedOutageRulePassesANewMachineOnlyIfNoNodeCanShowOtherwise(t *testing.T) {
	t.Parallel()

	worker := input(t, "v1.13", asWorker)
	worker.FirstInstall = true
	worker.Patches = []*machineconfig.Patch{patch(t, "{metadata: {name: harm, annotations: {"+bootstrapv1.AcceptAnnotation+": kubelet-sysctl}}, "+
		"spec: {layer: Role, clusterName: c1, role: Worker, "+legacySpec("machine: {sysctls: {vm.overcommit_memory: '2'}}")+"}}")}

	controlPlane := machineconfig.Peer{Machine: input(t, "v1.13", asControlPlane).Machine, TalosConfig: worker.TalosConfig}
	otherWorker := machineconfig.Peer{Machine: worker.Machine, TalosConfig: worker.TalosConfig}
	noPatch := map[machineconfig.ObjectKey]bool{}
	thePatch := map[machineconfig.ObjectKey]bool{{Kind: machineconfig.KindTalosConfigPatch, Name: "harm"}: true}

	for name, test := range map[string]struct {
		joined   []machineconfig.Peer
		inUse    map[machineconfig.ObjectKey]bool
		rejected bool
	}{
		"the nodes have not been read":   {joined: nil, inUse: nil, rejected: true},
		"the first adopted node":         {joined: nil, inUse: noPatch, rejected: false},
		"the first adopted worker":       {joined: []machineconfig.Peer{controlPlane}, inUse: noPatch, rejected: false},
		"a worker runs the patch":        {joined: []machineconfig.Peer{otherWorker}, inUse: thePatch, rejected: false},
		"a worker runs an earlier patch": {joined: []machineconfig.Peer{otherWorker}, inUse: noPatch, rejected: true},
	} {
		t.Run(name, func(t *testing.T) {
			in := worker
			in.Joined = test.joined
			in.InUse = test.inUse

			_, err := machineconfig.Render(in)
			NewWithT(t).Expect(err != nil).To(Equal(test.rejected), "%v", err)
		})
	}
}
