// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"testing"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
)

// Three restarts normally mark a service as failing. During a boot, however, Talos restarts cri until its sandbox
// namespace exists, so that cause must count only as waiting.
func TestServiceRestartingUntilItsSandboxNamespaceExistsIsNotFailing(t *testing.T) {
	for cause, failing := range map[string]bool{"sandbox namespace not available yet": false, "exit status 1": true} {
		t.Run(cause, func(t *testing.T) {
			event := &machineapi.ServiceEvent{State: "Waiting", Msg: `Error running Process(["/bin/containerd"]), going to restart forever: ` + cause}
			events := &machineapi.ServiceEvents{Events: []*machineapi.ServiceEvent{event, event, event}}

			cri := serviceOf(&machineapi.ServiceInfo{Id: "cri", State: "Waiting", Events: events})
			if cri.failing() != failing || cri.Problem() != "service cri is waiting" {
				t.Errorf("%s: failing is %t, and the problem is %q", cause, cri.failing(), cri.Problem())
			}
		})
	}
}
