// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/labels/format"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/load/topology"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
)

// Kinds that machines derive from, in addition to those in package machineconfig.
const (
	KindMachineDeployment   = "MachineDeployment"
	KindMachineSet          = "MachineSet"
	KindTalosConfigTemplate = "TalosConfigTemplate"
	KindTalosControlPlane   = "TalosControlPlane"
)

// Subject is a machine that a config can be rendered for: a Machine, a MachinePool, or the Machine that a
// TalosControlPlane, MachineDeployment or MachineSet would create.
type Subject struct {
	// Ref is the Machine or MachinePool, the object that would create the machine, or the TalosHost that it would run on.
	Ref manifest.Ref

	// Machine holds the render inputs. A machine derived from a template is named "<owner>-template".
	Machine machineconfig.Machine

	// FollowsControlPlane is true if the template has no Kubernetes version, so that Machine has that of ControlPlane.
	FollowsControlPlane bool

	// Cluster is the Cluster of the machine.
	Cluster *clusterv1.Cluster

	// Resolution records how the Cluster was completed.
	Resolution manifest.Resolution

	// ControlPlane is the Cluster's TalosControlPlane, or nil if the input has none.
	ControlPlane *controlplanev1.TalosControlPlane

	// TalosConfig is the machine's config. It derives from Template if set, or from Ref if that is a TalosControlPlane.
	TalosConfig *bootstrapv1.TalosConfig

	// Template is the name of the source TalosConfigTemplate, if any.
	Template string

	// Running is the config that the machine is assumed to run, if any. It holds secrets.
	Running []byte

	// Replicas is the number of Machines that the owner specifies, or -1.
	Replicas int32

	// Infrastructure, FailureDomain and RolloutAfter are those of the owner. A Machine has none.
	Infrastructure clusterv1.ContractVersionedObjectReference
	FailureDomain  string
	RolloutAfter   metav1.Time

	// Machines are those that must not share a hostname with this one.
	Machines []machineconfig.Peer

	controlPlanes []machineconfig.Peer

	// isNew is set if the machine has yet to get the config that it boots from.
	isNew bool

	// owner is the object that has the machine's fields. It equals Ref, unless that is a TalosHost.
	owner manifest.Ref
}

// MissingError reports a referenced object that is not in the input.
type MissingError struct {
	// From and Field locate the reference.
	From  manifest.Ref
	Field string

	// Ref is the missing object.
	Ref manifest.Ref
}

// Error implements error.
func (m *MissingError) Error() string {
	return fmt.Sprintf("%s is not in the input: add its manifest, or correct the reference", m.Ref)
}

// MissingErrors returns the MissingErrors that the error of Subjects joins.
func MissingErrors(err error) (all []*MissingError) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, each := range joined.Unwrap() {
			if missing, ok := errors.AsType[*MissingError](each); ok {
				all = append(all, missing)
			}
		}
	}

	return all
}

// origin is the object or template that a machine derives from.
type origin struct {
	ref         manifest.Ref
	clusterName string
	field       string
	bootstrap   clusterv1.Bootstrap
	machine     machineconfig.Machine

	// installed is set for a Machine that has bootstrap data or a Node.
	installed bool

	// config is set if the owner embeds the TalosConfig spec.
	config *bootstrapv1.TalosConfigSpec

	// infrastructure and failureDomain are set for a template.
	infrastructure clusterv1.ContractVersionedObjectReference
	failureDomain  string
	replicas       *int32
	rolloutAfter   metav1.Time
}

// Subjects returns the set's machines, sorted by namespace, kind and name. Machines that Ichor does not configure are
// returned in others. The error joins a MissingError for each machine omitted because of an unresolved reference.
func Subjects(set *manifest.Set) (subjects []*Subject, others []manifest.Ref, err error) {
	var errs []error

	for _, each := range origins(set) {
		ref := each.bootstrap.ConfigRef
		if each.config == nil && ref.APIGroup != bootstrapv1.GroupVersion.Group {
			others = append(others, each.ref)

			continue
		}

		subject, missing := each.subject(set)
		if missing != nil {
			errs = append(errs, missing)

			continue
		}

		subjects = append(subjects, each.onHosts(set, subject)...)
	}

	slices.SortStableFunc(subjects, func(a, b *Subject) int {
		return cmp.Or(cmp.Compare(a.Ref.Namespace, b.Ref.Namespace), cmp.Compare(a.Ref.Kind, b.Ref.Kind), cmp.Compare(a.Ref.Name, b.Ref.Name))
	})

	linkPeers(subjects)

	return subjects, others, errors.Join(errs...)
}

