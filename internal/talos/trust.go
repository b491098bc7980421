// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"slices"

	secretsres "github.com/siderolabs/talos/pkg/machinery/resources/secrets"
	"golang.org/x/sync/errgroup"

	"github.com/maesh-dev/ichor/internal/nodeops/carotation"
	"github.com/maesh-dev/ichor/internal/secrets"
)

// Trust reads the CAs that the Talos API of each node works with, over new connections. They may differ from those in the node's config:
// a worker gets its certificate and its accepted CAs from trustd on a control-plane node, and keeps the old ones until trustd responds.
// Source: Talos, internal/app/machined/pkg/controllers/secrets/api.go, which runs in every mode.
func (n *Nodes) Trust(ctx context.Context) map[string]carotation.Trust {
	names := n.Machines()
	results := make([]carotation.Trust, len(names))

	var reads errgroup.Group

	reads.SetLimit(maxConcurrentQueries)

	for i, name := range names {
		reads.Go(func() error { results[i] = n.trustOf(ctx, name); return nil })
	}

	_ = reads.Wait() // errors are part of the results

	all := make(map[string]carotation.Trust, len(names))
	for i, name := range names {
		all[name] = results[i]
	}

	return all
}

// trustOf needs the admin role, because the resource also holds the node's keys.
func (n *Nodes) trustOf(ctx context.Context, machine string) carotation.Trust {
	var trust carotation.Trust

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		return read(ctx, s, secretsres.NewAPI(), func(r *secretsres.API) {
			var cas []byte
			for _, ca := range r.TypedSpec().AcceptedCAs {
				cas = slices.Concat(cas, ca.Crt, []byte("\n"))
			}

			trust.Accepted = secrets.Fingerprints(cas)

			if server := r.TypedSpec().Server; server != nil {
				trust.Issuer = secrets.IssuerOf(server.Crt, cas)
			}
		})
	})
	if err != nil {
		return carotation.Trust{Unreachable: Message(err)}
	}

	return trust
}
