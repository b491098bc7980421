// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/cosi-project/runtime/pkg/state"
	. "github.com/onsi/gomega"
	runtimeres "github.com/siderolabs/talos/pkg/machinery/resources/runtime"
	"github.com/siderolabs/talos/pkg/machinery/role"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

// ofNodes matches the stack traces of goroutines that were started by the simulator or by its nodes' servers.
var ofNodes = regexp.MustCompile(`test/sim/talossim\.\(|grpc\.\(\*Server\)`)

// leftovers returns the nodes' goroutines that are still running.
func leftovers() []string {
	buffer := make([]byte, 1<<20)
	for n := len(buffer); n == len(buffer); {
		buffer = make([]byte, 2*len(buffer))
		n = runtime.Stack(buffer, true)
		buffer = buffer[:min(n+1, len(buffer))]
	}
	var found []string
	for stack := range strings.SplitSeq(string(buffer), "\n\n") {
		if ofNodes.MatchString(stack) {
			found = append(found, stack)
		}
	}
	return found
}

// The simulation is closed with open streams, proxied calls, an unresponsive node and a running reboot.
func TestCloseLeaksNoGoroutines(t *testing.T) {
	s := newSubject(t, subjectOptions{worker: true, controlPlanes: 3})
	s.Expect(s.as(role.Reader).COSI.Watch(s.ctx, runtimeres.NewMachineStatus().Metadata(), make(chan state.Event, 100))).To(Succeed())
	c, ctx := throughControlPlane(s, role.Admin)
	_, err := c.Version(ctx)
	s.Expect(err).NotTo(HaveOccurred())
	s.nodes[1].SetFaults(talossim.Faults{BlackHole: true})
	s.nodes[2].SetFaults(talossim.Faults{EtcdNeverStarts: true})
	s.Expect(s.as(role.Operator).Reboot(s.ctx)).To(Succeed())
	s.Expect(leftovers()).NotTo(BeEmpty(), "the test looks for the wrong thing")
	s.Expect(s.world.Close()).To(Succeed())
	s.Eventually(leftovers, wait, "20ms").Should(BeEmpty())
}
