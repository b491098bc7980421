// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	machineryconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/config/types/siderolink"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/installer"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Node is a running node. One that is known only from a file has a Source, a Config and perhaps an Address.
type Node struct {
	// Source is the file, address or Machine that messages name.
	Source string

	// Config holds secrets.
	Config []byte

	Address  string
	Reported hosts.Node

	// Member is the node's etcd member, and Members are all that it lists.
	Member  etcd.MemberID
	Members []etcd.Member

	// Name is that of the node's Machine. Without one, it is derived from the hostname or the Source.
	Name string

	// Pool is the Machine's MachineDeployment, if it has one.
	Pool string

	// NamedByTemplate is true if the hostname comes from spec.hostname of the TalosConfig.
	NamedByTemplate bool
}

// Member is a Node with what its config tells.
type Member struct {
	Node

	ControlPlane bool
	Kubernetes   version.Kubernetes
	Contract     version.Contract

	// Objects are the node's own patch, with its ConfigMap.
	Objects []any

	caches    caches
	provider  machineryconfig.Provider
	running   configchange.Config
	talos     version.Talos
	installer bootstrapv1.TalosSpec

	// stockInstaller is true if Ichor can derive the config's installer image, which no patch then pins.
	stockInstaller bool

	// patches are the TalosConfigPatches that select the node, the widest first.
	patches []*bootstrapv1.TalosConfigPatch

	// values are those of the node's TalosHost.
	values map[string]string

	// settings are those that no shared patch has taken yet.
	settings []setting
}

// caches hold the documents that the nodes' configs have in common, so that each is parsed once.
type caches struct {
	parser      configchange.Parser
	running     *machineconfig.RunningCache
	conversions *convert.Cache
}

func (m *Member) errorf(format string, args ...any) error {
	return fmt.Errorf("%s: "+format, append([]any{m.Source}, args...)...)
}

func load(node Node, options Options, shared caches) (*Member, error) {
	m := &Member{Node: node, caches: shared, values: map[string]string{}}

	if err := yamlsyntax.CheckAliases(node.Config); err != nil {
		return nil, fmt.Errorf("%s: %w", m.Source, err)
	}

	provider, err := machineconfig.LoadRunning(node.Config, shared.running)
	if err != nil || provider.RawV1Alpha1() == nil || provider.Machine().Security().IssuingCA() == nil {
		return nil, m.explainInvalid(options)
	}

	m.provider = provider
	m.ControlPlane = provider.Machine().Type().IsControlPlane()

	// Parse the raw config too, because node operations compare against that.
	if m.running, err = shared.parser.Parse(node.Config); err != nil {
		return nil, m.errorf("%w", err)
	}

	m.installer, m.stockInstaller = installer.Stock(m.running.InstallerImage())

	return m, m.findTalos(options.TalosVersion)
}

// checkManageable returns what keeps Ichor from managing the node, although its config can be read.
func (m *Member) checkManageable() error {
	var errs []error

	if m.provider.Machine().Type() == machine.TypeInit {
		errs = append(errs, m.errorf("machine.type is init, with which Talos bootstraps a second etcd if the node loses its data: "+
			"change it to controlplane with talosctl patch machineconfig first"))
	}

	if !slices.ContainsFunc(contractsUpTo(m.talos.Contract()), m.fits) {
		errs = append(errs, m.errorf("the config has a layout that Talos %s cannot read: correct --talos-version", m.talos))
	}

	if _, linked := merge.Find[*siderolink.ConfigV1Alpha1](m.provider.Documents()); linked {
		errs = append(errs, m.errorf("SideroLinkConfig connects the node to Omni or Sidero Metal, and Ichor does not share a node with another manager: "+
			"take the cluster out of that manager first, as its documentation describes"))
	}

	return errors.Join(errs...)
}

// explainInvalid returns why a config cannot be loaded. It uses convert's errors, which never quote a secret.
func (m *Member) explainInvalid(options Options) error {
	if _, err := m.convert(options, version.Contract{}); err != nil {
		return err
	}

	return m.errorf("is not a complete machine config: pass the rendered config of each node, or read the nodes with --talosconfig")
}

