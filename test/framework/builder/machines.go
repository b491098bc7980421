// SPDX-License-Identifier: Apache-2.0

package builder

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// MachineBuilder builds a standalone Machine, its TalosConfig and its infrastructure, all with the same name.
type MachineBuilder struct {
	machine        *clusterv1.Machine
	config         *bootstrapv1.TalosConfig
	infrastructure Infrastructure
}

// Machine returns a builder for a simulated worker.
func Machine(cluster, name string) *MachineBuilder {
	return &MachineBuilder{
		machine: &clusterv1.Machine{
			TypeMeta:   kindIn(clusterv1.GroupVersion, "Machine"),
			ObjectMeta: named(name, cluster),
			Spec:       machineSpec(cluster, "TalosConfig", name),
		},
		config:         talosConfig(name, configSpec()),
		infrastructure: Sim{},
	}
}

// ControlPlaneMachine returns a builder for a control-plane Machine of a Cluster without a control-plane provider.
func ControlPlaneMachine(cluster, name string) *MachineBuilder {
	return Machine(cluster, name).Label(clusterv1.MachineControlPlaneLabel, "")
}

// On sets the infrastructure provider.
func (b *MachineBuilder) On(infrastructure Infrastructure) *MachineBuilder {
	b.infrastructure = infrastructure

	return b
}

// Sim runs the Machine on a simulated machine with the given spec.
func (b *MachineBuilder) Sim(spec infrav1.SimMachineSpec) *MachineBuilder {
	return b.On(Sim{MachineSpec: spec})
}

// Label sets a label of the Machine.
func (b *MachineBuilder) Label(key, value string) *MachineBuilder {
	metav1.SetMetaDataLabel(&b.machine.ObjectMeta, key, value)

	return b
}

// With applies a function to the Machine that is being built.
func (b *MachineBuilder) With(change func(*clusterv1.Machine)) *MachineBuilder {
	change(b.machine)

	return b
}

// Config applies a function to the TalosConfig that is being built.
func (b *MachineBuilder) Config(change func(*bootstrapv1.TalosConfigSpec)) *MachineBuilder {
	change(&b.config.Spec)

	return b
}

// Data boots the Machine from an existing Secret instead of a TalosConfig.
func (b *MachineBuilder) Data(secret string) *MachineBuilder {
	b.config = nil
	b.machine.Spec.Bootstrap = clusterv1.Bootstrap{DataSecretName: &secret}

	return b
}

// Objects returns the infrastructure, the TalosConfig and the Machine.
func (b *MachineBuilder) Objects() []client.Object {
	infrastructure := b.infrastructure.Machine(b.machine.Name)
	objects := []client.Object{infrastructure}

	if b.config != nil {
		objects = append(objects, b.config.DeepCopy())
	}

	machine := b.machine.DeepCopy()
	machine.Spec.InfrastructureRef = referenceTo(infrastructure)

	return append(objects, machine)
}

// WorkersBuilder builds a MachineDeployment and the templates of its machines, all with the same name.
type WorkersBuilder struct {
	deployment     *clusterv1.MachineDeployment
	template       *bootstrapv1.TalosConfigTemplate
	infrastructure Infrastructure
}

// Workers returns a builder for a MachineDeployment of simulated machines.
func Workers(cluster, name string, replicas int32) *WorkersBuilder {
	return &WorkersBuilder{
		deployment: &clusterv1.MachineDeployment{
			TypeMeta:   kindIn(clusterv1.GroupVersion, "MachineDeployment"),
			ObjectMeta: named(name, cluster),
			Spec: clusterv1.MachineDeploymentSpec{
				ClusterName: cluster, Replicas: &replicas,
				Template: clusterv1.MachineTemplateSpec{Spec: machineSpec(cluster, "TalosConfigTemplate", name)},
			},
		},
		template: &bootstrapv1.TalosConfigTemplate{
			TypeMeta:   kindIn(bootstrapv1.GroupVersion, "TalosConfigTemplate"),
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec:       bootstrapv1.TalosConfigTemplateSpec{Template: bootstrapv1.TalosConfigTemplateResource{Spec: configSpec()}},
		},
		infrastructure: Sim{},
	}
}

// On sets the infrastructure provider.
func (b *WorkersBuilder) On(infrastructure Infrastructure) *WorkersBuilder {
	b.infrastructure = infrastructure

	return b
}

// Label sets a label of the Machines, which patches may select.
func (b *WorkersBuilder) Label(key, value string) *WorkersBuilder {
	b.deployment.Spec.Template.Labels = labels.Merge(b.deployment.Spec.Template.Labels, labels.Set{key: value})

	return b
}

// With applies a function to the MachineDeployment that is being built.
func (b *WorkersBuilder) With(change func(*clusterv1.MachineDeployment)) *WorkersBuilder {
	change(b.deployment)

	return b
}

// Config applies a function to the TalosConfig spec in the MachineDeployment's template.
func (b *WorkersBuilder) Config(change func(*bootstrapv1.TalosConfigSpec)) *WorkersBuilder {
	change(&b.template.Spec.Template.Spec)

	return b
}

// Objects returns the templates and the MachineDeployment.
func (b *WorkersBuilder) Objects() []client.Object {
	infrastructure := b.infrastructure.Template(b.deployment.Name)

	deployment := b.deployment.DeepCopy()
	deployment.Spec.Template.Spec.InfrastructureRef = referenceTo(infrastructure)

	return []client.Object{infrastructure, b.template.DeepCopy(), deployment}
}

// PoolBuilder builds a MachinePool, its TalosConfig and its infrastructure, all with the same name.
type PoolBuilder struct {
	pool   *clusterv1.MachinePool
	config *bootstrapv1.TalosConfig
}

// Pool returns a builder for a MachinePool of simulated machines.
func Pool(cluster, name string, replicas int32) *PoolBuilder {
	return &PoolBuilder{
		pool: &clusterv1.MachinePool{
			TypeMeta:   kindIn(clusterv1.GroupVersion, "MachinePool"),
			ObjectMeta: named(name, cluster),
			Spec: clusterv1.MachinePoolSpec{
				ClusterName: cluster, Replicas: &replicas,
				Template: clusterv1.MachineTemplateSpec{Spec: machineSpec(cluster, "TalosConfig", name)},
			},
		},
		config: talosConfig(name, bootstrapv1.TalosConfigSpec{}),
	}
}

// Label sets a label of the machines, which patches may select.
func (b *PoolBuilder) Label(key, value string) *PoolBuilder {
	b.pool.Spec.Template.Labels = labels.Merge(b.pool.Spec.Template.Labels, labels.Set{key: value})

	return b
}

// Config applies a function to the TalosConfig that is being built.
func (b *PoolBuilder) Config(change func(*bootstrapv1.TalosConfigSpec)) *PoolBuilder {
	change(&b.config.Spec)

	return b
}

// Objects returns the infrastructure, the TalosConfig and the MachinePool.
func (b *PoolBuilder) Objects() []client.Object {
	infrastructure := &infrav1.SimMachinePool{TypeMeta: kindIn(infrav1.GroupVersion, "SimMachinePool"), ObjectMeta: metav1.ObjectMeta{Name: b.pool.Name}}

	pool := b.pool.DeepCopy()
	pool.Spec.Template.Spec.InfrastructureRef = referenceTo(infrastructure)

	return []client.Object{infrastructure, b.config.DeepCopy(), pool}
}
