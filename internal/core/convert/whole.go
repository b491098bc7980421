// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/gen/xslices"
	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Whole describes a complete machine config, such as the controlplane.yaml or worker.yaml of talosctl gen config.
type Whole struct {
	Role       bootstrapv1.MachineRole
	Contract   version.Contract
	Kubernetes version.Kubernetes
	// Talos is the release to validate the patch for.
	Talos version.Talos
	// Endpoint is the control-plane endpoint as the config spells it.
	Endpoint string
	// Bundle is a Secret with the cluster's secrets bundle. It is nil for a worker config, which lacks the private keys,
	// and for a config whose secrets are placeholders.
	Bundle *corev1.Secret
}

// isWholeConfig reports whether s is the legacy document of a complete config, which unlike a patch has the secrets.
func (s *source) isWholeConfig() bool {
	if s.done || s.id.Kind != merge.LegacyKind || describeForeign(s.root) != "" {
		return false
	}

	machine := yamlsyntax.Find(s.root, "/machine")

	return machine != nil && has(machine, "type", "token", "ca") && yamlsyntax.Find(s.root, "/cluster/token") != nil
}

// reduceWholeConfig reduces a complete machine config, if there is one, to its differences from Ichor's base config.
// The base uses the file's own secrets, so a secret that no bundle can reproduce remains, and is reported.
func (c *converter) reduceWholeConfig(sources []*source) {
	index := slices.IndexFunc(sources, (*source).isWholeConfig)
	if index < 0 {
		return
	}

	legacy := sources[index]
	file := xslices.Filter(sources, func(s *source) bool { return s.place.File == legacy.place.File })

	if next := slices.IndexFunc(sources[index+1:], (*source).isWholeConfig); next >= 0 {
		sources[index+1+next].addError("", 0, fmt.Sprintf("the input contains more than one complete machine config, and the first is at %s: "+
			"convert them one at a time, or pass the output of talosctl get machineconfig -o yaml unchanged", legacy.place))
	} else {
		c.replacePlaceholders(file)

		// checkOrder must compare the deletions only with later files, so pass the 1-based position after this one.
		if c.reduceFile(legacy, file, slices.Index(sources, file[len(file)-1])+2) {
			return
		}
	}

	// An unreduced config would add an error for each of its secrets.
	for _, s := range sources {
		s.done = true
	}
}

// reduceFile decodes a complete config and calls reduce. If that fails, it records the errors and returns false.
func (c *converter) reduceFile(legacy *source, file []*source, order int) bool {
	documents, valid := decodeAll(file)
	if !valid {
		return false
	}

	err := c.reduce(legacy, file, documents, order)
	if located, ok := errors.AsType[*Error](err); ok {
		c.faults = append(c.faults, located.Faults...)
	} else if err != nil {
		legacy.addError("", 0, err.Error())
	}

	return err == nil
}

// dropRepetitions keeps one copy of a complete config that the input repeats, as talosctl get machineconfig does.
func (c *converter) dropRepetitions(sources []*source) []*source {
	copies := lists.Count(sources, (*source).isWholeConfig)
	if copies < 2 || len(sources)%copies != 0 {
		return sources
	}

	first := sources[:len(sources)/copies]

	for i, s := range sources {
		if s.done || !sameValue(s.root, first[i%len(first)].root) {
			return sources
		}
	}

	c.note(sources[len(first)].at(""), "the config from %s is repeated here, and is converted once", first[0].place)

	return first
}

// lacksSeparator reports whether a legacy config follows a document without a separator, as from jq -r .spec.
func (s *source) lacksSeparator() bool {
	return s.root != nil && yamlsyntax.Find(s.root, "/kind") != nil && yamlsyntax.Find(s.root, "/version") != nil && yamlsyntax.Find(s.root, "/machine") != nil
}

// decodeAll decodes the sources, and returns false if one of them has errors.
func decodeAll(sources []*source) ([]config.Document, bool) {
	var documents []config.Document

	for _, s := range sources {
		if s.done {
			continue
		}

		s.reportPlaceholders(s.root, "")
		s.checkEndpoint()

		switch patch, err := s.decode(); {
		case len(s.faults) > 0:
		case err != nil:
			s.reportLoadErrors(err)
		case len(patch.Documents()) != 1 || len(patch.Documents()[0].Deletions) > 0:
			s.addError("", 0, "a complete machine config cannot contain $patch: move the deletion to a separate file")
		default:
			documents = append(documents, patch.Documents()[0].Document)
		}
	}

	return documents, len(documents) == len(sources)
}

