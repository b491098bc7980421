// SPDX-License-Identifier: Apache-2.0

package assess_test

import (
	"bytes"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/consenttest"
)

const hostLabel = "node.cluster.x-k8s.io/esxi-host"

// onTalos returns a worker with a Talos version and its contract.
func onTalos(talos string) *assess.Subject {
	s := upToDate(bundle)
	s.Node.Version = talos
	s.Input.ClusterConfig.Spec.Talos.Version = talos
	s.Input.Contract = must(version.ParseTalos(talos)).Contract()
	bootWithDesiredConfig(s)

	return s
}

// bootWithDesiredConfig gives the node the config of a new Machine.
func bootWithDesiredConfig(s *assess.Subject) {
	s.Node.Active = must(machineconfig.Render(s.Input)).Bytes
	s.Node.Persistent = nil
}

func fingerprint(s *assess.Subject) string {
	input := s.Input
	input.Running = s.Node.Active

	return must(machineconfig.Fingerprint(input))
}

// expectNoChange requires the running config to be the goal. Another goal would retry a failed change, or cancel a running one.
func expectNoChange(g Gomega, s *assess.Subject) {
	got := assess.Assess(*s)
	g.ExpectWithOffset(1, got.Work.Summary+got.Problem.Message).To(BeEmpty())
	g.ExpectWithOffset(1, got.Goals).To(HaveKeyWithValue(nodeops.KindConfig, nodeops.Goal(nodeops.Digest(string(nodeops.Hash(s.Node.Active))))))
}

// vSphere updates the host label of a Machine whenever its VM moves. That label must affect neither the node's config
// nor the fingerprint of its inputs, or each move would start an operation.
func TestMovingAVirtualMachineChangesNoNode(t *testing.T) {
	g := NewWithT(t)
	s := onTalos(target.Version)
	recorded := fingerprint(s)

	for _, host := range []string{"esx1", "esx2"} {
		s.Input.Machine.Labels = map[string]string{hostLabel: host}
		expectNoChange(g, s)
		g.Expect(fingerprint(s)).To(Equal(recorded))
	}

	s.Input.Machine.Labels["node.cluster.x-k8s.io/pool"] = "gpu" // any other label does change the node
	g.Expect(assess.Assess(*s).Work.Summary).To(And(ContainSubstring("apply config changes"), Not(ContainSubstring("esxi-host"))))
}

// Ichor no longer renders vSphere's host label, but upgrading Ichor must not reconfigure a node that has it. The label
// is removed only once the VM moves to another host, and does not return if the VM moves back.
func TestHostLabelOfAnEarlierReleaseStaysUntilItIsWrong(t *testing.T) {
	for _, talos := range []string{before.Version, target.Version} {
		t.Run(talos, func(t *testing.T) {
			g := NewWithT(t)
			s := onTalos(talos)

			// Earlier releases of Ichor rendered vSphere's host label into the config, like any other label.
			s.Input.Machine.Labels = map[string]string{hostLabel + "-other": "esx1"}
			bootWithDesiredConfig(s)
			s.Node.Active = bytes.ReplaceAll(s.Node.Active, []byte(hostLabel+"-other"), []byte(hostLabel))
			s.Input.Machine.Labels = map[string]string{hostLabel: "esx1"}
			expectNoChange(g, s)

			recorded := fingerprint(s)
			s.Input.Machine.Labels[hostLabel] = "esx2"
			g.Expect(fingerprint(s)).NotTo(Equal(recorded))

			removal := assess.Assess(*s)
			g.Expect(removal.Work.Light()).To(BeTrue(), removal.Work.Summary)

			s.Node.Active = removal.Config
			s.Input.Machine.Labels[hostLabel] = "esx1"
			expectNoChange(g, s)
		})
	}
}

// Tinkerbell replaces the placeholder PROVIDER_ID in the bootstrap data with the real ID. Ichor must not treat that as
// drift, and must keep the ID in later configs. machine is the Machine's provider ID, node is the value in the running
// config, and want is the value in the next config.
func TestSubstitutedProviderIDIsNotDrift(t *testing.T) {
	const id, placeholder = "tinkerbell://tink/host-1.lab", "PROVIDER_ID"

	for name, test := range map[string]struct {
		machine, node, want string
		inSync              bool
	}{
		"provisioned":                   {machine: id, node: id, want: id, inSync: true},
		"booting":                       {machine: "", node: id, want: id, inSync: true},
		"edited by hand":                {machine: id, node: "tinkerbell://tink/other", want: id},
		"damaged by an earlier release": {machine: id, node: placeholder, want: placeholder, inSync: true},
		"another provider":              {machine: "vsphere://1", node: "edited", want: placeholder},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			s := onTalos(before.Version)
			patch(`{kind: Config, config: {machine: {kubelet: {extraArgs: {provider-id: PROVIDER_ID}}}}}`)(s)
			bootWithDesiredConfig(s)

			s.ProviderID = test.machine
			s.Node.Active = bytes.ReplaceAll(s.Node.Active, []byte(placeholder), []byte(test.node))
			g.Expect(assess.Assess(*s).InSync).To(Equal(test.inSync))

			// An unrelated edit makes Ichor render a new config.
			patch(`{kind: Config, config: {machine: {kubelet: {extraArgs: {provider-id: PROVIDER_ID, v: "2"}}}}}`)(s)
			g.Expect(string(assess.Assess(*s).Config)).To(ContainSubstring("provider-id: " + test.want + "\n"))
		})
	}
}

