// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// KubernetesHopAnnotation on a control-plane Machine is the Kubernetes version of the hop that is being applied to its
// node in place. The controller removes it when the Machine has that version. Do not edit it.
const KubernetesHopAnnotation = "controlplane.ichor.maesh.dev/kubernetes-hop"

// MachineWaitingForUpgradePathReason of UpToDate means that the Machine needs no change until a later hop of the path.
const MachineWaitingForUpgradePathReason = "WaitingForUpgradePath"

// UpgradePathSpec configures upgrades across several minor versions.
type UpgradePathSpec struct {
	// mode Stepwise upgrades the cluster one minor version at a time.
	// +required
	Mode UpgradePathMode `json:"mode,omitempty"`

	// talosVersions replace the built-in intermediate releases, at most one for each minor version.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=64
	TalosVersions []string `json:"talosVersions,omitempty"`

	// kubernetesVersions replace the built-in intermediate releases, at most one for each minor version.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=64
	KubernetesVersions []string `json:"kubernetesVersions,omitempty"`
}

// UpgradePathMode specifies how minor versions are crossed.
// +kubebuilder:validation:Enum=Stepwise
type UpgradePathMode string

// StepwiseUpgradePath upgrades the cluster one minor version at a time.
const StepwiseUpgradePath UpgradePathMode = "Stepwise"

// Enabled reports whether the cluster has opted in.
func (s *UpgradePathSpec) Enabled() bool { return s.Mode == StepwiseUpgradePath }
