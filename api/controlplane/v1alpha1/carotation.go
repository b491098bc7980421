// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// RotateSpec requests rotations. Each new value triggers one. A rotation that has started cannot be canceled.
// +kubebuilder:validation:MinProperties=1
type RotateSpec struct {
	// talosCA requests a rotation of the Talos API CA.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	TalosCA string `json:"talosCA,omitempty"`

	// kubernetesCA requests a rotation of the Kubernetes CA, which interrupts every pod that uses the Kubernetes API.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	KubernetesCA string `json:"kubernetesCA,omitempty"`
}

const (
	// RotateTalosCAAnnotation is retired in favor of spec.rotate.talosCA. A stored one stands for that field.
	RotateTalosCAAnnotation = "controlplane.ichor.maesh.dev/rotate-talos-ca"

	// RotatedTalosCAAnnotation on the Secret <cluster>-talos is the last value of spec.rotate.talosCA that has finished.
	RotatedTalosCAAnnotation = "controlplane.ichor.maesh.dev/rotated-talos-ca"

	// RotateKubernetesCAAnnotation is retired in favor of spec.rotate.kubernetesCA. A stored one stands for that field.
	RotateKubernetesCAAnnotation = "controlplane.ichor.maesh.dev/rotate-kubernetes-ca"

	// RotatedKubernetesCAAnnotation on that Secret is the last value of spec.rotate.kubernetesCA that has finished.
	RotatedKubernetesCAAnnotation = "controlplane.ichor.maesh.dev/rotated-kubernetes-ca"
)

// Reasons of the NodeOperations condition that concern the cluster's CAs.
const (
	// CARotationInProgressReason means that a rotation waits to start, to enter its next phase, or to finish.
	CARotationInProgressReason = "CARotationInProgress"

	// CARotationBlockedReason means that a rotation waits, because it could not reach every node or would be overwritten.
	CARotationBlockedReason = "CARotationBlocked"

	// TalosCAMismatchReason means that all control-plane nodes have certificates from another Talos CA than the secrets bundle's.
	TalosCAMismatchReason = "TalosCAMismatch"
)
