// SPDX-License-Identifier: Apache-2.0

package nodeops

import (
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Failure records failed work. It stops all work of its Kind in the cluster for as long as its Goal is desired.
type Failure struct {
	Kind    Kind   `json:"kind"`
	Goal    Goal   `json:"goal"`
	Message string `json:"message"`

	// Rollout is set if a config change did harm. That rollout is taken back on all nodes.
	Rollout string `json:"rollout,omitempty"`

	// Earlier is a rollout that is taken back too, because it was still watched and may be the cause.
	Earlier string `json:"earlier,omitempty"`

	// Check names what found the harm of a config change. Workload is set if that is the check of the workloads.
	Check    string   `json:"check,omitempty"`
	Workload Workload `json:"workload,omitzero"`

	// Retest is the zero value until the node has its previous config again, and Check has been repeated.
	Retest Retest `json:"retest,omitzero"`

	// NewImages is true if the work upgraded Kubernetes components.
	NewImages bool `json:"newImages,omitempty"`

	// IntroducedImages is true if any other config change named a new image. See Work.IntroducedImages.
	IntroducedImages bool `json:"introducedImages,omitempty"`

	// InheritedFrom names the deleted Machine on which the work failed, if this one has taken the failure over.
	InheritedFrom string `json:"from,omitempty"`

	// KeepsImages is true if the node's Talos cannot remove an image.
	KeepsImages bool `json:"keepsImages,omitempty"`
}

// PulledImages reports whether the failed work brought new images to the node, so that a faulty one may be the cause.
func (f Failure) PulledImages() bool {
	return f.NewImages || f.IntroducedImages || f.Kind == KindUpgrade
}

// RetryAdvice returns the command that retries the work on a node, followed by the ImageAdvice, if any.
func (f Failure) RetryAdvice(node string) string {
	return prose.JoinNonEmpty(". ", prose.Command("retry", node), f.ImageAdvice())
}

// ImageAdvice tells the user how to replace a faulty image on a node that cannot pull it again, or returns "".
func (f Failure) ImageAdvice() string {
	if !f.PulledImages() || !f.KeepsImages {
		return ""
	}

	return "Talos 1.12 never pulls the same image tag twice, so if an image was faulty, choose another version, or publish the image under another tag"
}

// Retest is the result of repeating a failed check with the previous config.
type Retest struct {
	Passed bool `json:"passed,omitempty"`

	// Problem is what still failed.
	Problem string `json:"problem,omitempty"`
}
