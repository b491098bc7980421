// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// ControlPlaneBuilder builds a TalosControlPlane and the template of its machines' infrastructure.
type ControlPlaneBuilder struct {
	controlPlane   *controlplanev1.TalosControlPlane
	infrastructure Infrastructure
	template       string
}

// ControlPlane returns a builder for a control plane on simulated machines. Pass it to ClusterBuilder.ControlPlane.
func ControlPlane(cluster, name string, replicas int32) *ControlPlaneBuilder {
	return &ControlPlaneBuilder{
		controlPlane: &controlplanev1.TalosControlPlane{
			TypeMeta:   kindIn(controlplanev1.GroupVersion, "TalosControlPlane"),
			ObjectMeta: named(name, cluster),
			Spec: controlplanev1.TalosControlPlaneSpec{
				Replicas: &replicas, Version: KubernetesVersion, TalosConfigSpec: configSpec(),
			},
		},
		infrastructure: Sim{}, template: name,
	}
}

// On sets the infrastructure provider.
func (b *ControlPlaneBuilder) On(infrastructure Infrastructure) *ControlPlaneBuilder {
	b.infrastructure = infrastructure

	return b
}

// With applies a function to the TalosControlPlane that is being built.
func (b *ControlPlaneBuilder) With(change func(*controlplanev1.TalosControlPlane)) *ControlPlaneBuilder {
	change(b.controlPlane)

	return b
}

// Objects returns the template and the TalosControlPlane.
func (b *ControlPlaneBuilder) Objects() []client.Object {
	template := b.infrastructure.Template(b.template)

	controlPlane := b.controlPlane.DeepCopy()
	controlPlane.Spec.MachineTemplate.Spec.InfrastructureRef = referenceTo(template)

	return []client.Object{template, controlPlane}
}
