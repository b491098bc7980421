// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"runtime"
	"syscall"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

func TestLossOfTheRouteToANodeIsDetected(t *testing.T) {
	g, machine := NewWithT(t), &clusterv1.Machine{}

	machine.Status.Addresses = clusterv1.MachineAddresses{{Address: "node"}}
	g.Expect(hasNoRoute(machine)).To(BeFalse(), "a name says nothing about routes")

	machine.Status.Addresses = append(machine.Status.Addresses, clusterv1.MachineAddress{Address: "127.0.0.1"})
	g.Expect(hasNoRoute(machine)).To(BeFalse())

	// The thread ends with the test, because it stays locked. The only link of its new network namespace is down.
	runtime.LockOSThread()

	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		t.Skip("a network namespace needs root:", err)
	}

	g.Expect(hasNoRoute(machine)).To(BeTrue())
}
