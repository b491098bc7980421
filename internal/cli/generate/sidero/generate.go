// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// This file follows reconcileGenerate and genConfigs of cluster-api-bootstrap-provider-talos v0.7.

const sampleHostname = "ichor-sample"

// applyPatches sets t.patched to the config that the old provider would build, minus a hostname from spec.hostname.
// That provider sets such a hostname before the patches up to Talos 1.11, and after them from 1.12.
func (t *translation) applyPatches(spec *yaml.Node) error {
	patches, err := patchesOf(spec)
	if err != nil {
		return err
	}

	t.patched = t.base.Clone()

	source := HostnameSource(yamlsyntax.Text(spec, "/hostname/source"))
	named := source != "" && t.owner.kind() != machineconfig.KindMachinePool
	namedFirst := named && !t.input.Contract.AtLeast(12)

	if namedFirst {
		t.patched.RawV1Alpha1().MachineConfig.MachineNetwork = &v1alpha1.NetworkConfig{NetworkHostname: sampleHostname}
	}

	for _, each := range patches {
		t.useSamples(each.root)

		if t.patched, err = convert.Apply(t.patched, each.root); err != nil {
			return fmt.Errorf("%s: %w", each.field, err)
		}
	}

	switch section := t.patched.RawV1Alpha1().MachineConfig.MachineNetwork; {
	case namedFirst && section != nil && section.NetworkHostname == sampleHostname:
		section.NetworkHostname = ""
		t.spec.Hostname.Source = source
	case namedFirst:
		t.warnings = append(t.warnings, "hostname.source is left out, because a patch replaces machine.network or its hostname, so that it had no effect")
	case named:
		isHostname := func(document config.Document) bool { return document.Kind() == network.HostnameKind }

		t.spec.Hostname.Source = source
		t.patched, err = container.New(append(slices.DeleteFunc(t.patched.Documents(), isHostname), xslices.Filter(t.base.Documents(), isHostname)...)...)
	}

	return err
}

// extractClusterValues handles patches that set the cluster's networks, name or endpoint, which Ichor takes from the
// Cluster. It compares them with the Cluster, and resets them to the base config's placeholders.
func (t *translation) extractClusterValues() error {
	_, base := merge.Legacy(t.base.Documents())
	_, patched := merge.Legacy(t.patched.Documents())

	if base.ClusterNetwork != nil {
		patched.ClusterNetwork = cmp.Or(patched.ClusterNetwork, &v1alpha1.ClusterNetworkConfig{})
		own, generated := patched.ClusterNetwork, base.ClusterNetwork

		own.PodSubnet = t.resolveNetwork("pods/cidrBlocks", own.PodSubnet, generated.PodSubnet, constants.DefaultIPv4PodCIDR)
		own.ServiceSubnet = t.resolveNetwork("services/cidrBlocks", own.ServiceSubnet, generated.ServiceSubnet, constants.DefaultIPv4ServiceCIDR)
		own.DNSDomain = t.resolveNetwork("serviceDomain", []string{own.DNSDomain}, []string{generated.DNSDomain}, constants.DefaultDNSDomain)[0]
	}

	var errs []error

	if patched.ClusterName != base.ClusterName {
		errs = append(errs, t.compareIdentity("cluster.clusterName", patched.ClusterName, t.cluster.name(), "spec.identity.name of a TalosClusterConfig"))
		patched.ClusterName = base.ClusterName
	}

	if own := endpointOf(patched); own != "" && base.ControlPlane != nil && own != endpointOf(base) {
		own = cmp.Or(t.variableEndpoint, own)
		errs = append(errs, t.compareIdentity("cluster.controlPlane.endpoint", own, t.endpoint(), "spec.controlPlaneEndpoint of the Cluster"))
		patched.ControlPlane.Endpoint = base.ControlPlane.Endpoint
	}

	return errors.Join(errs...)
}

// resolveNetwork returns the value for a network field of the config: generated, the base config's placeholder, if the
// patched value equals the Cluster's, and else the patched one, with a warning. preset is the field's default.
func (t *translation) resolveNetwork(field string, patched, generated []string, preset string) []string {
	// A JSON patch may have appended to the generated list, so only its placeholder becomes the Cluster's value.
	ofCluster := cmp.Or(strings.Join(t.network(field), ","), preset)
	effective := strings.ReplaceAll(cmp.Or(strings.Join(patched, ","), preset), generated[0], ofCluster)

	if effective == ofCluster {
		t.samples = slices.DeleteFunc(t.samples, func(s sample) bool {
			return s.text == effective && merge.Within(merge.JoinPointer(s.path), "/cluster/network")
		})

		return generated
	}

	if !slices.Contains(t.allow, rules.ClusterNetwork) {
		t.allow = append(t.allow, rules.ClusterNetwork)
	}

	t.warnings = append(t.warnings, fmt.Sprintf("the patch overrides spec.clusterNetwork.%s of the Cluster with %s, as the old patches did: "+
		"set it on the Cluster instead, so that all machines agree", strings.ReplaceAll(field, "/", "."), effective))

	return strings.Split(effective, ",")
}

// compareIdentity fails if the patched name or endpoint differs from the Cluster's. It only warns if either is unknown.
func (t *translation) compareIdentity(field, patched, ofCluster, instead string) error {
	switch {
	case patched == ofCluster:
	case ofCluster == "" || placeholder.MatchString(patched+ofCluster):
		t.warnings = append(t.warnings, fmt.Sprintf("%s is left out, because Ichor takes it from the Cluster: if that differs from %s, set %s", field, patched, instead))
	default:
		return fmt.Errorf("a patch sets %s to %q, but Ichor takes it from the Cluster, which has %q: remove it from the patch, and set %s",
			field, patched, ofCluster, instead)
	}

	return nil
}

func endpointOf(cluster *v1alpha1.ClusterConfig) string {
	if cluster.ControlPlane == nil || cluster.ControlPlane.Endpoint == nil {
		return ""
	}

	return cluster.ControlPlane.Endpoint.Redacted()
}

// endpoint returns the control-plane URL, or "" if a controller assigns it.
func (s surroundings) endpoint() string {
	for _, o := range []*object{s.cluster, s.infrastructure} {
		if host := o.field("/spec/controlPlaneEndpoint/host"); host != "" {
			return "https://" + net.JoinHostPort(host, cmp.Or(o.field("/spec/controlPlaneEndpoint/port"), "6443"))
		}
	}

	return ""
}

// network returns the values in a field of the Cluster's spec.clusterNetwork.
func (s surroundings) network(field string) []string {
	var given []string

	visit(yamlsyntax.Find(s.cluster.root, "/spec/clusterNetwork/"+field), nil, func(node *yaml.Node, _ []string) {
		if node.Value != "" {
			given = append(given, node.Value)
		}
	})

	return given
}
