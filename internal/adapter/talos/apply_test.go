// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"context"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// Confirm needs a new connection, so that a firewall that locks the manager out never becomes permanent. That must also
// hold for a worker that is reached through a control-plane node, which keeps its old connection to the worker.
func TestTryModeConfigIsConfirmedThroughATalosEndpoint(t *testing.T) {
	const (
		block = "apiVersion: v1alpha1\nkind: NetworkDefaultActionConfig\ningress: block\n"
		allow = "apiVersion: v1alpha1\nkind: NetworkRuleConfig\nname: apid\nportSelector: {ports: [50000], protocol: tcp}\ningress: [{subnet: 127.0.0.0/8}]\n"
	)

	w := newWorld(t, talos.Options{})
	w.growBare(1)

	worker := w.start("w1", machine.TypeWorker)
	reach := talos.Reach{API: bootstrapv1.TalosAPISpec{Endpoints: []string{w.nodes[0].Address()}}}
	target := machineOf(worker)
	target.ControlPlane = false
	nodes := w.client().Nodes(reach, []talos.Machine{target})

	try := func(patches ...string) []byte {
		config := w.config(machine.TypeWorker, patches...)
		w.Expect(nodes.Try(w.ctx, "w1", config, nil, waitTimeout, talos.Once{BootID: worker.BootID(), Claim: func(context.Context) error { return nil }})).To(Succeed())

		node, err := nodes.Probe(w.ctx, "w1")
		w.Expect(err).NotTo(HaveOccurred(), "the endpoint reuses its connection")

		return node.Active
	}

	admitsAPID := try(block, allow)
	w.Expect(nodes.Confirm(w.ctx, "w1", []byte("another config"))).To(MatchError(talos.ErrNotReady), "only the config in try mode is confirmed")
	w.Expect(nodes.Confirm(w.ctx, "w1", admitsAPID)).To(Succeed())
	w.Expect(worker.Config()).To(Equal(admitsAPID))

	w.Expect(nodes.Confirm(w.ctx, "w1", try(block))).To(MatchError(talos.ErrUnreachable))
	w.Expect(worker.Config()).To(Equal(admitsAPID))
}

// The node boots a unified kernel image (UKI), and its EPHEMERAL volume has a TPM key and a node ID key. If the TPM
// fails at the next boot, the other key still opens the volume, and the probe must report one key that could not be
// synchronized.
func TestProbeReportsUKIBootAndFailedDiskEncryptionKeySyncs(t *testing.T) {
	w := newWorld(t, talos.Options{})

	config := w.config(machine.TypeControlPlane,
		"apiVersion: v1alpha1\nkind: VolumeConfig\nname: EPHEMERAL\nencryption: {provider: luks2, keys: [{slot: 0, tpm: {}}, {slot: 1, nodeID: {}}]}\n")

	n := w.boot(talossim.NodeOptions{Name: "cp1", UKI: true}, config)
	w.Expect(w.open(machineOf(n)).Probe(w.ctx, "cp1")).To(And(HaveField("UKI", true), HaveField("FailedKeySyncs", BeEmpty())))

	n.SetFaults(talossim.Faults{TPMFails: true})
	w.Expect(n.Crash(w.ctx)).To(Succeed())
	w.Expect(w.open(machineOf(n)).Probe(w.ctx, "cp1")).To(HaveField("FailedKeySyncs", map[string]int{"EPHEMERAL": 1}))
}

// After Sharing, consecutive calls to a node use one connection, until a call fails or stop is called. Each new
// connection begins with a Version call, which the test counts.
func TestSharedConnectionIsReusedPerNodeUntilACallFails(t *testing.T) {
	w := newWorld(t, talos.Options{})
	w.growBare(2)

	first, second := w.nodes[0], w.nodes[1]
	nodes, stop := w.open().Sharing()
	connections := func(n *talossim.Node) int { return n.CallCount("Version") }

	probed, err := nodes.Probe(w.ctx, "cp1")
	w.Expect(err).NotTo(HaveOccurred())
	w.Expect(nodes.Confirm(w.ctx, "cp1", probed.Active)).To(Succeed())
	w.Expect(connections(first)).To(Equal(1))

	w.Expect(nodes.Probe(w.ctx, "cp2")).To(HaveField("BootID", second.BootID()), "another Machine needs its own connection")

	w.Expect(nodes.Confirm(w.ctx, "cp1", []byte("another config"))).To(MatchError(talos.ErrNotReady))
	w.Expect(nodes.Confirm(w.ctx, "cp1", probed.Active)).To(Succeed())
	w.Expect(connections(first)).To(Equal(2), "a failed call closes the connection")

	// Without sharing, each call opens its own connection.
	stop()
	w.Expect(nodes.Confirm(w.ctx, "cp1", probed.Active)).To(Succeed())
	w.Expect(nodes.Confirm(w.ctx, "cp1", probed.Active)).To(Succeed())
	w.Expect(connections(first)).To(Equal(4))
}

