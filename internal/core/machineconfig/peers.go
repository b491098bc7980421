// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
)

// Peer is a machine of the same cluster.
type Peer struct {
	Machine     Machine
	TalosConfig *bootstrapv1.TalosConfig
}

// ExclusiveAddresses returns the static addresses that no other machine may have. Machines can share link-local
// addresses, and those of loopback and dummy links.
func (c Config) ExclusiveAddresses() []netip.Addr {
	documents := slices.DeleteFunc(slices.Clone(c.merged.Documents()), func(document config.Document) bool {
		link, isLink := document.(config.NetworkCommonLinkConfig)

		return (isLink && link.Name() == "lo") || document.Kind() == network.DummyLinkKind
	})

	shared := map[string]bool{}

	if machine, _ := merge.Legacy(documents); machine.MachineNetwork != nil {
		for _, device := range machine.MachineNetwork.NetworkInterfaces {
			for _, prefix := range device.Addresses() {
				address, _, _ := strings.Cut(prefix, "/")
				shared[address] = device.Dummy() || device.Interface() == "lo"
			}
		}
	}

	static, _ := rules.OnlyStaticAddresses(documents)

	return slices.DeleteFunc(static, func(address netip.Addr) bool { return shared[address.String()] || !address.IsGlobalUnicast() })
}

// soleControlPlane reports whether the Cluster's status shows that exactly one control-plane Machine is desired.
func soleControlPlane(cluster *clusterv1.Cluster) bool {
	controlPlane := cluster.Status.ControlPlane

	return controlPlane != nil && ptr.Deref(controlPlane.DesiredReplicas, 0) == 1
}

func soleMachine(cluster *clusterv1.Cluster) bool {
	workers := cluster.Status.Workers

	return soleControlPlane(cluster) && (workers == nil || ptr.Deref(workers.DesiredReplicas, 0) == 0)
}

// otherControlPlanes merges the configs of the other control-plane machines, and skips those that do not merge. If a
// worker's input names none, it assumes one that only has the labels of its cluster and role.
func (r *render) otherControlPlanes() [][]config.Document {
	peers := r.in.ControlPlanes

	if len(peers) == 0 && !r.in.Machine.ControlPlane {
		peers = []Peer{{TalosConfig: &bootstrapv1.TalosConfig{}, Machine: Machine{
			Kind: KindMachine, ControlPlane: true, KubernetesVersion: r.in.Machine.KubernetesVersion,
			Labels: map[string]string{clusterv1.ClusterNameLabel: r.in.Cluster.Name, clusterv1.MachineControlPlaneLabel: ""},
		}}}
	}

	var configs [][]config.Document

	for _, peer := range peers {
		if r.in.Machine.ControlPlane && peer.Machine.Name == r.in.Machine.Name {
			continue
		}

		if documents := r.configOf(peer); documents != nil {
			configs = append(configs, documents)
		}
	}

	return configs
}

// sharedWithJoinedNode reports whether a joined node has the same finding, given that nodes already run the object that
// causes it. That is assumed, with two exceptions that are checked: findings that depend on the Kubernetes version, and
// those of install rules, since a node's own patches may supply the address or disk space that this machine lacks.
func (r *render) sharedWithJoinedNode(finding rules.Finding) bool {
	rule := finding.Rule

	if rule == rules.RemovedSetting || rule == rules.PinnedDigest {
		return slices.ContainsFunc(r.in.Joined, func(peer Peer) bool {
			other := rules.Machine{KubernetesVersion: peer.Machine.KubernetesVersion, ControlPlane: peer.Machine.ControlPlane}

			return other.KubernetesVersion != "" && slices.ContainsFunc(other.UpgradeFindings(r.configOf(peer)), finding.Same)
		})
	}

	if rule.Severity() != rules.SeverityInstall {
		return true
	}

	return rule != rules.DuplicateHostname && slices.ContainsFunc(r.in.Joined, func(peer Peer) bool {
		return slices.ContainsFunc(r.machine.InstallFindings(r.configOf(peer)), func(found rules.Finding) bool { return found.Rule == rule })
	})
}

