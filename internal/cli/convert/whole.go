// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/crypto/x509"
	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/secrets"
	"github.com/maesh-dev/ichor/internal/version"
)

// Whole describes a complete machine config, such as the controlplane.yaml or worker.yaml of talosctl gen config.
type Whole struct {
	Role       bootstrapv1.MachineRole
	Contract   version.Contract
	Kubernetes version.Kubernetes
	// Bundle is a Secret with the cluster's secrets bundle. It is nil for a worker config, which lacks the private keys.
	Bundle *corev1.Secret
}

func (s *source) isWholeConfig() bool {
	if s.done || s.id.Kind != merge.LegacyKind || foreign(s.root) != "" {
		return false
	}

	machine := find(s.root, "/machine")

	return machine != nil && has(machine, "type", "token", "ca") && find(s.root, "/cluster/token") != nil
}

// reduceWholeConfig reduces the file that holds a complete machine config to its differences from the base config that Ichor generates.
// The base is generated with the file's own secrets, so that a secret that the bundle cannot reproduce remains and is reported.
func (c *converter) reduceWholeConfig(sources []*source) {
	index := slices.IndexFunc(sources, (*source).isWholeConfig)
	if index < 0 {
		return
	}

	legacy := sources[index]
	file := slices.DeleteFunc(slices.Clone(sources), func(s *source) bool { return s.place.File != legacy.place.File })

	var err error

	documents, valid := decodeAll(file)

	switch {
	case slices.ContainsFunc(sources[index+1:], (*source).isWholeConfig):
		err = errors.New("the input contains more than one complete machine config: convert them one at a time")
	case valid:
		// Only documents after the file can conflict with its deletions; see checkOrder.
		err = c.reduce(legacy, file, documents, slices.Index(sources, file[len(file)-1])+2)
	}

	if err != nil {
		legacy.fault("", 0, err.Error())
	}

	// An unreduced config would add an error for each of its secrets.
	for _, s := range sources {
		s.done = s.done || !valid || err != nil
	}
}

// decodeAll decodes the sources, and returns false if one of them has errors.
func decodeAll(sources []*source) ([]config.Document, bool) {
	var documents []config.Document

	for _, s := range sources {
		if s.done {
			continue
		}

		s.findLeftovers(s.root, "")

		switch patch, err := s.decode(); {
		case len(s.faults) > 0:
		case err != nil:
			s.tellAll(err)
		case len(patch.Documents()) != 1 || len(patch.Documents()[0].Deletions) > 0:
			s.fault("", 0, "a complete machine config cannot contain $patch: move the deletion to a separate file")
		default:
			documents = append(documents, patch.Documents()[0].Document)
		}
	}

	return documents, len(documents) == len(sources)
}

func (c *converter) reduce(legacy *source, file []*source, documents []config.Document, order int) error {
	provider, err := container.New(documents...)
	if err != nil {
		return err
	}

	for _, s := range file {
		c.takeClusterValues(s)
	}

	in, err := c.baseInput(provider, legacy.at(""))
	if err != nil {
		return err
	}

	base, err := machineconfig.Base(in)
	if err != nil {
		return err
	}

	for _, document := range base.Documents() {
		d := differ{document: document, taker: taker{id: merge.IDOf(document), place: legacy.place}}

		if i := slices.IndexFunc(file, func(s *source) bool { return s.id == d.id }); i < 0 {
			d.add(legacy.root, nil, "", "")
		} else if err = d.reduce(file[i]); err != nil {
			return err
		}

		for _, each := range d.removed {
			each.made, each.order = bootstrapv1.PatchDeletion{Kind: d.id.Kind, Name: d.id.Name, Path: each.pointer()}, order
			c.removals = append(c.removals, each)
		}
	}

	return nil
}

// baseInput extracts what the base config is generated from, and records it in the result.
func (c *converter) baseInput(provider machineryconfig.Provider, place Place) (*machineconfig.Input, error) {
	kubernetes, ok := rules.PinnedKubernetes(provider.Documents())
	if !ok {
		return nil, errors.New("cannot determine the Kubernetes version: set the kubelet image with a version tag")
	}

	controlPlane := provider.Machine().Type().IsControlPlane()
	whole := &Whole{Role: bootstrapv1.MachineRoleWorker, Kubernetes: kubernetes, Contract: cmp.Or(c.options.Contract, contractOf(provider))}
	c.out.Whole = whole

	c.note(place, "this is a complete machine config, so the patch keeps only what differs from the base config: set spec.talos.configContract of the "+
		"TalosClusterConfig to %s, and the version of the TalosControlPlane or MachineDeployment to %s", whole.Contract, kubernetes)

	if installerOf(provider) != "" {
		c.note(place, "the patch keeps the installer image: remove it and set spec.install of the TalosConfig to follow spec.talos.version instead")
	}

	bundle, err := machinerysecrets.NewBundleFromConfig(machinerysecrets.NewFixedClock(time.Time{}), provider)
	ca := provider.K8sAPIServerCAConfig()

	if err != nil || bundle.Certs.OS == nil || ca == nil || len(ca.AcceptedCAs()) == 0 {
		return nil, errors.New("cannot extract the secrets bundle: the config must have the Talos and Kubernetes CAs and a standard etcd encryption config")
	}

	if controlPlane {
		whole.Role = bootstrapv1.MachineRoleControlPlane
		whole.Bundle, err = c.bundleSecret(bundle, whole.Contract)
	} else {
		bundle.Certs.K8s = &x509.PEMEncodedCertificateAndKey{Crt: ca.AcceptedCAs()[0].Crt}

		c.note(place, "cluster secrets are left out: convert a control-plane config to get the secrets bundle")
	}

	return &machineconfig.Input{
		Cluster: &c.out.Cluster, Bundle: bundle, Contract: whole.Contract,
		Machine: machineconfig.Machine{ControlPlane: controlPlane, KubernetesVersion: kubernetes.String()},
	}, err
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

	holder := vault{name: c.options.Name + "-secrets-bundle", namespace: c.options.Namespace, values: map[string]string{secrets.BundleKey: string(data)}}

	return holder.object(), nil
}

// contractOf derives the config contract from the config's layout and the tag of its installer image.
func contractOf(provider machineryconfig.Provider) version.Contract {
	_, multidoc := merge.Find[*k8s.KubeClusterConfigV1Alpha1](provider.Documents())

	var contract version.Contract

	for _, each := range version.Supported() {
		if each.Machinery().MultidocKubernetesConfigSupported() != multidoc {
			continue
		}

		if contract = each; strings.Contains(installerOf(provider), ":"+each.String()+".") {
			break
		}
	}

	return contract
}

func installerOf(provider machineryconfig.Provider) string {
	if install, ok := merge.Find[*runtime.UnattendedInstallConfigV1Alpha1](provider.Documents()); ok {
		return install.Installer.Image
	}

	return provider.Machine().Install().Image()
}