// origins returns an entry for each Machine and each object that creates machines, with Cluster API's defaults.
func origins(set *manifest.Set) []origin {
	var all []origin

	for _, machine := range set.Machines {
		withDefaults := machine.DeepCopy()
		withDefaults.Spec.Version = versionOf(set, machine)
		applyMachineDefaults(&withDefaults.ObjectMeta.Labels, &withDefaults.Spec, machine.Spec.ClusterName, nil)

		all = append(all, origin{
			ref:         manifest.RefTo(machineconfig.KindMachine, machine),
			clusterName: machine.Spec.ClusterName, field: "spec.bootstrap.configRef", bootstrap: machine.Spec.Bootstrap,
			machine:   machineconfig.NewMachine(withDefaults),
			installed: machine.Spec.Bootstrap.DataSecretName != nil || machine.Status.NodeRef.IsDefined(),
		})
	}

	for _, pool := range set.MachinePools {
		withDefaults := pool.DeepCopy()
		template := &withDefaults.Spec.Template
		applyMachineDefaults(&template.ObjectMeta.Labels, &template.Spec, pool.Spec.ClusterName, nil)

		all = append(all, origin{
			ref:         manifest.RefTo(machineconfig.KindMachinePool, pool),
			clusterName: pool.Spec.ClusterName, field: "spec.template.spec.bootstrap.configRef", bootstrap: template.Spec.Bootstrap,
			machine: machineconfig.NewMachinePool(withDefaults), infrastructure: template.Spec.InfrastructureRef, replicas: pool.Spec.Replicas,
		})
	}

	for _, set := range set.MachineSets {
		all = append(all, templated(KindMachineSet, set, set.Spec.ClusterName, set.Spec.Template, set.Spec.Replicas, clusterv1.MachineSetNameLabel))
	}

	for _, d := range set.MachineDeployments {
		deployment := templated(KindMachineDeployment, d, d.Spec.ClusterName, d.Spec.Template, d.Spec.Replicas, clusterv1.MachineDeploymentNameLabel)
		deployment.rolloutAfter = d.Spec.Rollout.After
		all = append(all, deployment)
	}

	for _, controlPlane := range set.TalosControlPlanes {
		if cluster := ClusterOf(set, controlPlane); cluster != nil {
			all = append(all, ofControlPlane(controlPlane, cluster.Name))
		}
	}

	return all
}

// UsesTemplate reports whether an object refers to a TalosConfigTemplate, even without a host to create a machine on.
func UsesTemplate(set *manifest.Set, template *bootstrapv1.TalosConfigTemplate) bool {
	inClass := slices.ContainsFunc(set.ClusterClasses, func(class *clusterv1.ClusterClass) bool {
		return topology.Uses(class, KindTalosConfigTemplate, template.Namespace, template.Name)
	})

	return inClass || slices.ContainsFunc(origins(set), func(o origin) bool {
		ref := o.bootstrap.ConfigRef

		return o.ref.Namespace == template.Namespace && ref.APIGroup == bootstrapv1.GroupVersion.Group &&
			ref.Kind == KindTalosConfigTemplate && ref.Name == template.Name
	})
}

// ClusterOf returns the Cluster that references the TalosControlPlane, or nil if the set has none.
func ClusterOf(set *manifest.Set, controlPlane *controlplanev1.TalosControlPlane) *clusterv1.Cluster {
	return lists.First(set.Clusters, func(cluster *clusterv1.Cluster) bool { return ControlPlaneOf(set, cluster) == controlPlane })
}

// ControlPlaneOf returns the TalosControlPlane that a Cluster references, or nil if the set has none.
func ControlPlaneOf(set *manifest.Set, cluster *clusterv1.Cluster) *controlplanev1.TalosControlPlane {
	if ref := cluster.Spec.ControlPlaneRef; ref.Kind == KindTalosControlPlane && ref.APIGroup == controlplanev1.GroupVersion.Group {
		return manifest.Find(set.TalosControlPlanes, cluster.Namespace, ref.Name)
	}

	return nil
}

