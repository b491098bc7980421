// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"time"

	"github.com/cosi-project/runtime/pkg/safe"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
	"k8s.io/apimachinery/pkg/util/wait"
)

const (
	vipTimeout      = 10 * time.Second
	vipPollInterval = 200 * time.Millisecond
)

// releaseVIP makes a node that holds a Talos virtual IP hand it to another one. The election runs in etcd, so a node that has left etcd
// cannot resign, and the address stays down until its 60-second lease expires.
//
// Talos has no API for resigning, but resigns when the status of the API server pod disappears, and restarting the kubelet clears that
// status without stopping any pod. The node then rejoins at the end of the election queue.
// Source: Talos, internal/app/machined/pkg/controllers, network/operator/vip.go and k8s/kubelet_static_pod.go.
func (s *session) releaseVIP(ctx context.Context) error {
	return s.call(ctx, vipTimeout, func(ctx context.Context) error {
		if held, err := s.holdsVIP(ctx); !held {
			return err
		}

		if _, err := s.conn.machine.ServiceRestart(ctx, &machineapi.ServiceRestartRequest{Id: "kubelet"}); err != nil {
			return err
		}

		return wait.PollUntilContextCancel(ctx, vipPollInterval, true, func(ctx context.Context) (bool, error) {
			held, err := s.holdsVIP(ctx)

			return !held, err
		})
	})
}

func (s *session) holdsVIP(ctx context.Context) (bool, error) {
	operators, err := safe.StateListAll[*network.OperatorSpec](ctx, s.conn.state)
	if err != nil {
		return false, err
	}

	addresses, err := safe.StateListAll[*network.AddressStatus](ctx, s.conn.state)
	if err != nil {
		return false, err
	}

	for configured := range operators.All() {
		for address := range addresses.All() {
			if spec := configured.TypedSpec(); spec.Operator == network.OperatorVIP && spec.VIP.IP == address.TypedSpec().Address.Addr() {
				return true, nil
			}
		}
	}

	return false, nil
}
