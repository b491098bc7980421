// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/gen/xslices"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/parallel"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/scaffold"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// ControlPlaneMachinesFile is applied once. The TalosControlPlane then owns and changes its objects.
const ControlPlaneMachinesFile = "control-plane-machines.yaml"

const (
	applyOnceComment = "# Apply this file once, then delete it. Keep it out of GitOps: the TalosControlPlane owns and updates these Machines.\n"

	incompleteComment = "# INCOMPLETE: the address of this host is unknown. Set spec.address of the TalosHost, and remove its paused annotation.\n"
)

// Folder is a cluster on TalosHosts.
type Folder struct {
	// Files hold no secret.
	Files   []scaffold.File
	Secrets []byte

	KubernetesCA x509.PEMEncodedCertificateAndKey

	// Incomplete are the sources of the nodes whose address is unknown.
	Incomplete []string
}

func (f *Folder) manifests() []byte {
	stream := slices.Clone(f.Secrets)

	for _, file := range f.Files {
		stream = append(append(stream, "---\n"...), file.Content...)
	}

	return stream
}

// unencodedFile is the content of one file of a Folder.
type unencodedFile struct {
	name, comment string
	objects       []any
}

// filesFor returns a file with the objects, after one for each ConfigMap, which holds what is too long to read there.
func filesFor(name, comment string, objects ...any) []unencodedFile {
	var (
		files  []unencodedFile
		others []any
	)

	for _, object := range objects {
		if configMap, ok := object.(*corev1.ConfigMap); ok {
			files = append(files, unencodedFile{name: "configmap-" + configMap.Name + ".yaml", objects: []any{configMap}})
		} else {
			others = append(others, object)
		}
	}

	return append(files, unencodedFile{name, comment, others})
}

func (f unencodedFile) encode() (scaffold.File, error) {
	content, err := yamlsyntax.MarshalReadable(f.objects...)

	return scaffold.File{Name: f.name, Content: append([]byte(f.comment), content...)}, err
}

// folder returns the manifests that adopt the nodes as TalosHosts.
func (model *Model) folder() (*Folder, error) {
	folder := &Folder{}
	controlPlanes, workers := withRole(model.Members, true), withRole(model.Members, false)

	files := filesFor("cluster.yaml", "", slices.Concat(model.cluster(controlPlanes), model.Shared, model.newWorkers(workers))...)

	controlPlaneMachines := xslices.FlatMap(controlPlanes, func(m *Member) []any { return model.machine(m, Platform(controlPlanes)) })
	files = append(files, filesFor(ControlPlaneMachinesFile, applyOnceComment, controlPlaneMachines...)...)

	for _, m := range model.Members {
		host := model.host(m)
		comment := ""

		if host.Spec.Address == "" {
			folder.Incomplete = append(folder.Incomplete, m.Source)
			number := len(folder.Incomplete)
			host.Spec.Address = fmt.Sprintf("0.0.%d.%d", number/256, number%256) // A distinct address that no real host has.
			host.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
			comment = incompleteComment
		}

		objects := append(slices.Clone(m.Objects), host)
		if !m.ControlPlane {
			objects = append(objects, model.machine(m, Platform([]*Member{m}))...)
		}

		files = append(files, filesFor(fmt.Sprintf("host-%s.yaml", m.Name), comment, objects...)...)
	}

	bundle, err := secrets.Decode([]byte(model.Bundle.StringData[secrets.BundleKey]), nil)
	if err != nil {
		return nil, err
	}

	folder.KubernetesCA = *bundle.Certs.K8s

	if folder.Files, err = parallel.Map(files, unencodedFile.encode); err != nil {
		return nil, err
	}

	folder.Secrets, err = yamlsyntax.MarshalReadable(append([]any{model.Bundle}, model.Secrets...)...)

	return folder, err
}

