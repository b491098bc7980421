// SPDX-License-Identifier: Apache-2.0

package talos_test

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// At most six addresses of a Machine are tried. This one has eight, all unreachable, so the error must mention the
// other two and the setting that selects addresses.
func TestErrorMentionsUntriedAddresses(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	m := talos.Machine{Name: "m", ControlPlane: true}

	for i := range 8 {
		m.Addresses = append(m.Addresses, clusterv1.MachineAddress{Type: clusterv1.MachineInternalIP, Address: fmt.Sprintf("127.254.254.%d", i+1)})
	}

	err := w.open(m).Observe(w.ctx)["m"].Err
	w.Expect(err).To(MatchError(talos.ErrUnreachable))
	w.Expect(err).To(MatchError(ContainSubstring("; routes not tried: 2 (spec.talosAPI.cidrs")))
}

// A Machine without addresses in its status is dialed at its last known address, which is recorded with its Node name
// and system UUID. The address may have been reassigned, so the responding node must match that record. moved builds
// such a Machine from a name, a UUID and the node now at the address.
func TestLastKnownAddressLeadsOnlyToTheSameNode(t *testing.T) {
	t.Parallel()

	w := newWorld(t, talos.Options{})
	w.growBare(2)
	one, two := w.nodes[0], w.nodes[1]

	// A move has dropped the Machine's status.
	moved := func(name, uuid string, at *talossim.Node) talos.Machine {
		return talos.Machine{Name: "m", ControlPlane: true, LastKnown: fmt.Sprintf(
			`{"nodeName":%q,"systemUUID":%q,"addresses":[{"type":"InternalIP","address":%q}]}`, name, uuid, at.Address())}
	}
	reach := func(m talos.Machine) error { return w.open(m).Observe(w.ctx)["m"].Err }

	w.Expect(reach(moved("cp1", one.UUID(), one))).To(Succeed())
	w.Expect(reach(moved("cp1", "", one))).To(Succeed())
	w.Expect(reach(moved("", "", one))).To(MatchError(talos.ErrNoAddress))
	w.Expect(reach(moved("cp1", two.UUID(), two))).To(MatchError(talos.ErrAnotherNode), "a clone")
	w.Expect(reach(moved("cp1", one.UUID(), w.boot(talossim.NodeOptions{Name: "blank"}, nil)))).To(MatchError(talos.ErrNoAddress))

	// Another machine has taken over the address and the Node.
	replaced := moved("cp2", one.UUID(), two)
	replaced.NodeName = "cp2"
	replaced.SystemUUID = two.UUID()
	w.Expect(replaced.NextLastKnown([]corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: two.Address()}})).To(Equal(replaced.LastKnown))
	w.Expect(w.open(replaced).ShutDown(w.ctx, "m", time.Now())).To(MatchError(talos.ErrAnotherNode))

	seen := w.open(replaced, machineOf(two)).Observe(w.ctx)
	w.Expect(seen["m"].Err).To(MatchError(talos.ErrNoAddress))
	w.Expect(seen["cp2"].Err).NotTo(HaveOccurred(), "a record must not take an address from its new owner")
}

// The Talos API endpoint lb.invalid is a load balancer that leads to the node backend, through which cp1 is observed.
// Node certificates do not name the endpoint, so any control-plane node of this cluster is accepted. A worker or a node
// of another cluster is not.
func TestEndpointNeedsOnlyTheCertificateOfAControlPlaneNode(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		cluster string
		kind    machine.Type
		want    OmegaMatcher
	}{
		"control plane":   {"v1.14", machine.TypeControlPlane, Succeed()},
		"worker":          {"v1.14", machine.TypeWorker, MatchError(talos.ErrForeign)},
		"another cluster": {"other", machine.TypeControlPlane, MatchError(talos.ErrOtherCA)},
	} {
		t.Run(name, func(t *testing.T) {
			var backend *talossim.Node

			w := newWorld(t, talos.Options{Dial: func(ctx context.Context, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "tcp", backend.Address()+":50000")
			}})
			w.growBare(1)
			w.use(test.cluster)
			backend = w.start("backend", test.kind)
			w.use("v1.14")

			m := machineOf(backend)
			m.ControlPlane = test.kind.IsControlPlane()
			nodes := w.client().Nodes(talos.Reach{API: bootstrapv1.TalosAPISpec{Endpoints: []string{"lb.invalid"}}}, append(w.machines(), m))
			w.Eventually(func() error { return nodes.Observe(w.ctx, "cp1")["cp1"].Err }, waitTimeout).Should(test.want)
		})
	}
}
