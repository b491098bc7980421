// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"crypto/rand"
	"strings"

	timeapi "github.com/siderolabs/talos/pkg/machinery/api/time"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
	timeres "github.com/siderolabs/talos/pkg/machinery/resources/time"
	"google.golang.org/grpc/codes"

	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// noSuchHost is in the error of a query for which a DNS server responded that the name does not exist.
const noSuchHost = "no such host"

// queryTime makes the node resolve and query a time server. It returns the raw error, because callers treat a timeout
// as a result. Source: Talos, internal/app/machined/internal/server/v1alpha1/v1alpha1_time.go.
func (s *session) queryTime(ctx context.Context, server string) error {
	_, err := timeapi.NewTimeServiceClient(s.conn.grpc).TimeCheck(s.outgoing(ctx), &timeapi.TimeRequest{Server: server})

	return err
}

// CheckTimeServers tests whether one of a node's time servers responds to it before ctx expires. Talos' own status
// cannot show that: once synchronized, it stays so until the next boot.
func (n *Nodes) CheckTimeServers(ctx context.Context, machine string) (health.Check, error) {
	return n.check(ctx, machine, func(ctx context.Context, s *session) (health.Check, error) {
		disabled := false
		servers := &network.TimeServerStatusSpec{}

		if err := read(ctx, s, timeres.NewStatus(), func(r *timeres.Status) { disabled = r.TypedSpec().SyncDisabled }); err != nil || disabled {
			return health.Skips("time synchronization is disabled"), err
		}

		status := network.NewTimeServerStatus(network.NamespaceName, network.TimeServerID)
		if err := read(ctx, s, status, func(r *network.TimeServerStatus) { servers = r.TypedSpec() }); err != nil || len(servers.NTPServers) == 0 {
			return health.Skips("it has no time server"), err
		}

		results := make(chan error, len(servers.NTPServers))
		for _, server := range servers.NTPServers {
			go func() { results <- s.queryTime(ctx, server) }()
		}

		anyResolves := false

		for range servers.NTPServers {
			err := <-results
			if err == nil {
				return health.Check{}, nil
			}

			anyResolves = anyResolves || !strings.Contains(err.Error(), noSuchHost)
		}

		if servers.UseNTS && anyResolves {
			return health.Skips("its time servers use NTS, which the Talos API cannot query"), nil
		}

		return health.Fails("no time server responds (%s), so etcd and the kubelet would not start after a reboot", prose.Names(servers.NTPServers)), nil
	})
}

// CheckResolver tests whether a DNS server responds to a node before ctx expires. It makes the node resolve a random
// invalid name, which no cache has, by querying that as a time server. "No such host" is a response.
func (n *Nodes) CheckResolver(ctx context.Context, machine string) (health.Check, error) {
	return n.check(ctx, machine, func(ctx context.Context, s *session) (health.Check, error) {
		switch err := s.queryTime(ctx, "ichor-"+strings.ToLower(rand.Text())+".invalid."); {
		case err == nil || strings.Contains(err.Error(), noSuchHost):
			return health.Check{}, nil
		case codeOf(err) == codes.Unimplemented:
			return health.Check{}, err
		default:
			return health.Fails("no DNS server responds to the node"), nil
		}
	})
}