var oldMachineTypes = map[string]string{"init": "controlplane", "join": "worker"}

// reduce generates the base config for a complete config's cluster and secrets, and subtracts it from the documents.
func (c *converter) reduce(legacy *source, file []*source, documents []config.Document, order int) error {
	provider, err := container.New(documents...)
	if err != nil {
		return err
	}

	for _, s := range file {
		c.extractClusterValues(s)
	}

	if node := yamlsyntax.Find(legacy.root, "/machine/type"); node != nil && oldMachineTypes[node.Value] != "" {
		c.note(legacy.at("/machine/type"), "%s is deprecated, and is converted as %s", node.Value, oldMachineTypes[node.Value])
		node.Value = oldMachineTypes[node.Value]
	}

	in, err := c.baseInput(provider, legacy, file)
	if err != nil {
		return err
	}

	base, err := machineconfig.Base(in)
	if err != nil {
		return c.locate(err)
	}

	return c.subtract(base, provider, legacy, file, order)
}

// subtract removes what the base config has from a config's documents, and records deletions for what only it has.
func (c *converter) subtract(base, provider machineryconfig.Provider, legacy *source, file []*source, order int) error {
	if c.options.Running {
		normalizeRunning(file, provider, base)
	}

	for _, document := range base.Documents() {
		d := differ{document: document, id: merge.IDOf(document), place: legacy.place, extracted: c.out.Whole != nil}

		switch i := slices.IndexFunc(file, func(s *source) bool { return s.id == d.id }); {
		case c.options.Running && rules.Protected(d.id, "") != nil: // adopt keeps the cluster's identity separately
		case i >= 0:
			if err := d.reduce(file[i]); err != nil {
				return err
			}
		case !c.placeholders || !rules.FromBundle(d.id, ""):
			d.add(legacy.root, nil)
		}

		c.addRemovals(&d, provider, order)
	}

	return nil
}

func (c *converter) addRemovals(d *differ, provider machineryconfig.Provider, order int) {
	for _, each := range d.removed {
		// Rendering replaces this section with the document, and carries the installer image over.
		if each.pointer() == "/machine/install" && provider.UnattendedInstallConfig() != nil {
			continue
		}

		each.converted = bootstrapv1.PatchDeletion{Kind: d.id.Kind, Name: d.id.Name, Path: each.pointer()}
		each.order = order
		c.removals = append(c.removals, each)
	}
}

// locate gives an error about a field of the generated Cluster the place in the input that sets this field.
func (c *converter) locate(err error) error {
	failed, ok := errors.AsType[*machineconfig.Error](err)
	if !ok {
		return err
	}

	if place, ok := c.out.FindInCluster(failed.Source.Path); ok {
		return errorf(place, "%v", failed.Err)
	}

	if failed.Source.Path == endpointValue.field {
		return errors.New("the config has no control-plane endpoint: set cluster.controlPlane.endpoint, or endpoint of the KubeClusterConfig")
	}

	return failed.Err
}

