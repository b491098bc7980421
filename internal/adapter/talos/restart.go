// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
)

// restartTimeout allows for a kubelet that has to be killed.
const restartTimeout = 30 * time.Second

// RestartKubelet restarts a node's kubelet, which stops no pod.
func (n *Nodes) RestartKubelet(ctx context.Context, machine string) error {
	return n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error { return s.call(ctx, restartTimeout, s.restartKubelet) })
}

func (s *session) restartKubelet(ctx context.Context) error {
	_, err := s.conn.machine.ServiceRestart(ctx, &machineapi.ServiceRestartRequest{Id: "kubelet"})

	return err
}
