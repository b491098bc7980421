// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/crypto/x509"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

// fingerprintForm is the HKDF info string for the fingerprint key. Fingerprints are stored on objects, and changing the
// format invalidates all of them. A new input field must not change the encoding of inputs that leave it unset.
const fingerprintForm = "ichor: inputs of a machine config, form 1"

// Fingerprint returns a hex digest of the content that the config is rendered from. It is stable across builds,
// restarts and management clusters, and ignores UIDs and resource versions. It is safe to display: the HMAC key derives
// from the Talos CA's private key, which prevents guessing secrets. Render returns any error that Fingerprint does.
func Fingerprint(in Input) (string, error) {
	if in.Bundle == nil || in.Bundle.Certs == nil || in.Bundle.Certs.OS == nil {
		return "", errors.New("the secrets bundle is missing")
	}

	facts, err := inputFactsOf(&in)
	if err != nil {
		return "", err
	}

	encoded, err := json.Marshal(facts)
	if err != nil {
		return "", errors.New("the inputs cannot be encoded")
	}

	key, err := hkdf.Key(sha256.New, in.Bundle.Certs.OS.Key, nil, fingerprintForm, sha256.Size)
	if err != nil {
		return "", fmt.Errorf("key of the fingerprint: %w", err)
	}

	sum := hmac.New(sha256.New, key)
	sum.Write(encoded)

	return hex.EncodeToString(sum.Sum(nil)), nil
}

// inputFacts is the fingerprinted data. Its JSON names are part of the format and independent of the source types.
type inputFacts struct {
	Contract       string                              `json:"contract"`
	ClusterName    string                              `json:"clusterName"`
	Endpoint       clusterv1.APIEndpoint               `json:"endpoint"`
	Network        clusterv1.ClusterNetwork            `json:"network"`
	Machine        machineFacts                        `json:"machine"`
	TalosConfig    bootstrapv1.TalosConfigSpec         `json:"talosConfig"`
	ClusterConfig  *bootstrapv1.TalosClusterConfigSpec `json:"clusterConfig,omitempty"`
	Storage        *bootstrapv1.TalosStorageSpec       `json:"storage,omitempty"`
	Patches        []patchFacts                        `json:"patches,omitempty"`
	Registries     map[string][]string                 `json:"registries,omitempty"`
	AcceptedCAs    [][]string                          `json:"acceptedCAs,omitempty"`
	KeyDocuments   string                              `json:"keyDocuments,omitempty"`
	RotationCA     []byte                              `json:"rotationCA,omitempty"`
	Overlap        overlap                             `json:"overlap,omitzero"`
	Bundle         bundleFacts                         `json:"bundle"`
	ReferencedKeys []keyFacts                          `json:"referencedKeys,omitempty"`
}

type machineFacts struct {
	Name               string                   `json:"name"`
	Kind               string                   `json:"kind"`
	Labels             map[string]string        `json:"labels,omitempty"`
	KubernetesVersion  string                   `json:"kubernetesVersion"`
	InfrastructureName string                   `json:"infrastructureName,omitempty"`
	Taints             []clusterv1.MachineTaint `json:"taints,omitempty"`
	ControlPlane       bool                     `json:"controlPlane,omitempty"`

	// Only the values that a patch uses count.
	Values     values.Set `json:"-"`
	AwaitsHost bool       `json:"-"`

	InfrastructureKind string `json:"-"`
}

type patchFacts struct {
	Name   string                           `json:"name"`
	Spec   bootstrapv1.TalosConfigPatchSpec `json:"spec"`
	Values values.Set                       `json:"values,omitempty"`
}

// keyFacts is the value of one referenced Secret or ConfigMap key. Other keys do not affect the fingerprint.
type keyFacts struct {
	Kind    string `json:"kind"`
	Name    string `json:"name"`
	Key     string `json:"key"`
	Value   []byte `json:"value,omitempty"`
	Missing bool   `json:"missing,omitempty"`
}

