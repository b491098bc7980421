// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// CanaryPodSpec configures the short-lived pod that tests the first node of each pool before and after a config change
// or an upgrade.
// +kubebuilder:validation:MinProperties=1
type CanaryPodSpec struct {
	// mode is Enabled (default) or Disabled.
	// +optional
	Mode CanaryPodMode `json:"mode,omitempty"`

	// image must provide BusyBox in /bin. Defaults to docker.io/library/busybox:1.37.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:Pattern=`^\S+$`
	Image string `json:"image,omitempty"`

	// namespace is an existing namespace of the workload cluster. Defaults to kube-system.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespace string `json:"namespace,omitempty"`

	// storageClassName names the CSI StorageClass of the volume that tests a Talos upgrade. Its reclaimPolicy must be
	// Delete. Defaults to such a class of Longhorn, if there is one.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	StorageClassName string `json:"storageClassName,omitempty"`

	// timeoutSeconds is how long one run may take. A run around a Talos upgrade gets three times as long. Defaults to 60.
	// +optional
	// +kubebuilder:validation:Minimum=10
	// +kubebuilder:validation:Maximum=3600
	TimeoutSeconds int32 `json:"timeoutSeconds,omitempty"`
}

// CanaryPodMode specifies whether the canary pod runs.
// +kubebuilder:validation:Enum=Enabled;Disabled
type CanaryPodMode string

const (
	// CanaryPodEnabled runs the canary pod.
	CanaryPodEnabled CanaryPodMode = "Enabled"

	// CanaryPodDisabled changes nodes without it.
	CanaryPodDisabled CanaryPodMode = "Disabled"
)

// CanaryPodLabel marks the canary's Jobs and Pods in the workload cluster. Its value is the name of the run.
const CanaryPodLabel = "controlplane.ichor.maesh.dev/canary"
