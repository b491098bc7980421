// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"cmp"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// CARequest is where a TalosControlPlane requests the rotation of one CA.
type CARequest struct {
	// Field is the name of the field in spec.rotate, and Value points to it.
	Field string
	Value *string

	// Retired is the annotation in which earlier releases stored the request.
	Retired string
}

// RequestOn locates the request for the CA in a TalosControlPlane.
func (c CA) RequestOn(tcp *controlplanev1.TalosControlPlane) CARequest {
	if c == KubernetesCA {
		return CARequest{Field: "kubernetesCA", Value: &tcp.Spec.Rotate.KubernetesCA, Retired: controlplanev1.RotateKubernetesCAAnnotation}
	}

	return CARequest{Field: "talosCA", Value: &tcp.Spec.Rotate.TalosCA, Retired: controlplanev1.RotateTalosCAAnnotation}
}

// RequestedBy returns the value with which a TalosControlPlane requests a rotation of the CA, or "". Validation rejects
// the field beside a stored annotation, so removing the field never brings an older request back.
func (c CA) RequestedBy(tcp *controlplanev1.TalosControlPlane) string {
	request := c.RequestOn(tcp)

	return cmp.Or(*request.Value, tcp.Annotations[request.Retired])
}

// FinishedAnnotation returns the annotation of the bundle Secret that has the request of the last finished rotation.
func (c CA) FinishedAnnotation() string {
	if c == KubernetesCA {
		return controlplanev1.RotatedKubernetesCAAnnotation
	}

	return controlplanev1.RotatedTalosCAAnnotation
}
