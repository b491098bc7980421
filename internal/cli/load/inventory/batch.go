// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"iter"

	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/parallel"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

// maxBatch limits how many configs RenderAll holds at once.
const maxBatch = 32

// Outcome is what Render returns for a machine.
type Outcome struct {
	Subject *Subject
	Result  Result
	Err     error
}

// RenderAll is Render for each subject in order, on all processors. Nothing is rendered while the loop's body runs.
func (r *Renderer) RenderAll(subjects []*Subject, provenance bool) iter.Seq[Outcome] {
	render := func(subject *Subject) (Outcome, error) {
		result, err := r.renderWithSamples(subject, provenance)

		return Outcome{subject, result, err}, err
	}

	return func(yield func(Outcome) bool) {
		for rest := subjects; len(rest) > 0; {
			outcomes, _ := parallel.Map(rest[:r.batchSize(rest)], render) // Each outcome has its own error.
			rest = rest[len(outcomes):]

			for _, outcome := range outcomes {
				if outcome.Err == nil {
					r.previous = outcome.Result.Config
				}

				if !yield(outcome) {
					return
				}
			}
		}
	}
}

// batchSize returns how many of the first subjects can render at once. One that may create its bundle renders alone.
func (r *Renderer) batchSize(subjects []*Subject) int {
	size := 0

	for size < min(len(subjects), maxBatch) && r.hasBundle(subjects[size]) {
		size++
	}

	return max(size, 1)
}

func (r *Renderer) hasBundle(subject *Subject) bool {
	own := r.ownBundles[manifest.RefTo(machineconfig.KindCluster, subject.Cluster)]

	return own != nil && own.content != nil
}
