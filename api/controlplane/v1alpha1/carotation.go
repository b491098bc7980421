// SPDX-License-Identifier: Apache-2.0

package v1alpha1

const (
	// RotateTalosCAAnnotation on the TalosControlPlane requests a rotation of the Talos API CA. Each new value that is not
	// empty triggers one rotation. A rotation that has started cannot be canceled.
	RotateTalosCAAnnotation = "controlplane.ichor.maesh.dev/rotate-talos-ca"

	// RotatedTalosCAAnnotation on the Secret <cluster>-talos is the value of RotateTalosCAAnnotation whose rotation finished last.
	RotatedTalosCAAnnotation = "controlplane.ichor.maesh.dev/rotated-talos-ca"

	// RotateKubernetesCAAnnotation on the TalosControlPlane requests a rotation of the Kubernetes CA, which interrupts
	// every pod that uses the Kubernetes API. Each new value that is not empty triggers one rotation. A rotation that has
	// started cannot be canceled.
	RotateKubernetesCAAnnotation = "controlplane.ichor.maesh.dev/rotate-kubernetes-ca"

	// RotatedKubernetesCAAnnotation on the Secret <cluster>-talos is the last RotateKubernetesCAAnnotation that finished.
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
