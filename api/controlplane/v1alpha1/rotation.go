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

	// etcdCA requests a rotation of etcd's CA, which reboots each control-plane node three times.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	EtcdCA string `json:"etcdCA,omitempty"`

	// aggregatorCA requests a rotation of the CA with which the API server authenticates to extension API servers.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	AggregatorCA string `json:"aggregatorCA,omitempty"`

	// serviceAccountKey requests a rotation of the key that signs service account tokens.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	ServiceAccountKey string `json:"serviceAccountKey,omitempty"`

	// encryptionKey requests a rotation of the key that encrypts Secrets in etcd.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	EncryptionKey string `json:"encryptionKey,omitempty"`

	// joinToken requests a rotation of the token with which workers get their Talos API certificate.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	JoinToken string `json:"joinToken,omitempty"`

	// bootstrapToken requests a rotation of the token with which kubelets get their first certificate.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	BootstrapToken string `json:"bootstrapToken,omitempty"`

	// discoverySecret requests a rotation of the key that encrypts the data in the discovery service.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	DiscoverySecret string `json:"discoverySecret,omitempty"`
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

// EndpointAnnotation on a Cluster records the control-plane endpoint that its nodes use, and the progress of a move to
// spec.controlPlaneEndpoint. Do not edit it.
const EndpointAnnotation = "controlplane.ichor.maesh.dev/endpoint"

// Reasons of the NodeOperations condition that concern the cluster's secrets and its endpoint.
const (
	// CARotationInProgressReason means that a rotation waits to start, to enter its next phase, or to finish.
	CARotationInProgressReason = "CARotationInProgress"

	// CARotationBlockedReason means that a rotation waits, because it could not reach every node or would be overwritten.
	CARotationBlockedReason = "CARotationBlocked"

	// MovingEndpointReason means that a move of the control-plane endpoint waits to start, to enter its next phase, or to finish.
	MovingEndpointReason = "MovingEndpoint"

	// EndpointMoveBlockedReason means that a move of the endpoint is impossible, or waits for the user.
	EndpointMoveBlockedReason = "EndpointMoveBlocked"

	// TalosCAMismatchReason means that all control-plane nodes have certificates from another Talos CA than the secrets bundle's.
	TalosCAMismatchReason = "TalosCAMismatch"
)