// ReferenceTo returns a reference to an object.
func ReferenceTo(version schema.GroupVersion, kind, name string) clusterv1.ContractVersionedObjectReference {
	return clusterv1.ContractVersionedObjectReference{APIGroup: version.Group, Kind: kind, Name: name}
}

// ControlPlane returns a TalosControlPlane that takes over the control-plane nodes, and updates them in place.
func (model *Model) ControlPlane(name string, template clusterv1.ContractVersionedObjectReference) *controlplanev1.TalosControlPlane {
	nodes := withRole(model.Members, true)

	controlPlane := &controlplanev1.TalosControlPlane{TypeMeta: TypeOf(controlplanev1.GroupVersion, inventory.KindTalosControlPlane), ObjectMeta: model.Meta(name)}
	controlPlane.Spec.Origin = controlplanev1.OriginAdopted
	controlPlane.Spec.Replicas = new(int32(len(nodes)))
	controlPlane.Spec.Version = nodes[0].Kubernetes.String()
	controlPlane.Spec.MachineTemplate.Spec.InfrastructureRef = template
	controlPlane.Spec.TalosConfigSpec.Platform = Platform(nodes)
	controlPlane.Spec.Rollout.Strategy.Type = controlplanev1.InPlaceRollout

	return controlPlane
}

func (model *Model) cluster(controlPlanes []*Member) []any {
	name := model.Name + controlPlaneSuffix

	cluster := &clusterv1.Cluster{TypeMeta: TypeOf(clusterv1.GroupVersion, clusterv1.ClusterKind), ObjectMeta: model.Meta(model.Name)}
	cluster.Spec.ClusterNetwork = model.Network
	cluster.Spec.ControlPlaneEndpoint = model.Endpoint
	cluster.Spec.ControlPlaneRef = ReferenceTo(controlplanev1.GroupVersion, inventory.KindTalosControlPlane, name)

	template := ReferenceTo(infrastructurev1.GroupVersion, infrastructurev1.TalosHostMachineTemplateKind, name)

	return []any{cluster, model.ClusterConfig, model.ControlPlane(name, template), model.hostTemplate(name, controlPlanes[0])}
}

// ContractOf returns the config contract of a group of nodes, or "" if it is the same as the cluster's.
func (model *Model) ContractOf(nodes []*Member) string {
	if contract := nodes[0].Contract.String(); contract != model.ClusterConfig.Spec.Talos.ConfigContract {
		return contract
	}

	return ""
}

// newWorkers returns an empty MachineDeployment for workers that join later. They follow the control plane's version.
func (model *Model) newWorkers(workers []*Member) []any {
	if len(workers) == 0 {
		return nil
	}

	name := model.Name + workersSuffix

	config := &bootstrapv1.TalosConfigTemplate{TypeMeta: TypeOf(bootstrapv1.GroupVersion, inventory.KindTalosConfigTemplate), ObjectMeta: model.Meta(name)}
	config.Spec.Template.Spec.Platform = Platform(workers)
	config.Spec.Template.Spec.ConfigContract = model.ContractOf(workers)

	deployment := &clusterv1.MachineDeployment{TypeMeta: TypeOf(clusterv1.GroupVersion, inventory.KindMachineDeployment), ObjectMeta: model.Meta(name)}
	deployment.Spec.ClusterName = model.Name
	deployment.Spec.Replicas = new(int32(0))
	deployment.Spec.Rollout.Strategy = clusterv1.MachineDeploymentRolloutStrategy{
		Type:          clusterv1.RollingUpdateMachineDeploymentStrategyType,
		RollingUpdate: clusterv1.MachineDeploymentRolloutStrategyRollingUpdate{MaxSurge: new(intstr.FromInt32(0)), MaxUnavailable: new(intstr.FromInt32(1))},
	}
	deployment.Spec.Template.Spec = clusterv1.MachineSpec{
		ClusterName:       model.Name,
		Bootstrap:         clusterv1.Bootstrap{ConfigRef: ReferenceTo(bootstrapv1.GroupVersion, inventory.KindTalosConfigTemplate, name)},
		InfrastructureRef: ReferenceTo(infrastructurev1.GroupVersion, infrastructurev1.TalosHostMachineTemplateKind, name),
	}

	return []any{deployment, config, model.hostTemplate(name, workers[0])}
}