// ofControlPlane returns the machine that a TalosControlPlane would create.
func ofControlPlane(controlPlane *controlplanev1.TalosControlPlane, cluster string) origin {
	machine := &clusterv1.Machine{Spec: clusterv1.MachineSpec{Version: controlPlane.Spec.Version, Taints: controlPlane.Spec.MachineTemplate.Spec.Taints}}
	machine.Name = templateName(controlPlane.Name)
	machine.Namespace = controlPlane.Namespace
	machine.Labels = maps.Clone(controlPlane.Spec.MachineTemplate.ObjectMeta.Labels)
	machine.Annotations = controlPlane.Spec.MachineTemplate.ObjectMeta.Annotations
	machine.Spec.InfrastructureRef = controlPlane.Spec.MachineTemplate.Spec.InfrastructureRef
	machine.Spec.InfrastructureRef.Name = machine.Name

	applyMachineDefaults(&machine.Labels, &machine.Spec, cluster, map[string]string{
		clusterv1.MachineControlPlaneLabel: "", clusterv1.MachineControlPlaneNameLabel: format.MustFormatValue(controlPlane.Name),
	})

	return origin{
		ref:         manifest.RefTo(KindTalosControlPlane, controlPlane),
		clusterName: cluster, machine: machineconfig.NewMachine(machine), config: &controlPlane.Spec.TalosConfigSpec,
		infrastructure: controlPlane.Spec.MachineTemplate.Spec.InfrastructureRef,
		replicas:       cmp.Or(controlPlane.Spec.Replicas, new(int32(1))), rolloutAfter: controlPlane.Spec.Rollout.After,
	}
}

// templated returns the machine that Cluster API would create from a template.
func templated(kind string, owner metav1.Object, clusterName string, template clusterv1.MachineTemplateSpec, replicas *int32, ownerLabel string) origin {
	machine := &clusterv1.Machine{Spec: *template.Spec.DeepCopy()}
	machine.Name = templateName(owner.GetName())
	machine.Namespace = owner.GetNamespace()
	machine.Labels = maps.Clone(template.Labels)
	machine.Annotations = template.Annotations
	machine.Spec.InfrastructureRef.Name = machine.Name

	applyMachineDefaults(&machine.Labels, &machine.Spec, clusterName, map[string]string{ownerLabel: owner.GetName()})

	return origin{
		ref: manifest.RefTo(kind, owner), replicas: replicas,
		clusterName: clusterName, field: "spec.template.spec.bootstrap.configRef", bootstrap: template.Spec.Bootstrap,
		machine: machineconfig.NewMachine(machine), infrastructure: template.Spec.InfrastructureRef, failureDomain: template.Spec.FailureDomain,
	}
}

// templateName names the placeholder for an owner's Machines, shortened to fit a hostname as real Machine names are.
func templateName(owner string) string {
	const suffix = "-template"

	return owner[:min(len(owner), validation.DNS1123LabelMaxLength-len(suffix))] + suffix
}

// applyMachineDefaults adds what Cluster API does: the labels of the cluster and the owner, and the version's "v".
func applyMachineDefaults(labels *map[string]string, spec *clusterv1.MachineSpec, clusterName string, more map[string]string) {
	if *labels == nil {
		*labels = map[string]string{}
	}

	(*labels)[clusterv1.ClusterNameLabel] = clusterName
	maps.Copy(*labels, more)

	if spec.Version != "" && !strings.HasPrefix(spec.Version, "v") {
		spec.Version = "v" + spec.Version
	}
}

// subject resolves the origin's Cluster and TalosConfig, which may be embedded, in a template, or an object.
func (o origin) subject(set *manifest.Set) (*Subject, *MissingError) {
	missing := func(field, kind, name string) *MissingError {
		return &MissingError{From: o.ref, Field: field, Ref: manifest.Ref{Kind: kind, Namespace: o.ref.Namespace, Name: name}}
	}

	cluster := manifest.Find(set.Clusters, o.ref.Namespace, o.clusterName)
	if cluster == nil {
		return nil, missing("spec.clusterName", machineconfig.KindCluster, o.clusterName)
	}

	subject := &Subject{Ref: o.ref, owner: o.ref, Machine: o.machine, Cluster: cluster, Replicas: ptr.Deref(o.replicas, -1), isNew: !o.installed}
	subject.Infrastructure = o.infrastructure
	subject.FailureDomain = o.failureDomain
	subject.RolloutAfter = o.rolloutAfter
	subject.ControlPlane = ControlPlaneOf(set, cluster)
	subject.Resolution = set.ResolutionOf(cluster)

	if o.machine.FollowsControlPlane() && subject.ControlPlane != nil {
		subject.FollowsControlPlane = true
		subject.Machine.KubernetesVersion = subject.ControlPlane.Spec.Version
	}

	// The TalosHost may be newer than the Machine's copy of its values.
	if host := subject.Host(set); host != nil {
		subject.Machine = subject.Machine.OnHost(host)
	}

	ref := o.bootstrap.ConfigRef
	spec := o.config

	if ref.Kind == KindTalosConfigTemplate {
		template := manifest.Find(set.TalosConfigTemplates, o.ref.Namespace, ref.Name)
		if template == nil {
			return nil, missing(o.field, ref.Kind, ref.Name)
		}

		subject.Template = template.Name
		spec = &template.Spec.Template.Spec
	}

	if spec != nil {
		subject.TalosConfig = &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Namespace: o.ref.Namespace, Name: o.machine.Name}, Spec: *spec}

		return subject, nil
	}

	// A reference to any other kind in Ichor's group is unresolved, even if a TalosConfig has that name.
	kind := cmp.Or(ref.Kind, machineconfig.KindTalosConfig)
	if kind == machineconfig.KindTalosConfig {
		subject.TalosConfig = manifest.Find(set.TalosConfigs, o.ref.Namespace, ref.Name)
	}

	if subject.TalosConfig == nil {
		return nil, missing(o.field, kind, ref.Name)
	}

	return subject, nil
}

