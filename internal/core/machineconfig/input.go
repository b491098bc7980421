// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"strings"

	machinerysecrets "github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// Input holds everything that a config is rendered from. Render does not modify it, so renders may share its parts.
type Input struct {
	// Cluster that the machine belongs to. Its control-plane endpoint must be set.
	Cluster *clusterv1.Cluster

	// Machine describes the Machine or MachinePool.
	Machine Machine

	// Bundle is the cluster's secrets. It is never printed.
	Bundle *machinerysecrets.Bundle

	// PlaceholderBundle is true if Bundle is not the cluster's own, so that other inputs cannot be checked against it.
	PlaceholderBundle bool

	// Rotation is the state of the rotation of one of the bundle's CAs. It is never printed.
	Rotation secrets.Rotation

	// Contract is the config format to render; see SelectContract.
	Contract version.Contract

	// Talos is the version of a running node to validate the config for. Unset: the version that a new Machine boots.
	Talos version.Talos

	// TalosConfig of the machine.
	TalosConfig *bootstrapv1.TalosConfig

	// ClusterConfig that targets the Cluster, or nil; see SelectClusterConfig.
	ClusterConfig *bootstrapv1.TalosClusterConfig

	// Storages are the TalosStorages of the namespace; the one that governs the machine is selected.
	Storages []bootstrapv1.TalosStorage

	// Patches are the TalosConfigPatches of the namespace; those that target the machine are selected.
	Patches []*Patch

	// Credentials are the values of the Secrets that ClusterConfig references; see ResolveCredentials.
	Credentials Credentials

	// References are the values of the Secrets and ConfigMaps that the patches reference; see ReferencedObjects.
	References References

	// Previous is any earlier result of Render, or the zero value. It saves encoding and decoding the documents that both
	// configs have in common, and never changes the result.
	Previous Config

	// Provenance enables recording what set each value, which slows rendering down.
	Provenance bool

	// Strict also enforces rules that reject input that an earlier release accepted. The CLI sets it. Controllers must
	// not, so that stored objects keep rendering.
	Strict bool

	// Proposed is set for manifests under review, which may be meant for a running cluster.
	Proposed bool

	// Descriptive is set to show or compare a config that no node gets from this render. Nodes may already run it, so
	// without Running or FirstInstall, what is certain to cause an outage is only a warning.
	Descriptive bool

	// Running is the config that the node runs, if there is a node. A change from it that is certain to cause an outage is
	// an error. What the node already runs is only a warning. It also keeps the node's config as it is where releases
	// render differently, so Fingerprint needs it too. It holds secrets.
	Running []byte

	// RunningCache, which may be nil, saves decoding the documents that nodes have in common. It never changes the result.
	RunningCache *RunningCache

	// FirstInstall is set for the config that a new machine boots from. What is certain to fail is then an error, unless
	// the object that causes it is in InUse.
	FirstInstall bool

	// InUse are the objects that a node runs in their current generation. It is nil until the nodes have been read.
	InUse map[ObjectKey]bool

	// Joined are the machines that have a Node. An install rule is no error if one of them works with the same finding.
	Joined []Peer

	// NewerRules are the rules that the cluster predates. They are no error in an object that applies to none of Joined.
	NewerRules []rules.ID

	// ControlPlanes are the control-plane machines, for rules that span machines. They do not affect the rendered bytes.
	ControlPlanes []Peer

	// Machines are the cluster's machines, for finding a shared hostname. They do not affect the rendered bytes either.
	Machines []Peer

	// anyVersion is set by Unvalidated.
	anyVersion bool
}

// Machine holds the render inputs from a Cluster API Machine or MachinePool.
type Machine struct {
	// Name of the Machine or MachinePool.
	Name string

	// Kind is Machine or MachinePool.
	Kind string

	// Labels of the Machine, or of the machine template of the MachinePool.
	Labels map[string]string

	// KubernetesVersion is spec.version, for example "v1.36.1".
	KubernetesVersion string

	// InfrastructureName is the name of the infrastructure machine object.
	InfrastructureName string

	// Taints is spec.taints. A worker registers its Node with them.
	Taints []clusterv1.MachineTaint

	// ControlPlane reports whether the machine carries the control-plane label.
	ControlPlane bool

	// Values are those of the Machine's annotations and of its TalosHost.
	Values values.Set

	// AwaitsHost is true if the machine is to run on a TalosHost whose values are not known yet.
	AwaitsHost bool

	// InfrastructureKind is that of the infrastructure machine. Only validation reads it, so no fingerprint includes it.
	InfrastructureKind string `json:"-"`
}

// NewMachine extracts the render inputs from a Machine.
func NewMachine(machine *clusterv1.Machine) Machine {
	_, controlPlane := machine.Labels[clusterv1.MachineControlPlaneLabel]
	own := values.OfMachine(machine.Annotations)

	// The CLI's machines still refer to a template.
	infrastructureKind := strings.TrimSuffix(machine.Spec.InfrastructureRef.Kind, "Template")
	onHost := infrastructureKind == infrastructurev1.TalosHostMachineKind

	return Machine{
		Name:               machine.Name,
		Kind:               KindMachine,
		Labels:             machine.Labels,
		KubernetesVersion:  machine.Spec.Version,
		InfrastructureName: machine.Spec.InfrastructureRef.Name,
		Taints:             machine.Spec.Taints,
		ControlPlane:       controlPlane,
		Values:             own,
		AwaitsHost:         onHost && own[values.HostAddress] == "",
		InfrastructureKind: infrastructureKind,
	}
}

// NewMachinePool extracts the render inputs from a MachinePool. All current and future instances share one config.
func NewMachinePool(pool *clusterv1.MachinePool) Machine {
	template := pool.Spec.Template

	return Machine{
		Name:               pool.Name,
		Kind:               KindMachinePool,
		Labels:             template.Labels,
		KubernetesVersion:  template.Spec.Version,
		InfrastructureName: template.Spec.InfrastructureRef.Name,
		InfrastructureKind: template.Spec.InfrastructureRef.Kind,
		Taints:             template.Spec.Taints,
	}
}

// FollowsControlPlane reports whether the machine is a worker without a version, which gets that of its control plane.
// A MachinePool needs its own, because nothing upgrades its instances in place.
func (m Machine) FollowsControlPlane() bool {
	return m.KubernetesVersion == "" && m.Kind == KindMachine && !m.ControlPlane
}

// Role returns the machine's role in its cluster.
func (m Machine) Role() bootstrapv1.MachineRole {
	if m.ControlPlane {
		return bootstrapv1.MachineRoleControlPlane
	}

	return bootstrapv1.MachineRoleWorker
}
