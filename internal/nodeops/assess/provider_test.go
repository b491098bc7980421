// SPDX-License-Identifier: Apache-2.0

package assess_test

import (
	"bytes"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"

	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/nodeops/assess"
	"github.com/maesh-dev/ichor/internal/version"
)

const hostLabel = "node.cluster.x-k8s.io/esxi-host"

// onTalos returns a worker with a Talos version and its contract.
func onTalos(talos string) *assess.Subject {
	s := upToDate(must(secrets.NewBundle(secrets.NewFixedClock(now), config.TalosVersion1_13, secrets.WithECDSAServiceAccountKey())))
	s.Node.Version, s.Input.ClusterConfig.Spec.Talos.Version = talos, talos
	s.Input.Contract = must(version.ParseTalos(talos)).Contract()
	boot(s)

	return s
}

// boot gives the node the config of a new Machine.
func boot(s *assess.Subject) {
	s.Node.Active, s.Node.Persistent = must(machineconfig.Render(s.Input)).Bytes, nil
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
	g.ExpectWithOffset(1, got.Goals).To(HaveKeyWithValue(nodeops.KindConfig, nodeops.Digest(nodeops.Hash(s.Node.Active))))
}

func TestMovingAVirtualMachineChangesNoNode(t *testing.T) {
	g, s := NewWithT(t), onTalos(target.Version)
	recorded := fingerprint(s)

	for _, host := range []string{"esx1", "esx2"} {
		s.Input.Machine.Labels = map[string]string{hostLabel: host}
		expectNoChange(g, s)
		g.Expect(fingerprint(s)).To(Equal(recorded))
	}

	s.Input.Machine.Labels["node.cluster.x-k8s.io/pool"] = "gpu"
	g.Expect(assess.Assess(*s).Work.Summary).To(And(ContainSubstring("apply config changes"), Not(ContainSubstring("esxi-host"))))
}

func TestHostLabelOfAnEarlierReleaseStaysUntilItIsWrong(t *testing.T) {
	for _, talos := range []string{before.Version, target.Version} {
		g, s := NewWithT(t), onTalos(talos)

		// Earlier releases rendered it like any other label.
		s.Input.Machine.Labels = map[string]string{hostLabel + "-other": "esx1"}
		boot(s)
		s.Node.Active = bytes.ReplaceAll(s.Node.Active, []byte(hostLabel+"-other"), []byte(hostLabel))
		s.Input.Machine.Labels = map[string]string{hostLabel: "esx1"}
		expectNoChange(g, s)

		recorded := fingerprint(s)
		s.Input.Machine.Labels[hostLabel] = "esx2"
		g.Expect(fingerprint(s)).NotTo(Equal(recorded))

		removal := assess.Assess(*s)
		g.Expect(removal.Work.Light()).To(BeTrue(), removal.Work.Summary)

		s.Node.Active, s.Input.Machine.Labels[hostLabel] = removal.Config, "esx1"
		expectNoChange(g, s)
	}
}

func TestSubstitutedProviderIDIsNotDrift(t *testing.T) {
	const id, placeholder = "tinkerbell://tink/host-1.lab", "PROVIDER_ID"

	for name, test := range map[string]struct{ machine, node, want string }{
		"provisioned":                   {id, id, id},
		"booting":                       {"", id, id},
		"edited by hand":                {id, "tinkerbell://tink/other", id},
		"damaged by an earlier release": {id, placeholder, placeholder},
		"another provider":              {"vsphere://1", "edited", placeholder},
	} {
		t.Run(name, func(t *testing.T) {
			g, s := NewWithT(t), onTalos(before.Version)
			patch(`{kind: Config, config: {machine: {kubelet: {extraArgs: {provider-id: PROVIDER_ID}}}}}`)(s)
			boot(s)

			s.ProviderID, s.Node.Active = test.machine, bytes.ReplaceAll(s.Node.Active, []byte(placeholder), []byte(test.node))
			g.Expect(assess.Assess(*s).InSync).To(Equal(test.node == test.want))

			patch(`{kind: Config, config: {machine: {kubelet: {extraArgs: {provider-id: PROVIDER_ID, v: "2"}}}}}`)(s)
			g.Expect(string(assess.Assess(*s).Config)).To(ContainSubstring("provider-id: " + test.want + "\n"))
		})
	}
}