func (m *Member) findTalos(given string) (err error) {
	if m.Reported.Version != "" {
		if m.talos, err = version.ParseKnownTalos(m.Reported.Version); err != nil {
			return m.errorf("runs an unsupported Talos version: %w; upgrade it with talosctl first", err)
		}

		return nil
	}

	if m.talos, err = version.ParseKnownTalos(cmp.Or(given, m.installer.Version)); err != nil {
		return m.errorf("the installer image names no supported Talos version (%s to %s): set --talos-version to the one that the nodes run, "+
			"and upgrade older nodes with talosctl first", version.Supported()[0], version.NewestKnown())
	}

	return nil
}

// convert reduces the config to its differences from the base config of a contract.
func (m *Member) convert(options Options, contract version.Contract) (*convert.Result, error) {
	documents := xslices.Map(manifest.Split(m.Source, m.Config), manifest.Document.ForConversion)

	// Template braces in a running config are not unfilled variables: they are meant for software on the node.
	allow := append(slices.Clone(options.Allow), rules.TemplateSyntax)

	return convert.Convert(documents, convert.Options{
		Name: unnamedValues, Layer: bootstrapv1.PatchLayerMachine, Secrets: true, Running: true, Allow: allow, Contract: contract,
		FromFile: m.Reported.Version == "", Cache: m.caches.conversions,
	})
}

func (m *Member) hostname() string {
	return cmp.Or(m.Reported.NodeName, rules.NodeName(m.provider.Documents()))
}

// checkCluster requires a control-plane node, and the same Talos CA on all nodes.
func checkCluster(members []*Member) error {
	controlPlanes := withRole(members, true)
	if len(controlPlanes) == 0 {
		return errors.New("none of the nodes is a control-plane node, which has the cluster's secrets: include all of them")
	}

	var errs []error

	first := controlPlanes[0]

	for _, m := range members {
		if !bytes.Equal(m.provider.Machine().Security().IssuingCA().Crt, first.provider.Machine().Security().IssuingCA().Crt) {
			errs = append(errs, m.errorf("belongs to another cluster than %s, because its Talos CA differs: adopt one cluster at a time", first.Source))
		}
	}

	return errors.Join(errs...)
}

// checkMembers returns every cause for which Ichor cannot manage the nodes of one cluster.
func checkMembers(members []*Member) error {
	errs := []error{checkDistinct(members), checkEtcd(withRole(members, true)), checkEndpoints(members)}

	return errors.Join(append(errs, xslices.Map(members, (*Member).checkManageable)...)...)
}

func checkDistinct(members []*Member) error {
	seen := map[string]*Member{}

	for _, m := range members {
		for _, each := range []struct{ what, value string }{{"address", m.Address}, {"hostname", m.hostname()}} {
			key := each.what + " " + each.value

			if other := seen[key]; other != nil && each.value != "" {
				return m.errorf("has the same %s as %s: list each node once, by its own address", key, other.Source)
			}

			seen[key] = m
		}
	}

	return nil
}

// checkEndpoints requires the endpoint of the first control-plane node on all nodes.
func checkEndpoints(members []*Member) error {
	var errs []error

	first := members[0]

	for _, m := range members {
		if endpoint, shared := m.endpoint(), first.endpoint(); endpoint != shared && endpoint != "" && shared != "" {
			errs = append(errs, m.errorf("has the endpoint %s, and %s has %s: a Cluster has one endpoint, and Ichor cannot change it on a "+
				"running node, so make the nodes agree with talosctl first", endpoint, first.Source, shared))
		}
	}

	return errors.Join(errs...)
}

func (m *Member) endpoint() string {
	if cluster := m.provider.K8sClusterConfig(); cluster != nil {
		return cluster.ClusterEndpoint().Redacted()
	}

	return ""
}

func checkEtcd(controlPlanes []*Member) error {
	var errs []error

	for _, member := range controlPlanes[0].Members {
		if !slices.ContainsFunc(controlPlanes, func(m *Member) bool { return m.Member == member.ID }) {
			errs = append(errs, fmt.Errorf("etcd member %s (%s) is on none of the nodes: add its node, or remove it with talosctl etcd remove-member",
				member.ID, member.Name))
		}
	}

	if len(errs) == 0 && len(controlPlanes)%2 == 0 {
		return fmt.Errorf("there are %d control-plane nodes, and a TalosControlPlane needs an odd number: add or remove one first", len(controlPlanes))
	}

	return errors.Join(errs...)
}

func withRole(members []*Member, controlPlane bool) []*Member {
	return xslices.Filter(members, func(m *Member) bool { return m.ControlPlane == controlPlane })
}
