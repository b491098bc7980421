// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"os"
	"os/exec"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/test/framework/tier"
)

// hasNoRoute is true only if the manager's host has no route to a Machine's IP addresses. To see both results for
// 127.0.0.1, the test runs itself again in a new network namespace, whose only link is down.
func TestLossOfTheRouteToANodeIsDetected(t *testing.T) {
	const offlineVariable = "ICHOR_TEST_OFFLINE"

	g := NewWithT(t)
	machine := &clusterv1.Machine{}
	offline := os.Getenv(offlineVariable) != ""

	machine.Status.Addresses = clusterv1.MachineAddresses{{Address: "node"}}
	g.Expect(hasNoRoute(machine)).To(BeFalse(), "a name says nothing about routes")

	machine.Status.Addresses = append(machine.Status.Addresses, clusterv1.MachineAddress{Address: "127.0.0.1"})
	g.Expect(hasNoRoute(machine)).To(Equal(offline))

	if offline {
		return
	}

	if err := exec.CommandContext(t.Context(), "unshare", "-rn", "true").Run(); err != nil {
		tier.Missing(t, "unshare cannot create a network namespace: "+err.Error())
	}

	output, err := exec.CommandContext(t.Context(), "unshare", "-rn", "env", offlineVariable+"=true", os.Args[0], "-test.v", "-test.run", t.Name()).CombinedOutput()
	g.Expect(err).NotTo(HaveOccurred(), string(output))
	g.Expect(string(output)).To(ContainSubstring("--- PASS: " + t.Name()))
}