func (model *Model) hostLabels(m *Member) map[string]string {
	if m.ControlPlane {
		return map[string]string{"cluster": model.Name, "role": "control-plane"}
	}

	return map[string]string{"cluster": model.Name, "role": "worker"}
}

func (model *Model) hostTemplate(name string, example *Member) *infrastructurev1.TalosHostMachineTemplate {
	template := &infrastructurev1.TalosHostMachineTemplate{
		TypeMeta: TypeOf(infrastructurev1.GroupVersion, infrastructurev1.TalosHostMachineTemplateKind), ObjectMeta: model.Meta(name),
	}
	template.Spec.Template.Spec.HostSelector = &metav1.LabelSelector{MatchLabels: model.hostLabels(example)}

	return template
}

func (model *Model) host(m *Member) *infrastructurev1.TalosHost {
	host := &infrastructurev1.TalosHost{TypeMeta: TypeOf(infrastructurev1.GroupVersion, infrastructurev1.TalosHostKind), ObjectMeta: model.Meta(m.Name)}
	host.Labels = model.hostLabels(m)
	host.Spec.Address = m.Address
	host.Spec.Values = m.values

	if id := m.Reported.SystemUUID; uuid.Validate(id) == nil && !hosts.IsPlaceholderUUID(id) {
		host.Spec.SystemUUID = id
	}

	return host
}

// machine returns a node's Machine with its TalosConfig and TalosHostMachine.
func (model *Model) machine(m *Member, platform bootstrapv1.Platform) []any {
	config := &bootstrapv1.TalosConfig{TypeMeta: TypeOf(bootstrapv1.GroupVersion, machineconfig.KindTalosConfig), ObjectMeta: model.Meta(m.Name)}
	config.Spec.Platform = platform
	config.Spec.ConfigContract = m.Contract.String()

	hostMachine := &infrastructurev1.TalosHostMachine{TypeMeta: TypeOf(infrastructurev1.GroupVersion, infrastructurev1.TalosHostMachineKind), ObjectMeta: model.Meta(m.Name)}
	hostMachine.Spec.HostName = m.Name
	hostMachine.Spec.Mode = infrastructurev1.HostModeAdopt

	machine := &clusterv1.Machine{TypeMeta: TypeOf(clusterv1.GroupVersion, machineconfig.KindMachine), ObjectMeta: model.Meta(m.Name)}
	machine.Labels = map[string]string{infrastructurev1.HostLabel: m.Name}
	machine.Spec = clusterv1.MachineSpec{
		ClusterName: model.Name, Version: m.Kubernetes.String(),
		InfrastructureRef: ReferenceTo(infrastructurev1.GroupVersion, infrastructurev1.TalosHostMachineKind, m.Name),

		// The Secret does not exist. Its name tells Cluster API and Ichor that the node needs no bootstrap data.
		Bootstrap: clusterv1.Bootstrap{ConfigRef: ReferenceTo(bootstrapv1.GroupVersion, machineconfig.KindTalosConfig, m.Name), DataSecretName: new("adopted")},
	}

	// Without a version, a worker follows the TalosControlPlane.
	if !m.ControlPlane && m.Kubernetes.Equal(model.Members[0].Kubernetes) {
		machine.Spec.Version = ""
	}

	if m.ControlPlane {
		machine.Labels[clusterv1.MachineControlPlaneLabel] = ""
		machine.Labels[clusterv1.MachineControlPlaneNameLabel] = model.Name + controlPlaneSuffix
	}

	return []any{machine, config, hostMachine}
}
