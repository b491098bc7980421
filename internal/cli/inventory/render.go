// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/manifest"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/secrets"
)

// Renderer renders the configs of a set's machines. It is not safe for concurrent use.
type Renderer struct {
	set     *manifest.Set
	patches map[string][]*machineconfig.Patch

	// bundles are shared with the other side of a comparison. ownBundles were read from this one.
	bundles, ownBundles map[manifest.Ref]*bundle

	// StandIns allows placeholders for inputs that manifests often lack: Secrets, and an endpoint that the infrastructure
	// provider sets. Result.StandIns lists the placeholders used.
	StandIns bool

	// Stored treats files as objects that a cluster has already accepted.
	Stored bool

	// Proposed treats files as a change under review; see machineconfig.Input.
	Proposed bool

	// Placeholders keeps the documents that refer to a missing object, with a placeholder value if Talos accepts one. It needs StandIns.
	Placeholders bool

	// counterpart is the other side of a comparison. It supplies the Secrets and ConfigMaps that only it has.
	counterpart *manifest.Set
}

// Result is the rendered config of a machine.
type Result struct {
	machineconfig.Config

	// Input is what the config was rendered from. It holds secrets.
	Input machineconfig.Input

	// ClusterConfig that targets the machine's Cluster, or nil.
	ClusterConfig *bootstrapv1.TalosClusterConfig

	// ThrowawayBundle is true if the secrets bundle was generated only for this output.
	ThrowawayBundle bool

	// StandIns lists the placeholders used, and why.
	StandIns []StandIn

	// Unread identifies what the config lacks: each missing object, with the digest of its encrypted form, and each omitted document.
	// If it differs between two results, so may the real configs.
	Unread []string

	// Omitted is a missing object for whose lack a whole document was left out, or the zero value.
	Omitted machineconfig.ObjectKey

	bundle *secrets.Bundle
}

// StandIn describes a placeholder for something missing from the input.
type StandIn struct {
	Ref     manifest.Ref
	Field   string
	Message string
}

// NewRenderer returns a Renderer for the set's machines.
func NewRenderer(set *manifest.Set) *Renderer {
	r := &Renderer{set: set, patches: map[string][]*machineconfig.Patch{}, bundles: map[manifest.Ref]*bundle{}, ownBundles: map[manifest.Ref]*bundle{}}

	for _, patch := range set.TalosConfigPatches {
		r.patches[patch.Namespace] = append(r.patches[patch.Namespace], machineconfig.ParsePatch(patch))
	}

	return r
}

// Pair makes two renderers share secrets bundles and referenced objects, so that placeholders do not show up as a difference.
func (r *Renderer) Pair(other *Renderer) {
	r.bundles = other.bundles
	r.counterpart, other.counterpart = other.set, r.set
}

// AllPatches returns the parsed patches by namespace.
func (r *Renderer) AllPatches() map[string][]*machineconfig.Patch { return r.patches }

// Render renders the config of one machine. Use machineconfig.Errors to inspect the error.
func (r *Renderer) Render(subject *Subject, provenance bool) (Result, error) {
	var result Result

	clusterConfig, err := machineconfig.SelectClusterConfig(subject.Cluster, in(r.set.TalosClusterConfigs, subject.Ref.Namespace))
	if err != nil {
		return result, err
	}

	result.ClusterConfig = clusterConfig

	bundle, err := r.bundleOf(subject, clusterConfig)
	if err != nil {
		return result, err
	}

	contract, err := machineconfig.SelectContract(subject.TalosConfig, clusterConfig, machineconfig.Pins{
		Machine: machineconfig.MachinePin(subject.TalosConfig, subject.Machine),
		Cluster: bundle.contract.String(),
	})
	if err != nil {
		return result, err
	}

	if err = bundle.make(contract); err != nil {
		return result, err
	}

	result.ThrowawayBundle, result.bundle = bundle.throwaway, bundle.content

	credentials, err := r.credentials(clusterConfig, bundle, &result)
	if err != nil {
		return result, err
	}

	cluster, endpoint := r.cluster(subject)
	result.StandIns = append(result.StandIns, endpoint...)

	input := machineconfig.Input{
		Cluster:       cluster,
		Machine:       subject.Machine,
		Bundle:        bundle.content,
		CARotation:    bundle.rotation,
		Contract:      contract,
		TalosConfig:   subject.TalosConfig,
		ClusterConfig: clusterConfig,
		Storages:      in(r.set.TalosStorages, subject.Ref.Namespace),
		Patches:       r.patches[subject.Ref.Namespace],
		Credentials:   credentials,
		Provenance:    provenance,
		Strict:        !r.set.Live && !r.Stored,
		Proposed:      r.Proposed && !r.set.Live,
		Running:       subject.Running,
		ControlPlanes: subject.controlPlanes,
		Machines:      subject.Machines,
	}

	err = r.renderWithReferences(input, &result)

	return result, err
}

