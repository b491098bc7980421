// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/cert"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
)

// Credentials holds the values of the Secrets that a TalosClusterConfig references. The values are kept in memory only
// and are hidden when formatted.
type Credentials struct {
	registries   map[string]registryCredentials
	acceptedCAs  acceptedCAs
	keyDocuments keyDocuments
	resolved     bool
}

// acceptedCAs holds additional trust roots, one PEM certificate per entry.
type acceptedCAs struct {
	source                        Source
	talos, kubernetes, aggregator []string
}

type registryCredentials struct {
	password, auth, identityToken string
	ca, clientCert, clientKey     string
}

// String hides the values from every format verb.
func (Credentials) String() string { return "credentials(hidden)" }

// GoString hides the values from %#v.
func (Credentials) GoString() string { return "credentials(hidden)" }

type secretUse struct {
	source Source
	field  string
	name   string

	// fills are the pointers that get the Secret's values, in the documents of source.
	fills []string
}

func (u secretUse) fault(err error) error {
	return &Error{Reason: ReasonInvalidReference, Source: u.source, Field: u.field, Err: err}
}

// secretUses returns the Secret references needed for rendering, except the one to the secrets bundle.
func secretUses(config *bootstrapv1.TalosClusterConfig) []secretUse {
	var uses []secretUse

	add := func(layer Layer, path, field string, ref *corev1.LocalObjectReference, fills ...string) {
		if ref != nil {
			uses = append(uses, secretUse{clusterConfigSource(layer, config, path), field, ref.Name, fills})
		}
	}

	for i := range config.Spec.Registries {
		registry := &config.Spec.Registries[i]
		path := fmt.Sprintf("spec.registries[%s]", registry.Host)

		add(LayerSystem, path, "authSecretRef", registry.AuthSecretRef, "/password", "/auth", "/identityToken")
		add(LayerSystem, path, "tls.caSecretRef", registry.TLS.CASecretRef, "/ca")
		add(LayerSystem, path, "tls.clientCertificateSecretRef", registry.TLS.ClientCertificateSecretRef, "/clientIdentity")
	}

	add(LayerBase, "spec.acceptedCAsSecretRef", "", config.Spec.AcceptedCAsSecretRef, "")
	add(LayerBase, keyDocumentsPath, "", config.Spec.KeyDocumentsSecretRef, "")

	return uses
}

// SecretNames returns the sorted names of the Secrets in its namespace that a TalosClusterConfig needs for rendering.
func SecretNames(config *bootstrapv1.TalosClusterConfig) []string {
	if config == nil {
		return nil
	}

	names := xslices.Map(secretUses(config), func(use secretUse) string { return use.name })

	slices.Sort(names)

	return slices.Compact(names)
}

// reservedUses rejects references to Secret names that are reserved for the cluster.
func reservedUses(config *bootstrapv1.TalosClusterConfig) error {
	reserved := reservedNames(config.Spec.ClusterName, config)

	var errs []error

	for _, use := range secretUses(config) {
		if slices.Contains(reserved, use.name) {
			errs = append(errs, use.fault(reservedSecretError(use.name)))
		}
	}

	return errors.Join(errs...)
}

// ResolveCredentials extracts the values that a TalosClusterConfig references from secrets, which is keyed by name and
// omits missing Secrets. It returns an Error for every missing or reserved Secret and every missing, empty or
// conflicting key. Errors name the Secret and key, never a value.
func ResolveCredentials(config *bootstrapv1.TalosClusterConfig, secrets map[string]Object) (Credentials, error) {
	credentials := Credentials{registries: map[string]registryCredentials{}, resolved: true}

	if config == nil {
		return credentials, nil
	}

	if secrets = maps.Clone(secrets); secrets == nil {
		secrets = map[string]Object{}
	}

	for _, name := range reservedNames(config.Spec.ClusterName, config) {
		secrets[name] = Object{refused: true}
	}

	var faults []error

	for i := range config.Spec.Registries {
		registry := &config.Spec.Registries[i]

		resolved, errs := resolveRegistry(registrySource(config, registry.Host), registry, secrets)
		credentials.registries[registry.Host] = resolved
		faults = append(faults, errs...)
	}

	if ref := config.Spec.AcceptedCAsSecretRef; ref != nil {
		source := clusterConfigSource(LayerBase, config, "spec.acceptedCAsSecretRef")
		credentials.acceptedCAs.source = source

		if err := credentials.acceptedCAs.resolve(ref.Name, secrets); err != nil {
			faults = append(faults, &Error{Reason: ReasonInvalidReference, Source: source, Err: err})
		}
	}

	faults = append(faults, credentials.keyDocuments.resolve(config, secrets))

	return credentials, errors.Join(faults...)
}