// If a Machine's Node name is known, that name identifies the node, so a probe on a shared connection skips the
// requests for its hostname and system UUID. A later Inspect on the same connection must still return them.
func TestSharedConnectionReadsTheDetailsOfANamedNodeOnlyWhenTheyAreNeeded(t *testing.T) {
	w := newWorld(t, talos.Options{})
	w.growBare(1)

	node := w.nodes[0]
	named := machineOf(node)
	named.NodeName = node.Name()

	callsToProbe := func(nodes *talos.Nodes) int {
		before := len(node.Calls())
		w.Expect(nodes.Probe(w.ctx, "cp1")).To(HaveField("NodeName", "cp1"))

		return len(node.Calls()) - before
	}

	nodes, stop := w.open(named).Sharing()
	defer stop()

	unnamed := named
	unnamed.NodeName = ""

	w.Expect(callsToProbe(nodes)).To(BeNumerically("<", callsToProbe(w.open(unnamed))))
	w.Expect(nodes.Inspect(w.ctx, "cp1")).To(And(HaveField("Hostname", "cp1"), HaveField("SystemUUID", Not(BeEmpty()))))
}

// Try applies a config only to the boot that Once names. It must notice a reboot even if the connection survived it,
// and fail before Claim records the call.
func TestTryModeApplyOnASharedConnectionFailsIfTheNodeRebooted(t *testing.T) {
	w := newWorld(t, talos.Options{})
	w.growBare(1)

	worker := w.start("w1", machine.TypeWorker)
	target := machineOf(worker)
	target.ControlPlane = false

	// Reach the worker through a control-plane node, so that the client's connection stays open while the worker reboots.
	reach := talos.Reach{API: bootstrapv1.TalosAPISpec{Endpoints: []string{w.nodes[0].Address()}}}
	nodes, stop := w.client().Nodes(reach, []talos.Machine{target}).Sharing()

	defer stop()

	probed, err := nodes.Probe(w.ctx, "w1")
	w.Expect(err).NotTo(HaveOccurred())
	w.Expect(worker.Crash(w.ctx)).To(Succeed())

	claimed := false
	once := talos.Once{BootID: probed.BootID, Claim: func(context.Context) error { claimed = true; return nil }}

	w.Expect(nodes.Try(w.ctx, "w1", probed.Active, nil, waitTimeout, once)).NotTo(Succeed())
	w.Expect(claimed).To(BeFalse())
}

// The probe must report the schematic of the image that the node is running, not of the one last installed. It changes
// only with a reboot (Crash) after the upgrade, and changes back when the node boots its previous entry.
func TestProbeReportsTheImageOfEachBoot(t *testing.T) {
	t.Parallel()

	first, second := strings.Repeat("a", 64), strings.Repeat("b", 64)
	installer := func(schematic string) string { return "factory.talos.dev/metal-installer/" + schematic + ":v1.14.1" }

	w := newWorld(t, talos.Options{})
	w.growBare(1)

	node := w.boot(talossim.NodeOptions{Name: "w1", Image: installer(first)}, w.config(machine.TypeWorker))
	worker := machineOf(node)
	worker.ControlPlane = false
	nodes := w.open(machineOf(w.nodes[0]), worker)
	once := talos.Once{BootID: node.BootID(), Claim: func(context.Context) error { return nil }}

	runs := func(schematic string) {
		w.Eventually(nodes.Probe, waitTimeout, "20ms").WithArguments(w.ctx, "w1").Should(HaveField("NotReady", ""))
		w.Expect(nodes.Probe(w.ctx, "w1")).To(HaveField("Schematic", schematic))
	}

	runs(first)
	w.Expect(nodes.InstallUpgrade(w.ctx, "w1", installer(second), "v1.14.1", once)).To(Succeed())
	runs(first)
	w.Expect(node.Crash(w.ctx)).To(Succeed())
	runs(second)
	w.Expect(node.BootOtherEntry(w.ctx)).To(Succeed())
	runs(first)
}
