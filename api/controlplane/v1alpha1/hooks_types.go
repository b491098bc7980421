// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// RebootHooks are Jobs that run in the workload cluster around each reboot. Each is created from the jobTemplate of a
// suspended CronJob.
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="has(self.beforeDrain) || has(self.afterReboot)",message="set beforeDrain, afterReboot or both"
type RebootHooks struct {
	// beforeDrain names the CronJob whose Job must succeed before the node is drained.
	// +optional
	BeforeDrain CronJobReference `json:"beforeDrain,omitempty,omitzero"`

	// afterReboot names the CronJob whose Job runs once the node is back in service, and also if the operation ends early.
	// +optional
	AfterReboot CronJobReference `json:"afterReboot,omitempty,omitzero"`

	// timeoutSeconds is how long each Job may take before the operation is reported as stuck. It never skips a hook.
	// Defaults to 600.
	// +optional
	// +kubebuilder:validation:Minimum=1
	TimeoutSeconds int32 `json:"timeoutSeconds,omitempty"`
}

// CronJobReference names a suspended CronJob in the workload cluster.
type CronJobReference struct {
	// namespace of the CronJob and of its Jobs.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Namespace string `json:"namespace,omitempty"`

	// name of the CronJob.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=52
	Name string `json:"name,omitempty"`
}

// IsDefined reports whether the reference is set.
func (r CronJobReference) IsDefined() bool { return r.Name != "" }

// HookLabel on a Job in the workload cluster names the hook that it runs: before-drain or after-reboot.
const HookLabel = "controlplane.ichor.maesh.dev/hook"

// Environment variables of all containers of a hook's Job.
const (
	// HookNodeNameVariable is the name of the Node.
	HookNodeNameVariable = "ICHOR_NODE_NAME"

	// HookOperationVariable is the kind of the operation: Upgrade, Config, Reboot or Maintenance.
	HookOperationVariable = "ICHOR_OPERATION"
)
