// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"errors"
	"math"
	"net/url"
	"slices"
	"time"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/gen/xslices"
	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"

	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// probeInterval is how often a node tests a new endpoint.
const probeInterval = 5 * time.Second

// overlap is what a config accepts besides the bundle and the endpoint in use, while one of them is replaced. Its JSON is
// part of the fingerprint.
type overlap struct {
	Endpoint             apiendpoint.Overlap `json:",omitzero"`
	EtcdCA, AggregatorCA []byte              `json:",omitempty"`
	ServiceAccountKey    []byte              `json:",omitempty"`
	EncryptionKeys       []secrets.Value     `json:",omitempty"`
}

func overlapOf(in *Input) overlap {
	return overlap{
		Endpoint: apiendpoint.Of(in.Cluster).Overlap(),
		EtcdCA:   in.Rotation.AcceptedFor(secrets.EtcdCA), AggregatorCA: in.Rotation.AcceptedFor(secrets.AggregatorCA),
		ServiceAccountKey: in.Rotation.Others[secrets.ServiceAccountKey].Key, EncryptionKeys: in.Rotation.DecryptionKeys(),
	}
}

// addTo returns the base config with the overlap. A second key or issuer needs a document of Talos 1.14, which then
// replaces the legacy field.
func (o overlap) addTo(base machineryconfig.Provider, in *Input) (machineryconfig.Provider, error) {
	var added []config.Document

	if o.Endpoint.Probed {
		probe := network.NewTCPProbeConfigV1Alpha1(apiendpoint.ProbeName)
		probe.TCPEndpoint = apiendpoint.Parse(o.Endpoint.Accepted).String()
		probe.ProbeInterval = probeInterval

		// Talos then reports only a success. A failure would make the node not ready, and restart its static pods.
		// Source: Talos, controllers/network/status.go.
		probe.ProbeFailureThreshold = math.MaxInt32
		added = append(added, probe)
	}

	if in.Machine.ControlPlane {
		o.acceptCAs(base)
		o.acceptName(base)

		account, err := o.acceptTokens(base)
		if err != nil {
			return nil, clusterError(in, "", err)
		}

		added = slices.Concat(added, account, o.acceptEncrypted(base, in.Bundle))
	}

	if len(added) == 0 {
		return base, nil
	}

	return container.New(append(base.Documents(), added...)...)
}

// acceptCAs uses that Talos signs with the first certificate of a CA, and writes them all to the file of trusted ones.
// Source: Talos, controllers/etcd/pki.go and controllers/k8s/render_secrets_static_pod.go.
func (o overlap) acceptCAs(base machineryconfig.Provider) {
	with := func(ca *x509.PEMEncodedCertificateAndKey, other []byte) *x509.PEMEncodedCertificateAndKey {
		return &x509.PEMEncodedCertificateAndKey{Crt: slices.Concat(ca.Crt, []byte("\n"), other), Key: ca.Key}
	}

	legacy := base.RawV1Alpha1().ClusterConfig
	if len(o.EtcdCA) > 0 {
		legacy.EtcdConfig.RootCA = with(legacy.EtcdConfig.RootCA, o.EtcdCA)
	}

	switch document, found := merge.Find[*k8s.KubeAggregatorCAConfigV1Alpha1](base.Documents()); {
	case len(o.AggregatorCA) == 0:
	case found:
		document.AggregatorAcceptedCAs = append(document.AggregatorAcceptedCAs, string(o.AggregatorCA))
	default:
		legacy.ClusterAggregatorCA = with(legacy.ClusterAggregatorCA, o.AggregatorCA)
	}
}

// acceptName adds the other endpoint to the API server's certificate, to which Talos adds the one in use.
func (o overlap) acceptName(base machineryconfig.Provider) {
	host := apiendpoint.Parse(o.Endpoint.Accepted).Host

	switch document, found := merge.Find[*k8s.KubeAPIServerConfigV1Alpha1](base.Documents()); {
	case host == "":
	case found:
		document.PodCertExtraSANs = append(document.PodCertExtraSANs, host)
	default:
		server := base.RawV1Alpha1().ClusterConfig.APIServerConfig
		server.ExtraCertSANs = append(server.ExtraCertSANs, host)
	}
}

// acceptTokens accepts the tokens of the other service account key and issuer. It returns the document if that is new.
func (o overlap) acceptTokens(base machineryconfig.Provider) (added []config.Document, _ error) {
	if len(o.ServiceAccountKey) == 0 && o.Endpoint.Accepted == "" {
		return nil, nil
	}

	document, found := merge.Find[*k8s.KubeServiceAccountConfigV1Alpha1](base.Documents())
	if !found {
		legacy := base.RawV1Alpha1().ClusterConfig
		document = k8s.NewKubeServiceAccountConfigV1Alpha1()
		document.ServiceIssuer.PrivateKey = string(legacy.ClusterServiceAccount.Key)
		document.ServiceIssuer.IssuerURL = meta.URL{URL: base.K8sClusterConfig().ClusterEndpoint()}
		legacy.ClusterServiceAccount = nil
		added = append(added, document)
	}

	accepted := &document.ServiceAccepted

	if len(o.ServiceAccountKey) > 0 {
		public, err := secrets.Value{Key: o.ServiceAccountKey}.PublicKey()
		if err != nil {
			return nil, errors.New("the rotation's service account key is invalid: restore the bundle Secret from a backup")
		}

		accepted.PublicKeys = append(accepted.PublicKeys, string(public))
	}

	if issuer, err := url.Parse(o.Endpoint.Accepted); err == nil && o.Endpoint.Accepted != "" {
		accepted.Audiences = append(document.APIAudiences(), o.Endpoint.Accepted)
		accepted.Issuers = append(accepted.Issuers, meta.URL{URL: issuer})
	}

	return added, nil
}

// acceptEncrypted adds the other encryption keys after the bundle's. All have the same name, so that the bundle alone
// describes the final config. The API server tries each provider with that name. It returns the document if that is new.
func (o overlap) acceptEncrypted(base machineryconfig.Provider, bundle *secrets.Bundle) (added []config.Document) {
	if len(o.EncryptionKeys) == 0 {
		return nil
	}

	document, found := merge.Find[*k8s.KubeEtcdEncryptionConfigV1Alpha1](base.Documents())
	if !found {
		clearEncryption(base.RawV1Alpha1().ClusterConfig)

		document = k8s.NewKubeEtcdEncryptionConfigV1Alpha1()
		added = append(added, document)
	}

	providers := xslices.FlatMap(append([]secrets.Value{secrets.EncryptionKey.In(bundle)}, o.EncryptionKeys...), encryptionProviders)
	providers = append(providers, map[string]any{"identity": map[string]any{}})
	document.Config.Object = map[string]any{"resources": []any{map[string]any{"resources": []any{"secrets"}, "providers": providers}}}

	return added
}

func clearEncryption(legacy *v1alpha1.ClusterConfig) {
	legacy.ClusterSecretboxEncryptionSecret = ""
	legacy.ClusterAESCBCEncryptionSecret = ""
}