// Matches reports whether a command-line name selects the subject. It accepts the name of the machine or its owner,
// even without a generated suffix, after an optional kind or namespace: "MachineDeployment/workers", "default/w1".
func (s *Subject) Matches(name string) bool {
	if prefix, rest, ok := strings.Cut(name, "/"); ok {
		name = rest
		if !strings.EqualFold(prefix, s.Ref.Kind) && prefix != s.Ref.Namespace {
			return false
		}
	}

	return name == s.Machine.Name || name == s.Ref.Name || name+"-"+topology.SampleSuffix == s.Ref.Name
}

// Owner returns the object that has the machine's fields. It equals Ref, unless that is a TalosHost.
func (s *Subject) Owner() manifest.Ref { return s.owner }

// Object maps a source to an input object and path. Values from a template are attributed to the template.
func (s *Subject) Object(source machineconfig.Source) (ref manifest.Ref, path string) {
	ofControlPlane := s.owner.Kind == KindTalosControlPlane
	isMachine := source.Kind == s.Machine.Kind && source.Name == s.Machine.Name
	isConfig := source.Kind == machineconfig.KindTalosConfig && source.Name == s.TalosConfig.Name
	isEndpoint := source.Kind == machineconfig.KindCluster && strings.HasPrefix(source.Path, "spec.controlPlaneEndpoint")

	switch {
	case isEndpoint && s.Resolution.EndpointFrom != nil:
		return s.Resolution.EndpointFrom.Ref, source.Path
	case ofControlPlane && isConfig:
		return s.owner, strings.Replace(source.Path, "spec", "spec.talosConfigSpec", 1)
	case ofControlPlane && isMachine:
		return s.owner, inControlPlane(source.Path)
	case isMachine && s.owner.Kind == machineconfig.KindMachine:
		return s.owner, source.Path
	case isMachine:
		return s.owner, inTemplate(source.Path)
	case isConfig && s.Template != "":
		return manifest.Ref{Kind: KindTalosConfigTemplate, Namespace: s.Ref.Namespace, Name: s.Template}, inTemplate(source.Path)
	default:
		return manifest.Ref{Kind: source.Kind, Namespace: s.Ref.Namespace, Name: source.Name}, source.Path
	}
}

// inControlPlane maps a Machine field path to the corresponding TalosControlPlane path.
func inControlPlane(path string) string {
	if path == "" || path == "spec.version" {
		return path
	}

	return "spec.machineTemplate." + path
}

func inTemplate(path string) string {
	if path == "" {
		return ""
	}

	return "spec.template." + path
}

// versionOf returns a Machine's Kubernetes version, or else its TalosControlPlane's. In files, the control-plane
// Machines of an adopted cluster always get the latter, because their manifests are never updated.
func versionOf(set *manifest.Set, machine *clusterv1.Machine) string {
	cluster := manifest.Find(set.Clusters, machine.Namespace, machine.Spec.ClusterName)
	if cluster == nil {
		return machine.Spec.Version
	}

	controlPlane := ControlPlaneOf(set, cluster)
	_, isControlPlane := machine.Labels[clusterv1.MachineControlPlaneLabel]
	adopted := controlPlane != nil && controlPlane.Spec.Origin == controlplanev1.OriginAdopted

	if isControlPlane && adopted && !set.Live {
		return controlPlane.Spec.Version
	}

	return upgradepath.KubernetesOf(controlPlane, machine)
}