// A vSphere node runs the guest agent, which the new schematic lacks. An upgrade that does not start names the
// consent that allows the loss.
func TestUpgradeThatIsKnownToDropAnExtensionThatTheProviderNeedsStartsOnlyIfAllowed(t *testing.T) {
	const agent = "vmtoolsd-guest-agent"

	allowDropping := func(name string) func(*assess.Subject) {
		return func(s *assess.Subject) {
			s.Annotations = map[string]string{controlplanev1.DropExtensionAnnotation: name}
		}
	}
	accept := func(s *assess.Subject) {
		s.Annotations = consenttest.Accepting(assess.Assess(*s).Problem.Message, s.Input.Machine.Name)
	}
	useSchematicID := func(id string) func(*assess.Subject) {
		return func(s *assess.Subject) {
			s.Input.ClusterConfig.Spec.Talos.Schematic = bootstrapv1.Schematic{}
			s.Input.ClusterConfig.Spec.Talos.SchematicID = id
		}
	}
	pin := func(s *assess.Subject) {
		s.Input.TalosConfig.Spec.Install.Image = "r.example/" + machineconfig.VanillaSchematic + ":" + target.Version
	}

	for name, test := range map[string]struct {
		change func(*assess.Subject)
		starts bool
	}{
		"dropped":               {change: func(*assess.Subject) {}, starts: false},
		"no extensions":         {change: useSchematicID(machineconfig.VanillaSchematic), starts: false},
		"own image without any": {change: pin, starts: false},
		"another one allowed":   {change: allowDropping("tailscale"), starts: false},
		"allowed":               {change: allowDropping(agent), starts: true},
		"accepted":              {change: accept, starts: true},
		"accepted for another image": {change: func(s *assess.Subject) {
			accept(s)
			pin(s)
		}, starts: false},
		"listed": {change: func(s *assess.Subject) {
			s.Input.ClusterConfig.Spec.Talos.Schematic.Extensions[0] = "siderolabs/" + agent
		}, starts: true},
		"no ID, so the node's own": {change: useSchematicID(""), starts: true},
		"unknown schematic":        {change: useSchematicID(strings.Repeat("b", 64)), starts: true},
		"never had it":             {change: func(s *assess.Subject) { s.Node.Extensions = nil }, starts: true},
		"another provider":         {change: func(s *assess.Subject) { s.Input.Cluster.Spec.InfrastructureRef.Kind = "" }, starts: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := onTalos(before.Version)
			s.Node.Schematic = strings.Repeat("a", 64)
			s.Node.Extensions = []string{agent}
			s.Input.Cluster.Spec.InfrastructureRef.Kind = "VSphereCluster"
			s.Input.ClusterConfig.Spec.Talos.Schematic = bootstrapv1.Schematic{Extensions: []string{"siderolabs/iscsi-tools"}}
			raiseTalos(s)
			test.change(s)

			if got := assess.Assess(*s); got.Work.Pending() != test.starts || strings.Contains(got.Problem.Message, "accept drop-extension-") == test.starts {
				t.Errorf("%s: got work %q and problem %q", name, got.Work.Summary, got.Problem.Message)
			}
		})
	}
}

// The hosts of spec.talosAPI.endpoints become certificate SANs of a new node, each listed once. A running node that
// lacks them must not be reconfigured for that. bootWithDesiredConfig makes the node run the config of a new node.
func TestOnlyNewNodesGetTheEndpointsInTheirCertificates(t *testing.T) {
	for _, talos := range []string{before.Version, target.Version} {
		t.Run(talos, func(t *testing.T) {
			g := NewWithT(t)
			s := onTalos(talos)
			s.Input.Machine.ControlPlane = true
			patch(`{kind: Config, config: {machine: {certSANs: [patched.example.com]}}}`)(s)
			bootWithDesiredConfig(s) // as an earlier release did, whatever the endpoints were

			s.Input.ClusterConfig.Spec.TalosAPI.Endpoints = []string{"lb.example.com", "lb.example.com:50001", "[fd00::1]:50000", "patched.example.com"}
			expectNoChange(g, s)

			bootWithDesiredConfig(s) // as a new node
			expectNoChange(g, s)

			for _, host := range []string{"lb.example.com", "fd00::1", "patched.example.com"} {
				g.Expect(strings.Count(string(s.Node.Active), "- "+host+"\n")).To(Equal(1), "%s is listed once", host)
			}
		})
	}
}