// bundleFacts holds the bundle's values independently of machinery's encoding, which may gain fields.
type bundleFacts struct {
	ID, Secret, BootstrapToken, TrustdToken string
	AESCBC, Secretbox                       string `json:",omitempty"`
	Authorities                             [][2][]byte
	ServiceAccountKey                       []byte
}

func inputFactsOf(in *Input) (inputFacts, error) {
	facts := inputFacts{
		Contract:     in.Contract.String(),
		ClusterName:  in.Cluster.Name,
		Endpoint:     apiendpoint.InUse(in.Cluster),
		Network:      in.Cluster.Spec.ClusterNetwork,
		Machine:      machineFacts(in.Machine),
		TalosConfig:  in.TalosConfig.Spec,
		Registries:   in.Credentials.registryFacts(),
		AcceptedCAs:  in.Credentials.acceptedCAs.fingerprinted(),
		KeyDocuments: in.Credentials.keyDocuments.text,
		RotationCA:   in.Rotation.Accepted,
		Overlap:      overlapOf(in),
		Bundle:       bundleFactsOf(in.Bundle),
	}

	facts.Machine.Labels = in.ownLabels()

	if in.ClusterConfig != nil {
		facts.ClusterConfig = &in.ClusterConfig.Spec
	}

	governing, err := storage.Select(in.Cluster, in.Storages, in.Machine.Labels)
	if err != nil {
		return facts, storageError(err)
	}

	if governing != nil {
		facts.Storage = &governing.Spec
	}

	patches, err := selectPatches(in)
	if err != nil {
		return facts, err
	}

	for _, patch := range patches {
		facts.Patches = append(facts.Patches, patchFacts{patch.object.Name, patch.object.Spec, in.usedValues(patch)})
		facts.ReferencedKeys = append(facts.ReferencedKeys, in.References.factsOf(patch)...)
	}

	return facts, nil
}

// factsOf returns the values that a patch references, in document order.
func (r References) factsOf(patch *Patch) []keyFacts {
	var facts []keyFacts

	for _, i := range patch.waiting {
		for _, reference := range patch.object.Spec.Documents[i].References() {
			source := reference.Source
			value, ok := r.value(source)
			facts = append(facts, keyFacts{Kind: source.Kind, Name: source.Name, Key: source.Key, Value: []byte(value), Missing: !ok})
		}
	}

	return facts
}

func (c Credentials) registryFacts() map[string][]string {
	facts := make(map[string][]string, len(c.registries))
	for host, r := range c.registries {
		facts[host] = []string{r.password, r.auth, r.identityToken, r.ca, r.clientCert, r.clientKey}
	}

	return facts
}

// fingerprinted returns the CAs as Fingerprint encodes them, or nil for none, which keeps older fingerprints unchanged.
func (a acceptedCAs) fingerprinted() [][]string {
	if len(slices.Concat(a.talos, a.kubernetes, a.aggregator)) == 0 {
		return nil
	}

	return [][]string{a.talos, a.kubernetes, a.aggregator}
}

func bundleFactsOf(bundle *machinerysecrets.Bundle) bundleFacts {
	var facts bundleFacts

	if bundle.Cluster != nil {
		facts.ID = bundle.Cluster.ID
		facts.Secret = bundle.Cluster.Secret
	}

	if bundle.Secrets != nil {
		facts.BootstrapToken = bundle.Secrets.BootstrapToken
		facts.AESCBC = bundle.Secrets.AESCBCEncryptionSecret
		facts.Secretbox = bundle.Secrets.SecretboxEncryptionSecret
	}

	if bundle.TrustdInfo != nil {
		facts.TrustdToken = bundle.TrustdInfo.Token
	}

	certs := bundle.Certs
	for _, pair := range []*x509.PEMEncodedCertificateAndKey{certs.OS, certs.Etcd, certs.K8s, certs.K8sAggregator} {
		if pair == nil {
			pair = &x509.PEMEncodedCertificateAndKey{}
		}

		facts.Authorities = append(facts.Authorities, [2][]byte{pair.Crt, pair.Key})
	}

	if certs.K8sServiceAccount != nil {
		facts.ServiceAccountKey = certs.K8sServiceAccount.Key
	}

	return facts
}
