// SPDX-License-Identifier: Apache-2.0

package nodeops

import "slices"

// InvestigationPhase is how far an Investigation has come. Phases are stored in annotations: never rename one.
type InvestigationPhase string

const (
	// InvestigationUndoing means that the running operation ends try mode.
	InvestigationUndoing InvestigationPhase = "Undoing"

	// InvestigationTakingBack means that the change was confirmed, and is taken back on this node alone.
	InvestigationTakingBack InvestigationPhase = "TakingBack"

	// InvestigationUndone means that the node has been observed without the change.
	InvestigationUndone InvestigationPhase = "Undone"

	// InvestigationRepeated means that the node has had the change again. A symptom that returns now stops the rollout.
	InvestigationRepeated InvestigationPhase = "Repeated"
)

// Investigation tests whether a config change has caused a symptom: the node undoes the change, and then applies it
// again. That is needed for applications and interruptible nodes, which also fail by themselves.
type Investigation struct {
	Phase   InvestigationPhase `json:"phase"`
	Problem string             `json:"problem"`

	// Key is the Work.Key of the work during which the Suspects failed. It is empty if the node itself failed, and not a workload.
	Key WorkKey `json:"key,omitempty"`

	// Suspects are the workloads that failed with the change. From InvestigationUndone on, they have also recovered without it.
	Suspects []Workload `json:"suspects,omitempty"`

	// Unexplained names the workloads that failed and did not recover, without evidence that the change is the cause.
	Unexplained []string `json:"unexplained,omitempty"`
}

// Started reports whether there is an investigation.
func (i Investigation) Started() bool { return i.Phase != "" }

// AwaitsComparison reports whether the node has yet to be observed without the change.
func (i Investigation) AwaitsComparison() bool {
	return i.Phase == InvestigationUndoing || i.Phase == InvestigationTakingBack
}

// Repeats reports whether work is the second attempt at the change, which shows whether the same workloads fail again.
func (i Investigation) Repeats(work *Work) bool {
	return i.Phase == InvestigationRepeated && i.Key == work.Key
}

// IsSuspect reports whether a workload is among those that failed with the change.
func (i Investigation) IsSuspect(w Workload) bool {
	return slices.ContainsFunc(i.Suspects, func(suspect Workload) bool { return suspect.String() == w.String() })
}
