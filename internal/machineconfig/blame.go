// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"fmt"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/machineconfig/rules"
)

// maxNarrowing bounds the search for the field at fault: a step that sets more values than this is named as a whole.
const maxNarrowing = 64

// maxBlamed is how many faults are traced to their source; nobody mends more at once.
const maxBlamed = 16

// What may be to blame besides a step.
const (
	theBase = -1
	absent  = -2
)

// blame turns findings into Errors that name the object that caused them. Findings in the base config are attributed to the Cluster.
func (r *render) blame(findings []rules.Finding) []error {
	errs := make([]error, 0, maxBlamed+1)
	for i, culprit := range r.culprits(findings[:min(len(findings), maxBlamed)]) {
		errs = append(errs, r.attribute(findings[i], culprit))
	}

	if rest := len(findings) - maxBlamed; rest > 0 {
		errs = append(errs, &Error{Reason: ReasonValidationFailed, Err: fmt.Errorf("and %d more faults: mend these first", rest)})
	}

	return errs
}

// culprits replays the steps and returns, for each finding, the index of the step after which it persists.
func (r *render) culprits(findings []rules.Finding) []int {
	if len(findings) == 0 {
		return nil
	}

	culprits := make([]int, len(findings))
	for i := range culprits {
		culprits[i] = absent
	}

	replay := merge.New(r.provider)

	for i := theBase; i < len(r.steps); i++ {
		if i != theBase {
			if err := r.steps[i].apply(replay, nil); err != nil {
				break
			}
		}

		if i != theBase && !slices.ContainsFunc(findings, r.steps[i].mayBring) {
			continue
		}

		present := r.findings(replay)
		for j, f := range findings {
			switch found := slices.ContainsFunc(present, f.Same); {
			case found && culprits[j] == absent:
				culprits[j] = i
			case !found:
				culprits[j] = absent
			}
		}
	}

	return culprits
}

// mayBring says whether the step can bring, or take away, a finding: it touches the finding's document, or the legacy one, which
// other documents are checked against. What is said of no document may come from any.
func (s step) mayBring(f rules.Finding) bool {
	return f.Document == (merge.ID{}) || slices.ContainsFunc(s.touches, func(id merge.ID) bool {
		return id == f.Document || id.Kind == merge.LegacyKind || f.Document.Kind == merge.LegacyKind
	})
}

func (r *render) attribute(f rules.Finding, culprit int) *Error {
	fault := newError(ReasonValidationFailed, Source{Layer: LayerBase, Kind: KindCluster, Name: r.in.Cluster.Name}, f)

	if f.Rule == rules.InstallDisk {
		fault.Source = Source{Layer: LayerSystem, Kind: KindTalosConfig, Name: r.in.TalosConfig.Name, Path: "spec.install"}

		return fault
	}

	if culprit == theBase || culprit == absent {
		return fault
	}

	fault.Source = r.steps[culprit].source
	if fault.Field == "" {
		fault.Document, fault.Field = r.narrow(culprit, f, fault.Document)
	}

	return fault
}

// narrow finds the field: of the values that the step set, the one without which the finding is not there, else, in a document
// that was there before, what they have in common.
func (r *render) narrow(culprit int, f rules.Finding, document string) (string, string) {
	merged := merge.New(r.provider)

	var set []address

	created := map[merge.ID]bool{}

	for i, each := range r.steps[:culprit+1] {
		var observe merge.Observer
		if i == culprit {
			observe = func(change merge.Change) {
				switch {
				case identifies(change.Pointer):
					created[change.ID] = created[change.ID] || change.Old == nil
				case change.Op == merge.OpSet:
					set = append(set, address{change.ID, change.Pointer})
				}
			}
		}

		if err := each.apply(merged, observe); err != nil {
			return document, ""
		}
	}

	// A rule of one document may be broken by another: then what the step wrote there is at fault.
	if within := ofDocument(set, f.Document); len(within) > 0 {
		set = within
	}

	if len(set) == 0 || len(set) > maxNarrowing {
		return document, ""
	}

	if culprit, ok := r.withoutWhich(merged, set, f); ok {
		return culprit.id.String(), culprit.pointer
	}

	// In a document that the step brought, anything may be at fault, what it lacks too.
	id := set[0].id
	if created[id] {
		return id.String(), ""
	}

	if slices.ContainsFunc(set, func(each address) bool { return each.id != id }) {
		return document, ""
	}

	return id.String(), commonPointer(set)
}

func ofDocument(set []address, id merge.ID) []address {
	var within []address

	for _, each := range set {
		if each.id == id {
			within = append(within, each)
		}
	}

	return within
}

// withoutWhich finds the value without which the finding is not there: the first whose removal brings no other finding, else the first.
// A name that Talos' words quote, or a field that must be set, takes the finding along too, and is not at fault.
func (r *render) withoutWhich(merged *merge.Config, set []address, f rules.Finding) (address, bool) {
	var first *address

	before := r.findings(merged)

	for i := range set {
		left, ok := r.without(merged, set[i])
		if !ok || slices.ContainsFunc(left, f.Same) {
			continue
		}

		if !slices.ContainsFunc(left, func(each rules.Finding) bool { return !slices.ContainsFunc(before, each.Same) }) {
			return set[i], true
		}

		if first == nil {
			first = &set[i]
		}
	}

	if first == nil {
		return address{}, false
	}

	return *first, true
}

// without are the findings when one value is taken out. It is false when it cannot be.
func (r *render) without(merged *merge.Config, value address) ([]rules.Finding, bool) {
	without, err := merged.Clone()
	if err != nil {
		return nil, false
	}

	if removed, err := without.Delete(value.id, value.pointer, nil); err != nil || !removed {
		return nil, false
	}

	return r.findings(without), true
}

// commonPointer is the deepest pointer that is above all the others, or one that is given alone.
func commonPointer(set []address) string {
	common := strings.Split(set[0].pointer, "/")

	for _, each := range set[1:] {
		tokens := strings.Split(each.pointer, "/")
		n := 0

		for n < min(len(common), len(tokens)) && common[n] == tokens[n] {
			n++
		}

		common = common[:n]
	}

	return strings.Join(common, "/")
}
