// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"fmt"
	"sync"

	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

type bundle struct {
	cluster manifest.Ref

	// content is nil for a throwaway bundle until prepare is called.
	content *secrets.Bundle

	// rotation is the state of the rotation of its Talos CA.
	rotation secrets.Rotation

	// contract is the config contract that was pinned for the cluster, or unset.
	contract version.Contract

	// knownRules are the rules that existed when the cluster was created, if the input shows them.
	knownRules string

	// supplied holds the user-provided CA Secrets.
	supplied  []*corev1.Secret
	throwaway bool

	// checked has the contracts for which content is valid.
	checked sync.Map
}

// bundleOf returns the secrets bundle of the machine's cluster. It prefers the controller-managed Secret, then the
// user-provided one, and falls back to a throwaway bundle that is generated later.
func (r *Renderer) bundleOf(subject *Subject, config *bootstrapv1.TalosClusterConfig) (*bundle, error) {
	cluster := manifest.RefTo(machineconfig.KindCluster, subject.Cluster)
	if cached, ok := r.ownBundles[cluster]; ok {
		return cached, nil
	}

	// In a comparison, reuse the other side's bundle, unless that is a real one and this side has a user's Secret too.
	cached := r.bundles[cluster]
	if cached != nil && (cached.throwaway || userSecret(r.set, config) == nil) {
		return cached, nil
	}

	found := &bundle{cluster: cluster}

	for _, name := range secrets.AuthorityNames(cluster.Name) {
		if secret := manifest.Find(r.set.Secrets, cluster.Namespace, name); secret != nil {
			found.supplied = append(found.supplied, secret)
		}
	}

	if err := found.read(r, config); err != nil {
		return nil, err
	}

	// The nodes have the etcd CA of the last restore, whichever side has a copy from before it.
	if cached != nil && (cached.rotatedFrom(found) || cached.restoredFrom(found) || found.restoredFrom(cached)) {
		found = cached
	}

	r.bundles[cluster] = found
	r.ownBundles[cluster] = found

	return found, nil
}

// rotatedFrom reports whether b is the result of a CA rotation of other.
func (b *bundle) rotatedFrom(other *bundle) bool {
	return b.rotation.Started() && !other.rotation.Started() && b.rotation.CheckSameBundle(b.content, "", other.content) == nil
}

// restoredFrom reports whether b is other with the etcd CA of a later restore. Neither may be a throwaway.
func (b *bundle) restoredFrom(other *bundle) bool {
	if b.content.Certs == nil || other.content.Certs == nil {
		return false
	}

	later := secrets.SupersedesEtcdCA(b.content, b.content.Certs.Etcd, other.content.Certs.Etcd)

	return later && b.rotation.CheckSameBundle(b.content, "", other.content) == nil
}

// read loads the managed bundle Secret, else the user's, and fails if they disagree. Without either, it sets throwaway.
func (b *bundle) read(r *Renderer, config *bootstrapv1.TalosClusterConfig) (err error) {
	managed := manifest.Find(r.set.Secrets, b.cluster.Namespace, secrets.BundleName(b.cluster.Name))

	provided := userSecret(r.set, config)
	if provided == nil && config != nil && config.Spec.SecretsRef != nil && !r.AllowMissing {
		return &machineconfig.Error{
			Reason: machineconfig.ReasonInvalidReference,
			Source: machineconfig.Source{
				Layer: machineconfig.LayerBase, Kind: machineconfig.KindTalosClusterConfig, Name: config.Name, Path: "spec.secretsRef",
			},
			Err: fmt.Errorf("secret %q is not in the input: add its manifest", config.Spec.SecretsRef.Name),
		}
	}

	switch {
	case managed == nil && provided == nil:
		b.throwaway = true

		return nil
	case managed == nil:
		b.content, _, err = decode(provided)
		if err != nil {
			return err
		}

		b.content, err = secrets.Adopt(b.content, b.cluster.Name, b.supplied...)

		return bundleError(provided.Name, err)
	}

	b.knownRules = managed.Annotations[bootstrapv1.KnownRulesAnnotation]

	if b.content, b.contract, err = decode(managed); err != nil {
		return err
	}

	if b.rotation, err = secrets.RotationOf(managed); err != nil {
		return bundleError(managed.Name, err)
	}

	if err = b.rotation.CheckSupplied(b.content, b.cluster.Name, b.supplied...); err != nil || provided == nil {
		return bundleError(managed.Name, err)
	}

	other, _, err := decode(provided)
	if err != nil {
		return err
	}

	return bundleError(provided.Name, b.rotation.CheckSameBundle(b.content, provided.Name, other))
}

// userSecret returns the Secret named by the TalosClusterConfig's secretsRef, or nil.
func userSecret(set *manifest.Set, config *bootstrapv1.TalosClusterConfig) *corev1.Secret {
	if config == nil || config.Spec.SecretsRef == nil {
		return nil
	}

	return manifest.Find(set.Secrets, config.Namespace, config.Spec.SecretsRef.Name)
}

func decode(secret *corev1.Secret) (*secrets.Bundle, version.Contract, error) {
	content, contract, err := secrets.FromSecret(secret, machinerysecrets.NewClock())

	return content, contract, bundleError(secret.Name, err)
}

// bundleError wraps err in an Error that names the Secret. It returns nil if err is nil.
func bundleError(secret string, err error) error {
	if err == nil {
		return nil
	}

	return &machineconfig.Error{
		Reason: machineconfig.ReasonInvalidReference,
		Source: machineconfig.Source{Layer: machineconfig.LayerBase, Kind: machineconfig.KindSecret, Name: secret},
		Err:    err,
	}
}

func (b *bundle) check(contract version.Contract) error {
	if _, valid := b.checked.Load(contract.String()); valid {
		return nil
	}

	if err := secrets.Check(b.content, contract); err != nil {
		return bundleError(secrets.BundleName(b.cluster.Name), err)
	}

	b.checked.Store(contract.String(), true)

	return nil
}

// prepare generates a throwaway bundle or validates a provided one.
func (b *bundle) prepare(contract version.Contract) error {
	if !b.throwaway {
		return b.check(contract)
	}

	if b.content != nil {
		return nil
	}

	// An RSA service account key takes a second to generate and makes no visible difference.
	content, err := secrets.New(machinerysecrets.NewClock(), contract, secrets.WithECDSAServiceAccountKey())
	if err != nil {
		return fmt.Errorf("generate a throwaway secrets bundle: %w", err)
	}

	b.content, err = secrets.Adopt(content, b.cluster.Name, b.supplied...)

	return bundleError(secrets.BundleName(b.cluster.Name), err)
}
