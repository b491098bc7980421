// SPDX-License-Identifier: Apache-2.0

package builder

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
)

// ClusterBuilder builds a Cluster, its infrastructure and its TalosClusterConfig.
type ClusterBuilder struct {
	cluster        *clusterv1.Cluster
	config         *bootstrapv1.TalosClusterConfig
	infrastructure Infrastructure
	controlPlane   Builder
}

// Cluster returns a builder for a full-fidelity simulated cluster without a control-plane provider.
func Cluster(name string) *ClusterBuilder {
	return &ClusterBuilder{
		cluster: &clusterv1.Cluster{
			TypeMeta:   kindIn(clusterv1.GroupVersion, "Cluster"),
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec: clusterv1.ClusterSpec{ClusterNetwork: clusterv1.ClusterNetwork{
				Pods:          clusterv1.NetworkRanges{CIDRBlocks: []string{"10.244.0.0/16"}},
				Services:      clusterv1.NetworkRanges{CIDRBlocks: []string{"10.96.0.0/12"}},
				ServiceDomain: "cluster.local",
			}},
		},
		config: &bootstrapv1.TalosClusterConfig{
			TypeMeta:   kindIn(bootstrapv1.GroupVersion, "TalosClusterConfig"),
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec: bootstrapv1.TalosClusterConfigSpec{
				ClusterTargeting: bootstrapv1.ClusterTargeting{ClusterName: name},
				Talos:            bootstrapv1.TalosSpec{Version: TalosVersion},
			},
		},
		infrastructure: Sim{Fidelity: infrav1.FidelityFull},
	}
}

// Light selects machines with an etcd model and no Kubernetes. They start in milliseconds.
func (b *ClusterBuilder) Light() *ClusterBuilder { return b.On(Sim{Fidelity: infrav1.FidelityLight}) }

// InMemory selects machines with an etcd model and an in-memory Kubernetes API.
func (b *ClusterBuilder) InMemory() *ClusterBuilder {
	return b.On(Sim{Fidelity: infrav1.FidelityInMemory})
}

// On sets the infrastructure provider.
func (b *ClusterBuilder) On(infrastructure Infrastructure) *ClusterBuilder {
	b.infrastructure = infrastructure

	return b
}

// Label sets a label of the Cluster.
func (b *ClusterBuilder) Label(key, value string) *ClusterBuilder {
	metav1.SetMetaDataLabel(&b.cluster.ObjectMeta, key, value)

	return b
}

// ControlPlane sets the Cluster's control plane to the last object of the given builder. For a ControlPlaneBuilder,
// that is the TalosControlPlane.
func (b *ClusterBuilder) ControlPlane(controlPlane Builder) *ClusterBuilder {
	b.controlPlane = controlPlane

	return b
}

// With applies a function to the Cluster that is being built.
func (b *ClusterBuilder) With(change func(*clusterv1.Cluster)) *ClusterBuilder {
	change(b.cluster)

	return b
}

// Config applies a function to the TalosClusterConfig that is being built.
func (b *ClusterBuilder) Config(change func(*bootstrapv1.TalosClusterConfigSpec)) *ClusterBuilder {
	change(&b.config.Spec)

	return b
}

// Topology uses a ClusterClass instead of explicit infrastructure and control-plane objects.
func (b *ClusterBuilder) Topology(topology clusterv1.Topology) *ClusterBuilder {
	b.infrastructure = nil
	b.controlPlane = nil
	b.cluster.Spec.Topology = topology

	return b
}

// Objects returns the infrastructure, the TalosClusterConfig, the control plane if there is one, and the Cluster.
func (b *ClusterBuilder) Objects() []client.Object {
	if b.infrastructure == nil {
		return []client.Object{b.config.DeepCopy(), b.cluster.DeepCopy()}
	}

	cluster := b.cluster.DeepCopy()
	objects := []client.Object{b.config.DeepCopy()}

	if infrastructure := b.infrastructure.Cluster(b.cluster.Name); infrastructure != nil {
		cluster.Spec.InfrastructureRef = referenceTo(infrastructure)
		objects = append([]client.Object{infrastructure}, objects...)
	}

	if b.controlPlane != nil {
		made := b.controlPlane.Objects()
		cluster.Spec.ControlPlaneRef = referenceTo(made[len(made)-1])
		objects = append(objects, made...)
	}

	return append(objects, cluster)
}