// mayHaveRun reports whether an enforced finding is excused because its rule is newer than the cluster, and machines
// that are gone may have run cause, the object with the faulty setting. That is assumed if cause applies to no joined
// node, as for a pool at zero, a sole worker replaced without surge, or a MachinePool, whose instances have no
// TalosConfig.
func (r *render) mayHaveRun(finding rules.Finding, cause ObjectKey) bool {
	if !finding.Enforced || finding.Rule == rules.DuplicateHostname || !slices.Contains(r.in.NewerRules, finding.Rule) {
		return false
	}

	return len(r.in.InUse) > 0 && !r.appliesToJoinedNode(cause)
}

// appliesToJoinedNode reports whether cause is an input of a joined node's config. A failure to tell counts as true.
func (r *render) appliesToJoinedNode(cause ObjectKey) bool {
	isCause := func(source Source) bool { return source.Kind == cause.Kind && source.Name == cause.Name }

	return slices.ContainsFunc(r.in.Joined, func(peer Peer) bool {
		if peer.TalosConfig.Name == "" { // Without its TalosConfig, the node's inputs are unknown.
			return false
		}

		other, err := r.prepareFor(peer)

		return err != nil || slices.ContainsFunc(other.inputs(), isCause)
	})
}

func (r *render) prepareFor(peer Peer) (*render, error) {
	in := r.inputOf(peer)
	in.Patches = withoutUnresolved(&in)

	return prepare(&in)
}

// configOf returns the merged documents of another machine, or nil if they do not merge.
func (r *render) configOf(peer Peer) []config.Document {
	other, err := r.prepareFor(peer)
	if err != nil {
		return nil
	}

	merged, _, err := other.mergeOnce()
	if err != nil {
		return nil
	}

	return merged.Documents()
}

func (r *render) inputOf(peer Peer) Input {
	in := *r.in
	in.Machine = peer.Machine
	in.TalosConfig = peer.TalosConfig
	in.Provenance = false

	// A peer without a version follows its control plane. Merging its config needs some version.
	in.Machine.KubernetesVersion = cmp.Or(peer.Machine.KubernetesVersion, r.in.Machine.KubernetesVersion)

	return in
}

// machineWithNodeName returns another machine to which a patch gives the same Node name, or "". Merging is slow, so it
// merges only the configs that may get that hostname, from a placeholder or from a patch that spells it out.
func (r *render) machineWithNodeName(nodeName string) string {
	if len(r.in.Machines) == 0 {
		return ""
	}

	host, _, _ := strings.Cut(nodeName, ".")

	hostnames := xslices.FlatMap(r.in.Patches, func(patch *Patch) []values.Field { return patch.hostnames })

	naming := xslices.Filter(r.in.Patches, func(patch *Patch) bool {
		name, _, _ := strings.Cut(patch.nodeName, ".")

		return name == host
	})

	in := *r.in

	applies := func(patch *Patch) bool {
		targeted, _ := patch.targets(&in)

		return targeted || slices.Contains(in.TalosConfig.Spec.PatchRefs, bootstrapv1.PatchReference{Name: patch.object.Name})
	}

	expandsToHost := func(field values.Field) bool {
		first, _, _ := strings.Cut(field.Expand(in.value), ".")

		return strings.EqualFold(first, host)
	}

	for _, peer := range r.in.Machines {
		in.Machine = peer.Machine
		in.TalosConfig = peer.TalosConfig
		mayHaveName := slices.ContainsFunc(hostnames, expandsToHost) || slices.ContainsFunc(naming, applies)

		if peer.Machine.Name != r.in.Machine.Name && mayHaveName && rules.NodeName(r.configOf(peer)) == nodeName {
			return peer.Machine.Name
		}
	}

	return ""
}

// withoutUnresolved returns the patches without the documents that refer to objects that were not read for this render.
func withoutUnresolved(in *Input) []*Patch {
	patches := slices.Clone(in.Patches)

	for _, object := range ReferencedObjects(*in) {
		if _, read := in.References.objects[object]; read {
			continue
		}

		for i := range patches {
			patches[i], _ = patches[i].Without(object)
		}
	}

	return patches
}
