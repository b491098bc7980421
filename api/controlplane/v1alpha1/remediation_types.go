// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// RemediationSpec limits how often unhealthy machines are replaced. A retry is the replacement of a machine that was
// itself created to replace an unhealthy one.
// +kubebuilder:validation:MinProperties=1
type RemediationSpec struct {
	// maxRetry limits consecutive retries. Unlimited by default.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MaxRetry *int32 `json:"maxRetry,omitempty"`

	// retryPeriodSeconds is the minimum time between a remediation and its retry. Defaults to 0.
	// +optional
	// +kubebuilder:validation:Minimum=0
	RetryPeriodSeconds *int32 `json:"retryPeriodSeconds,omitempty"`

	// minHealthyPeriodSeconds is the time after a remediation at which a new failure counts as unrelated and resets the
	// retry count. Defaults to 3600.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MinHealthyPeriodSeconds *int32 `json:"minHealthyPeriodSeconds,omitempty"`
}
