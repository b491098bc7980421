// SPDX-License-Identifier: Apache-2.0

package nodeops

import "slices"

// DoubtPhase is how far a Doubt has been tested. Phases are stored in annotations: never rename one.
type DoubtPhase string

const (
	// DoubtUndoing means that the running operation ends try mode.
	DoubtUndoing DoubtPhase = "Undoing"

	// DoubtTakingBack means that the change was confirmed, and is taken back on this node alone.
	DoubtTakingBack DoubtPhase = "TakingBack"

	// DoubtUndone means that the node has been observed without the change.
	DoubtUndone DoubtPhase = "Undone"

	// DoubtRepeated means that the node has had the change again. A symptom that returns now stops the rollout.
	DoubtRepeated DoubtPhase = "Repeated"
)

// Doubt is a symptom that a config change may or may not have caused: applications and interruptible nodes also fail by themselves.
type Doubt struct {
	Phase   DoubtPhase `json:"phase"`
	Problem string     `json:"problem"`

	// Key is that of the work during which the Suspects failed. It is empty if the node itself did.
	Key string `json:"key,omitempty"`

	// Suspects failed with the change. From DoubtUndone on, they have also recovered without it.
	Suspects []Workload `json:"suspects,omitempty"`

	// Unexplained names the workloads that failed and did not recover, without evidence that the change is the cause.
	Unexplained []string `json:"unexplained,omitempty"`
}

// Raised reports whether there is a doubt.
func (d Doubt) Raised() bool { return d.Phase != "" }

// Untested reports whether the node has yet to be observed without the change.
func (d Doubt) Untested() bool { return d.Phase == DoubtUndoing || d.Phase == DoubtTakingBack }

// Repeats reports whether some work is the second attempt at the one during which the Suspects failed.
func (d Doubt) Repeats(work *Work) bool { return d.Phase == DoubtRepeated && d.Key == work.Key }

// IsSuspect reports whether a workload is one of the Suspects.
func (d Doubt) IsSuspect(w Workload) bool {
	return slices.ContainsFunc(d.Suspects, func(suspect Workload) bool { return suspect.String() == w.String() })
}
