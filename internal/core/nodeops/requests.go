// SPDX-License-Identifier: Apache-2.0

package nodeops

import controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"

// Requests is what a Machine has received from its TalosNode. Package delivery fills it.
type Requests struct {
	// Reboot, Abort and Retry are the last delivered values of the TalosNode's fields. None is delivered twice.
	Reboot Request `json:"reboot,omitzero"`
	Abort  Request `json:"abort,omitzero"`
	Retry  Request `json:"retry,omitzero"`

	// RebootGoal identifies the wanted reboot, which is pending until it is History.HandledRebootRequest.
	RebootGoal Goal `json:"rebootGoal,omitempty"`

	// RebootRemoved is true if the last delivery found that a user had removed spec.reboot.
	RebootRemoved bool `json:"rebootRemoved,omitempty"`

	// Maintenance is the last maintenance that was requested.
	Maintenance Maintenance `json:"maintenance,omitzero"`

	// Aborting is the stored form of State.Abort.
	Aborting bool `json:"aborting,omitempty"`

	// Converted identifies the retired annotations that the Machine still has, so that each is converted once.
	Converted Converted `json:"converted,omitzero"`
}

// Request is one value of a field of a TalosNode.
type Request struct {
	Value string `json:"value,omitempty"`

	// By is the user who asked. It is empty for a converted annotation.
	By string `json:"by,omitempty"`
}

// Converted holds a digest of the value of each retired annotation, or "" if the Machine does not have that.
// Reboot outlasts its annotation, so that a template that sets the value again repeats no reboot.
type Converted struct {
	Reboot Goal   `json:"reboot,omitempty"`
	Abort  string `json:"abort,omitempty"`
}

// RebootRequested reports whether a requested reboot has yet to be carried out.
func (s State) RebootRequested() bool {
	return s.Requests.RebootGoal != "" && s.Requests.RebootGoal != s.History.HandledRebootRequest
}

// convert takes the requests that earlier releases stored in annotations. A reboot keeps the goal that they gave it.
func (r *Requests) convert(annotations map[string]string, running bool) {
	found := Converted{Reboot: r.Converted.Reboot}

	if value, ok := annotations[controlplanev1.RebootAnnotation]; ok {
		found.Reboot = RebootGoal(value)
	}

	if value, ok := annotations[controlplanev1.AbortOperationAnnotation]; ok {
		found.Abort = Digest(value)
	}

	if found.Reboot != "" && found.Reboot != r.Converted.Reboot {
		r.RebootGoal = found.Reboot
		r.Reboot.By = ""
	}

	if found.Abort != "" && found.Abort != r.Converted.Abort && running {
		r.Aborting = true
		r.Abort.By = ""
	}

	r.Converted = found
}
