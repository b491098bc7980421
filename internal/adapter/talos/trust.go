// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	configres "github.com/siderolabs/talos/pkg/machinery/resources/config"
	secretsres "github.com/siderolabs/talos/pkg/machinery/resources/secrets"
	"golang.org/x/sync/errgroup"

	"github.com/maesh-dev/ichor/internal/core/nodeops/carotation"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// Trust reads, over new connections, which certificates each node trusts as the given CA, by Machine name.
func (n *Nodes) Trust(ctx context.Context, ca secrets.CA) map[string]carotation.Trust {
	names := n.Machines()
	results := make([]carotation.Trust, len(names))

	var reads errgroup.Group

	reads.SetLimit(maxConcurrentQueries)

	for i, name := range names {
		reads.Go(func() error { results[i] = n.trustOf(ctx, name, ca); return nil })
	}

	_ = reads.Wait() // errors are part of the results

	all := make(map[string]carotation.Trust, len(names))
	for i, name := range names {
		all[name] = results[i]
	}

	return all
}

// trustOf reads what one node trusts. It needs the admin role, because the resources also hold the node's keys.
func (n *Nodes) trustOf(ctx context.Context, machine string, ca secrets.CA) carotation.Trust {
	var trust carotation.Trust

	err := n.operate(ctx, machine, admin, func(ctx context.Context, s *session) error {
		if ca == secrets.KubernetesCA {
			return s.readKubernetesTrust(ctx, &trust)
		}

		return s.readTalosTrust(ctx, &trust)
	})
	if err != nil {
		return carotation.Trust{Unreachable: Message(err)}
	}

	return trust
}

// readTalosTrust reads the Talos CAs that a node's API accepts, and the issuer of its certificate. They may differ from
// its config: a worker gets both from trustd on a control-plane node, and keeps the old ones until trustd responds.
// Source: Talos, internal/app/machined/pkg/controllers/secrets/api.go, which runs in every mode.
func (s *session) readTalosTrust(ctx context.Context, trust *carotation.Trust) error {
	return read(ctx, s, secretsres.NewAPI(), func(r *secretsres.API) {
		cas := joinCertificates(r.TypedSpec().AcceptedCAs)
		trust.Accepted = secrets.Fingerprints(cas)

		if server := r.TypedSpec().Server; server != nil {
			trust.Issuer = secrets.IssuerOf(server.Crt, cas)
		}
	})
}

func (s *session) readKubernetesTrust(ctx context.Context, trust *carotation.Trust) error {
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