// baseInput extracts what the base config is generated from, and records it in the result.
func (c *converter) baseInput(provider machineryconfig.Provider, legacy *source, file []*source) (*machineconfig.Input, error) {
	whole := &Whole{Role: bootstrapv1.MachineRoleWorker, Contract: cmp.Or(c.options.Contract, contractOf(provider))}
	c.out.Whole = whole

	controlPlane := provider.Machine().Type().IsControlPlane()
	if controlPlane {
		whole.Role = bootstrapv1.MachineRoleControlPlane
	}

	if err := whole.chooseVersions(provider, legacy, file); err != nil {
		return nil, err
	}

	place := legacy.at("")
	c.note(place, "this is a complete machine config, so the patch keeps only what differs from the base config: set spec.talos.configContract of the "+
		"TalosClusterConfig to %s, and the version of the TalosControlPlane or MachineDeployment to %s", whole.Contract, whole.Kubernetes)

	if needed := whole.Talos.Contract(); whole.Contract.Less(needed) {
		c.note(place, "the patch is validated for Talos %s, because the installer image, the Kubernetes version or a setting is newer than Talos %s", needed, whole.Contract)
	}

	if cluster := provider.K8sClusterConfig(); cluster != nil && cluster.ClusterEndpoint() != nil {
		whole.Endpoint = cluster.ClusterEndpoint().String()
	}

	if whole.Endpoint != "" && whole.Endpoint != apiendpoint.URL(c.out.Cluster.Spec.ControlPlaneEndpoint) {
		c.note(place, "the endpoint is also the issuer of service account tokens: to keep its spelling, set spec.identity.endpoint of the "+
			"TalosClusterConfig to %q", whole.Endpoint)
	}

	clusterConfig := &bootstrapv1.TalosClusterConfig{}
	clusterConfig.Spec.Identity.Endpoint = whole.Endpoint

	bundle, err := c.bundleOf(provider, place)

	return &machineconfig.Input{
		Cluster: &c.out.Cluster, ClusterConfig: clusterConfig, Bundle: bundle, Contract: whole.Contract,
		Machine: machineconfig.Machine{ControlPlane: controlPlane, KubernetesVersion: whole.Kubernetes.String()},
	}, err
}

// bundleOf returns the secrets of a config, and records those of a control-plane config in the result.
func (c *converter) bundleOf(provider machineryconfig.Provider, place Place) (*secrets.Bundle, error) {
	if c.placeholders {
		return placeholderBundle(), nil
	}

	bundle, err := machinerysecrets.NewBundleFromConfig(machinerysecrets.NewFixedClock(time.Time{}), provider)
	ca := provider.K8sAPIServerCAConfig()

	if err != nil || bundle.Certs.OS == nil || ca == nil || len(ca.AcceptedCAs()) == 0 {
		return nil, errors.New("cannot extract the secrets bundle: the config must have the Talos and Kubernetes CAs and a standard etcd encryption config")
	}

	if whole := c.out.Whole; whole.Role == bootstrapv1.MachineRoleControlPlane {
		extractEncryptionKey(bundle, provider)

		whole.Bundle, err = c.bundleSecret(bundle, whole.Contract)
	} else {
		bundle.Certs.K8s = &x509.PEMEncodedCertificateAndKey{Crt: ca.AcceptedCAs()[0].Crt}

		c.note(place, "cluster secrets are left out: convert a control-plane config to get the secrets bundle")
	}

	return bundle, err
}

// extractEncryptionKey copies etcd's encryption keys into a bundle. Machinery does so only if secretbox comes first.
func extractEncryptionKey(bundle *secrets.Bundle, provider machineryconfig.Provider) {
	document, found := merge.Find[*k8s.KubeEtcdEncryptionConfigV1Alpha1](provider.Documents())
	if !found || bundle.Secrets.SecretboxEncryptionSecret != "" {
		return
	}

	for _, leaf := range merge.LeavesOf(document) {
		switch {
		case strings.HasSuffix(leaf.Pointer, "/secretbox/keys/0/secret"):
			bundle.Secrets.SecretboxEncryptionSecret = cmp.Or(bundle.Secrets.SecretboxEncryptionSecret, leaf.Value.Reveal())
		case strings.HasSuffix(leaf.Pointer, "/keys/0/secret"):
			bundle.Secrets.AESCBCEncryptionSecret = cmp.Or(bundle.Secrets.AESCBCEncryptionSecret, leaf.Value.Reveal())
		}
	}
}

func (c *converter) bundleSecret(bundle *secrets.Bundle, contract version.Contract) (*corev1.Secret, error) {
	if !c.options.Secrets {
		return nil, errors.New("a control-plane config contains the cluster's secrets bundle: specify a file for it with --secrets-file")
	}

	if err := secrets.Check(bundle, contract); err != nil {
		return nil, err
	}

	data, err := secrets.Encode(bundle)
	if err != nil {
		return nil, err
	}

	store := valueStore{name: c.options.Name + "-secrets-bundle", namespace: c.options.Namespace, values: map[string]string{secrets.BundleKey: string(data)}}

	return store.object(), nil
}