// content returns the data of a Secret or ConfigMap.
func content(set *manifest.Set, namespace string, object machineconfig.ObjectKey) (machineconfig.Object, bool) {
	if set == nil {
		return machineconfig.Object{}, false
	}

	if object.Kind == machineconfig.KindSecret {
		secret := find(set.Secrets, namespace, object.Name)
		if secret == nil {
			return machineconfig.Object{}, false
		}

		return machineconfig.SecretObject(secret), true
	}

	configMap := find(set.ConfigMaps, namespace, object.Name)
	if configMap == nil {
		return machineconfig.Object{}, false
	}

	return machineconfig.ConfigMapObject(configMap), true
}

// cluster returns the machine's Cluster, with a placeholder endpoint if needed and allowed.
func (r *Renderer) cluster(subject *Subject) (*clusterv1.Cluster, []StandIn) {
	endpoint := subject.Cluster.Spec.ControlPlaneEndpoint
	if !r.StandIns || endpoint.Host != "" || endpoint.Port != 0 {
		return subject.Cluster, nil
	}

	cluster := subject.Cluster.DeepCopy()
	cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "endpoint.invalid", Port: 6443}

	return cluster, []StandIn{{
		Ref:     manifest.Ref{Kind: machineconfig.KindCluster, Namespace: cluster.Namespace, Name: cluster.Name},
		Field:   "spec.controlPlaneEndpoint",
		Message: "is not set: machine configs are checked with a placeholder endpoint; the controller waits for the real one",
	}}
}

// credentials reads the Secrets that a TalosClusterConfig refers to, and records the missing ones in the result.
func (r *Renderer) credentials(config *bootstrapv1.TalosClusterConfig, bundle *bundle, result *Result) (machineconfig.Credentials, error) {
	values := map[string]machineconfig.Object{}

	if config != nil && config.Spec.SecretsRef != nil && userSecret(r.set, config) == nil {
		key := machineconfig.ObjectKey{Kind: machineconfig.KindSecret, Name: config.Spec.SecretsRef.Name}
		result.Unread = append(result.Unread, r.unreadObject(config.Namespace, key))
	}

	for _, name := range machineconfig.SecretNames(config) {
		if secret := find(r.set.Secrets, config.Namespace, name); secret != nil {
			values[name] = machineconfig.SecretObject(secret)

			continue
		}

		if !r.StandIns {
			continue
		}

		key := machineconfig.ObjectKey{Kind: machineconfig.KindSecret, Name: name}
		result.Unread = append(result.Unread, r.unreadObject(config.Namespace, key))

		value, known := content(r.counterpart, config.Namespace, key)
		if !known {
			value = machineconfig.SecretObject(&corev1.Secret{Data: bundle.standIn(config, name)})
		}

		values[name] = value
		result.StandIns = append(result.StandIns, StandIn{
			Ref:     manifest.Ref{Kind: machineconfig.KindTalosClusterConfig, Namespace: config.Namespace, Name: config.Name},
			Field:   "spec",
			Message: fmt.Sprintf("refers to Secret %q, which is not in the input: its keys are not checked", name),
		})
	}

	return machineconfig.ResolveCredentials(config, values)
}

const standInEncryption = `apiVersion: v1alpha1
kind: KubeEtcdEncryptionConfig
config: {resources: [{resources: [secrets], providers: [{secretbox: {keys: [{name: key2, secret: %q}]}}]}]}`

// standIn returns placeholder data that satisfies the config's references to a Secret.
func (b *bundle) standIn(config *bootstrapv1.TalosClusterConfig, name string) map[string][]byte {
	values := map[string][]byte{}
	named := func(ref *corev1.LocalObjectReference) bool { return ref != nil && ref.Name == name }

	if named(config.Spec.AcceptedCAsSecretRef) {
		values[bootstrapv1.KubernetesCAKey] = b.content.Certs.K8s.Crt
	}

	if named(config.Spec.KeyDocumentsSecretRef) {
		key := cmp.Or(b.content.Secrets.SecretboxEncryptionSecret, b.content.Secrets.AESCBCEncryptionSecret)
		values[bootstrapv1.KeyDocumentsKey] = fmt.Appendf(nil, standInEncryption, key)
	}

	for i := range config.Spec.Registries {
		registry := &config.Spec.Registries[i]

		if named(registry.AuthSecretRef) {
			key := bootstrapv1.RegistryAuthKey
			if registry.Username != "" {
				key = bootstrapv1.RegistryPasswordKey
			}

			values[key] = []byte("c3RhbmQ6aW4=")
		}

		if named(registry.TLS.CASecretRef) {
			values[bootstrapv1.CACertificateKey] = b.content.Certs.OS.Crt
		}

		if named(registry.TLS.ClientCertificateSecretRef) {
			values[corev1.TLSCertKey], values[corev1.TLSPrivateKeyKey] = b.content.Certs.OS.Crt, b.content.Certs.OS.Key
		}
	}

	return values
}
