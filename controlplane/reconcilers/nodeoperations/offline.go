// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// sampledWorkers is how many workers are queried besides the control plane, to tell its outage from that of the manager's network.
const sampledWorkers = 2

// nothingResponds reports whether nothing in the cluster responds. It stays true until the executors have had time to poll their nodes again.
func (s *scope) nothingResponds(ctx context.Context, v *clusterView, endpointFails bool) bool {
	if endpointFails && !s.anyNodeResponds(ctx, v) {
		s.shared.lastNoResponse = s.Clock.Now()
	}

	return s.Clock.Since(s.shared.lastNoResponse) < s.PollInterval
}

func (s *scope) anyNodeResponds(ctx context.Context, v *clusterView) bool {
	ctx, cancel := context.WithTimeout(ctx, s.OperationTiming.Tolerance)
	defer cancel()

	var (
		responded atomic.Bool
		queries   sync.WaitGroup
		workers   int
	)

	for i := range v.Machines {
		m := &v.Machines[i]
		if !m.ControlPlane {
			workers++
		}

		if m.ControlPlane || workers <= sampledWorkers {
			queries.Go(func() {
				if _, err := s.nodes.Probe(ctx, m.Name); err == nil {
					responded.Store(true)
					cancel()
				}
			})
		}
	}

	queries.Wait()

	return responded.Load()
}

// hasNoRoute reports whether the kernel has a route to none of the Machine's IP addresses. Connecting a UDP socket sends no packet.
func hasNoRoute(machine *clusterv1.Machine) bool {
	var routed []bool

	for _, address := range machine.Status.Addresses {
		if ip, err := netip.ParseAddr(address.Address); err == nil {
			socket, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 1)))
			if routed = append(routed, !errors.Is(err, syscall.ENETUNREACH)); err == nil {
				_ = socket.Close()
			}
		}
	}

	return len(routed) > 0 && !slices.Contains(routed, true)
}