func resolveRegistry(source Source, registry *bootstrapv1.Registry, secrets map[string]Object) (resolved registryCredentials, errs []error) {
	report := func(field string, err error) {
		if err != nil {
			errs = append(errs, &Error{Reason: ReasonInvalidReference, Source: source, Field: field, Err: err})
		}
	}

	if ref := registry.AuthSecretRef; ref != nil {
		report("authSecretRef", resolved.setAuth(registry, ref.Name, secrets))
	}

	if ref := registry.TLS.CASecretRef; ref != nil {
		values, err := secretValues(secrets, ref.Name, maxCertificates, bootstrapv1.CACertificateKey)
		if err == nil {
			_, err = certificatesIn(values, ref.Name, bootstrapv1.CACertificateKey)
		}

		report("tls.caSecretRef", err)
		resolved.ca = values[bootstrapv1.CACertificateKey]
	}

	if ref := registry.TLS.ClientCertificateSecretRef; ref != nil {
		values, err := secretValues(secrets, ref.Name, machineconfigv1alpha1.MaxCredential, corev1.TLSCertKey, corev1.TLSPrivateKeyKey)
		if err == nil {
			err = checkKeyPair(values, ref.Name)
		}

		report("tls.clientCertificateSecretRef", err)
		resolved.clientCert = values[corev1.TLSCertKey]
		resolved.clientKey = values[corev1.TLSPrivateKeyKey]
	}

	return resolved, errs
}

func (c *registryCredentials) setAuth(registry *bootstrapv1.Registry, name string, secrets map[string]Object) error {
	data, err := dataOf(secrets, name)
	if err != nil {
		return err
	}

	forms := []string{bootstrapv1.RegistryPasswordKey, bootstrapv1.RegistryAuthKey, bootstrapv1.RegistryIdentityTokenKey}

	present := xslices.Filter(forms, func(key string) bool {
		_, ok := data[key]

		return ok
	})

	// A Docker config counts only on its own, because the Secret may also serve as an image pull secret.
	if _, isDockerConfig := data[corev1.DockerConfigJsonKey]; isDockerConfig && len(present) == 0 {
		present = []string{corev1.DockerConfigJsonKey}
	}

	switch {
	case len(present) == 0:
		return fmt.Errorf("secret %q has none of the keys %s: set exactly one", name, quoted(append(forms, corev1.DockerConfigJsonKey)))
	case len(present) > 1:
		return fmt.Errorf("secret %q has the keys %s: exactly one is allowed, remove the others", name, quoted(present))
	}

	key := present[0]
	username := registry.Username

	values, err := secretValues(secrets, name, machineconfigv1alpha1.MaxCredential, key)
	if err != nil {
		return err
	}

	switch {
	case key == bootstrapv1.RegistryPasswordKey && username == "":
		return fmt.Errorf("secret %q has the key %q, which requires a username: set username next to authSecretRef", name, key)
	case key != bootstrapv1.RegistryPasswordKey && username != "":
		return fmt.Errorf("username is set, but secret %q has the key %q: a username can be used only with the key %q", name, key, bootstrapv1.RegistryPasswordKey)
	}

	switch key {
	case bootstrapv1.RegistryPasswordKey:
		c.password = values[key]
	case bootstrapv1.RegistryAuthKey:
		c.auth = values[key]
	case bootstrapv1.RegistryIdentityTokenKey:
		c.identityToken = values[key]
	case corev1.DockerConfigJsonKey:
		return c.setDockerAuth(registry.Host, name, values[key])
	}

	return nil
}

func (a *acceptedCAs) resolve(name string, secrets map[string]Object) error {
	data, err := dataOf(secrets, name)
	if err != nil {
		return err
	}

	targets := []struct {
		key    string
		values *[]string
	}{
		{bootstrapv1.TalosCAKey, &a.talos},
		{bootstrapv1.KubernetesCAKey, &a.kubernetes},
		{bootstrapv1.AggregatorCAKey, &a.aggregator},
	}

	var keys []string

	for _, target := range targets {
		keys = append(keys, target.key)

		value, ok := data[target.key]
		if !ok {
			continue
		}

		if err := checkValue(name, target.key, string(value), maxCertificates); err != nil {
			return err
		}

		certificates, err := certificatesIn(map[string]string{target.key: string(value)}, name, target.key)
		if err != nil {
			return err
		}

		for _, certificate := range certificates {
			block := pem.EncodeToMemory(&pem.Block{Type: cert.CertificateBlockType, Bytes: certificate.Raw})
			*target.values = append(*target.values, string(block))
		}
	}

	if len(a.talos)+len(a.kubernetes)+len(a.aggregator) == 0 {
		return fmt.Errorf("secret %q has none of the keys %s: set at least one", name, quoted(keys))
	}

	return nil
}

func quoted(items []string) string { return strings.Join(xslices.Map(items, strconv.Quote), ", ") }
