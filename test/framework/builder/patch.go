// SPDX-License-Identifier: Apache-2.0

package builder

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
)

// PatchBuilder builds a TalosConfigPatch.
type PatchBuilder struct {
	patch *bootstrapv1.TalosConfigPatch
}

// Patch returns a builder for a Cluster-layer patch with the given documents.
func Patch(cluster, name string, documents ...machineconfigv1alpha1.Document) *PatchBuilder {
	return &PatchBuilder{patch: &bootstrapv1.TalosConfigPatch{
		TypeMeta:   kindIn(bootstrapv1.GroupVersion, "TalosConfigPatch"),
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: bootstrapv1.TalosConfigPatchSpec{
			ClusterTargeting: bootstrapv1.ClusterTargeting{ClusterName: cluster},
			Layer:            bootstrapv1.PatchLayerCluster,
			Documents:        documents,
		},
	}}
}

// PoolPatch returns a builder for a Pool-layer patch that applies to the machines that reference it.
func PoolPatch(name string, documents ...machineconfigv1alpha1.Document) *PatchBuilder {
	return Patch("", name, documents...).With(func(patch *bootstrapv1.TalosConfigPatch) { patch.Spec.Layer = bootstrapv1.PatchLayerPool })
}

// Role targets machines with the given role.
func (b *PatchBuilder) Role(role bootstrapv1.MachineRole) *PatchBuilder {
	b.patch.Spec.Layer = bootstrapv1.PatchLayerRole
	b.patch.Spec.Role = role

	return b
}

// Pool moves the patch to the Pool layer, and targets the machines with the given label.
func (b *PatchBuilder) Pool(key, value string) *PatchBuilder {
	b.patch.Spec.Layer = bootstrapv1.PatchLayerPool
	b.patch.Spec.MachineSelector = &metav1.LabelSelector{MatchLabels: map[string]string{key: value}}

	return b
}

// With applies a function to the patch that is being built.
func (b *PatchBuilder) With(change func(*bootstrapv1.TalosConfigPatch)) *PatchBuilder {
	change(b.patch)

	return b
}

// Objects returns the patch.
func (b *PatchBuilder) Objects() []client.Object { return []client.Object{b.patch.DeepCopy()} }
