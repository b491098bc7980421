// SPDX-License-Identifier: Apache-2.0

package upgradepath

import (
	"cmp"
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/stages"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Of derives a Cluster's upgrade path from its Machines, so that the controllers and the CLI agree. It ends at the versions
// that have been promoted. config and promoted may be nil.
func Of(tcp *controlplanev1.TalosControlPlane, config *bootstrapv1.TalosClusterConfig, promoted *stages.Promoted, machines []clusterv1.Machine) Path {
	limit, _ := version.ParseKubernetes(promoted.KubernetesLimit(tcp.Spec.Version))

	var p Path
	if tcp.Spec.NodeOperations.UpgradePath.Enabled() {
		p = ofMachines(tcp, promoted.ClusterConfig(config), limit, machines)
	}

	p.limit = limit
	if p.controlPlane.IsZero() {
		p.controlPlane = limit
	}

	return p
}

// ofMachines returns the path of a control plane that has opted in. Kubernetes stops at limit, unless that is zero.
func ofMachines(tcp *controlplanev1.TalosControlPlane, config *bootstrapv1.TalosClusterConfig, limit version.Kubernetes, machines []clusterv1.Machine) Path {
	spec := tcp.Spec
	spec.Version = cmp.Or(limit.String(), spec.Version)
	nodes := make([]Node, 0, len(machines))

	for i := range machines {
		n := pathNodeOf(tcp, config, &machines[i])
		if !limit.IsZero() && n.Wants.Kubernetes.Compare(limit) > 0 {
			n.Wants.Kubernetes = limit
		}

		if n.ControlPlane || machines[i].DeletionTimestamp.IsZero() { // a deleted Machine's API server may still serve
			nodes = append(nodes, n)
		}
	}

	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Compare(a.Name, b.Name) }) // messages must not depend on a cache's order

	return New(&spec, nodes)
}

// KubernetesOf returns the Kubernetes version that a Machine specifies. One without a version, such as an adopted
// worker, follows its control plane. The control plane may be nil.
func KubernetesOf(tcp *controlplanev1.TalosControlPlane, machine *clusterv1.Machine) string {
	if tcp == nil {
		return machine.Spec.Version
	}

	return cmp.Or(machine.Spec.Version, tcp.Spec.Version)
}

// ReportedVersions returns the versions in a Machine's status.
func ReportedVersions(machine *clusterv1.Machine) Versions {
	var reported Versions

	if info := machine.Status.NodeInfo; info != nil {
		// The OS image has the form "Talos (v1.14.1)".
		reported.Talos, _ = version.ParseTalos(strings.Trim(strings.TrimPrefix(info.OSImage, "Talos "), "()"))
		reported.Kubernetes, _ = version.ParseKubernetes(info.KubeletVersion)
	}

	return reported
}

// pathNodeOf returns the versions that a Machine runs and wants, and whether its last upgrade has yet to succeed.
func pathNodeOf(tcp *controlplanev1.TalosControlPlane, config *bootstrapv1.TalosClusterConfig, machine *clusterv1.Machine) Node {
	// clusterctl move drops a Machine's status but keeps its provider ID, which shows that the node exists.
	n := Node{Name: machine.Name, Runs: ReportedVersions(machine), Unreported: machine.Spec.ProviderID != "" && machine.Status.NodeInfo == nil}

	if !nodeops.Covers(machine) {
		return n // node operations do not cover it, so only its kubelet's skew counts
	}

	// The assessment of the node reports invalid settings and annotations.
	settings, _ := machineconfig.TalosFor(config, machine.Labels)
	state, _ := nodeops.StateOf(machine)

	n.Wants.Talos, _ = version.ParseTalos(settings.Version)
	n.Wants.Kubernetes, _ = version.ParseKubernetes(KubernetesOf(tcp, machine))

	work := &state.Record.Work
	runs := n.Runs.Talos.String()
	verifying := work.Kind == nodeops.KindUpgrade && work.Target.Version == runs
	failed := state.Failure.Kind == nodeops.KindUpgrade && state.Failure.Goal == nodeops.UpgradeGoal(runs, settings.SchematicID)

	n.TalosUnverified = verifying || failed
	n.ConfigUnverified = work.Component != "" || state.Failure.Kind == nodeops.KindConfig

	if _, n.ControlPlane = machine.Labels[clusterv1.MachineControlPlaneLabel]; n.ControlPlane {
		n.followControlPlane(tcp, machine)
	}

	return n
}

// followControlPlane sets a control-plane node's Kubernetes versions from its Machine. An in-place upgrade sets the hop
// annotation when it begins, and spec.version when it ends. The node counts as upgraded only after the latter.
func (n *Node) followControlPlane(tcp *controlplanev1.TalosControlPlane, machine *clusterv1.Machine) {
	specified, _ := version.ParseKubernetes(machine.Spec.Version)
	hop, _ := version.ParseKubernetes(machine.Annotations[controlplanev1.KubernetesHopAnnotation])

	n.NewestComponent = slices.MaxFunc([]version.Kubernetes{specified, hop}, version.Kubernetes.Compare)
	n.Wants.Kubernetes, _ = version.ParseKubernetes(tcp.Spec.Version)

	if n.Runs.Kubernetes.IsZero() || specified.Compare(n.Runs.Kubernetes) < 0 {
		n.Runs.Kubernetes = specified
	}
}
