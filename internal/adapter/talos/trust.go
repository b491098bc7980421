// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	"github.com/siderolabs/talos/pkg/machinery/resources/network"
	secretsres "github.com/siderolabs/talos/pkg/machinery/resources/secrets"
	"golang.org/x/sync/errgroup"

	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Trust reads, over new connections, which certificates each node trusts as the given CA, by Machine name.
func (n *Nodes) Trust(ctx context.Context, ca secrets.Subject) map[string]rotation.Trust {
	return readEach(n, func(name string) rotation.Trust { return n.trustOf(ctx, name, ca) })
}

// readEach queries all nodes, and returns the results by Machine name.
func readEach[T any](n *Nodes, read func(machine string) T) map[string]T {
	names := n.Machines()
	results := make([]T, len(names))

	var reads errgroup.Group

	reads.SetLimit(maxConcurrentQueries)

	for i, name := range names {
		reads.Go(func() error { results[i] = read(name); return nil })
	}

	_ = reads.Wait() // errors are part of the results

	all := make(map[string]T, len(names))
	for i, name := range names {
		all[name] = results[i]
	}

	return all
}

// KubeletStarts returns when each node's kubelet was last started, by its own clock. It is zero if that is unknown.
func (n *Nodes) KubeletStarts(ctx context.Context) map[string]time.Time {
	return readEach(n, func(machine string) (started time.Time) {
		_ = n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
			services, err := s.readServices(ctx)
			if i := slices.IndexFunc(services, func(s Service) bool { return s.ID == "kubelet" && s.Running() }); i >= 0 {
				started = services[i].stopped
			}

			return err
		})

		return started
	})
}

// TCPProbes reports whether each node's probe of an address has succeeded.
func (n *Nodes) TCPProbes(ctx context.Context, hostPort string) map[string]bool {
	return readEach(n, func(machine string) (connected bool) {
		_ = n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
			return read(ctx, s, network.NewProbeStatus(network.NamespaceName, "tcp:"+hostPort), func(r *network.ProbeStatus) { connected = r.TypedSpec().Success })
		})

		return connected
	})
}

// trustOf reads what one node trusts. It needs the admin role, because the resources also hold the node's keys.
func (n *Nodes) trustOf(ctx context.Context, machine string, ca secrets.Subject) rotation.Trust {
	var trust rotation.Trust

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if ca == secrets.KubernetesCA {
			return s.readKubernetesTrust(ctx, &trust)
		}

		return s.readTalosTrust(ctx, &trust)
	})
	if err != nil {
		return rotation.Trust{Unreachable: Message(err)}
	}

	return trust
}

// readTalosTrust reads the Talos CAs that a node's API accepts, and the issuer of its certificate. They may differ from
// its config: a worker gets both from trustd on a control-plane node, and keeps the old ones until trustd responds.
// Source: Talos, internal/app/machined/pkg/controllers/secrets/api.go, which runs in every mode.
func (s *session) readTalosTrust(ctx context.Context, trust *rotation.Trust) error {
	return read(ctx, s, secretsres.NewAPI(), func(r *secretsres.API) {
		cas := joinCertificates(r.TypedSpec().AcceptedCAs)
		trust.Accepted = secrets.Fingerprints(cas)

		if server := r.TypedSpec().Server; server != nil {
			trust.Issuer = secrets.IssuerOf(server.Crt, cas)
		}
	})
}

func (s *session) readKubernetesTrust(ctx context.Context, trust *rotation.Trust) error {
	active, err := s.config(ctx, configres.ActiveID)
	if err != nil {
		return err
	}

	config, err := configloader.NewFromBytes(active)
	if err != nil || config.K8sAPIServerCAConfig() == nil {
		return errors.New("failed to read the Kubernetes CAs in its config") // The error may quote the config.
	}

	trust.Accepted = secrets.Fingerprints(joinCertificates(config.K8sAPIServerCAConfig().AcceptedCAs()))

	if kubelet := config.K8sKubeletConfig(); kubelet != nil {
		trust.SignedKubelet, _ = kubelet.ExtraConfig()["serverTLSBootstrap"].(bool)

		for _, value := range kubelet.ExtraArgs()["rotate-server-certificates"] {
			trust.SignedKubelet, _ = strconv.ParseBool(value) // No kubelet starts with another value.
		}
	}

	return nil
}

func joinCertificates(certificates []*x509.PEMEncodedCertificate) (joined []byte) {
	for _, certificate := range certificates {
		joined = slices.Concat(joined, certificate.Crt, []byte("\n"))
	}

	return joined
}
