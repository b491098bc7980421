// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"k8s.io/utils/ptr"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// maxNarrowing limits the search for the offending field. An edit that sets more values is reported as a whole.
const maxNarrowing = 64

// maxAttributed limits how many errors are attributed and reported at once.
const maxAttributed = 16

// Culprits that are not edits.
const (
	inBase = -1
	absent = -2
)

// attributeAll turns findings into Errors that name the causing object, which for the base config is the Cluster.
func (r *render) attributeAll(findings []rules.Finding) []error {
	setters := r.setters()

	errs := make([]error, 0, maxAttributed+1)
	for i, culprit := range r.culprits(findings[:min(len(findings), maxAttributed)], r.settledFindings) {
		errs = append(errs, r.attribute(withConflictSource(findings[i], setters), culprit))
	}

	if rest := len(findings) - maxAttributed; rest > 0 {
		errs = append(errs, &Error{Reason: ReasonValidationFailed, Err: fmt.Errorf("and %d more errors: fix these first", rest)})
	}

	return errs
}

// culprits replays the edits, and returns for each finding the index of the edit from which on check keeps reporting
// it. The index is inBase if the base config already has the finding, and absent if the final config lacks it.
func (r *render) culprits(findings []rules.Finding, check func(*merge.Config) []rules.Finding) []int {
	if len(findings) == 0 {
		return nil
	}

	culprits := slices.Repeat([]int{absent}, len(findings))

	replay := merge.New(r.provider)

	for i := inBase; i < len(r.edits); i++ {
		if i != inBase && r.edits[i].apply(replay, nil) != nil {
			break
		}

		if i != inBase && !slices.ContainsFunc(findings, r.edits[i].mayAffect) {
			continue
		}

		present := check(replay)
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

// settledFindings checks a partly merged config after the final cleanup (settle), as if no edit followed. The conflicts
// that the cleanup resolves would otherwise hide Talos' own errors.
func (r *render) settledFindings(partial *merge.Config) []rules.Finding {
	scratch := *r
	scratch.warnings = nil
	scratch.warned = nil

	settled, err := partial.Clone()
	if err != nil || scratch.settle(settled) != nil {
		return r.findings(partial)
	}

	return r.findings(settled)
}

// mayAffect reports whether the edit can cause or resolve a finding. That requires touching the finding's document, or
// the legacy document that others are checked against. Any edit can affect a finding without a document, or an enforced
// one, which spans documents.
func (e edit) mayAffect(f rules.Finding) bool {
	return f.Document == (merge.ID{}) || f.Enforced || slices.ContainsFunc(e.touches, func(id merge.ID) bool {
		return id == f.Document || id.Kind == merge.LegacyKind || f.Document.Kind == merge.LegacyKind
	})
}

// attribute returns the Error for a finding, with the source of the edit at index culprit, or else the Cluster.
func (r *render) attribute(f rules.Finding, culprit int) *Error {
	fault := newError(ReasonValidationFailed, Source{Layer: LayerBase, Kind: KindCluster, Name: r.in.Cluster.Name}, f)

	if f.Rule == rules.InstallDisk {
		fault.Source = talosConfigSource(LayerSystem, r.in.TalosConfig, "spec.install")

		return fault
	}

	if culprit == inBase || culprit == absent {
		return fault
	}

	fault.Source = r.edits[culprit].source
	if fault.Field == "" {
		fault.Document, fault.Field = r.narrow(culprit, f, fault.Document)
	}

	return fault
}

// narrow returns the document and field that cause a finding, by removing the culprit edit's values one at a time. If
// none does, it returns their common parent, or no field. document is returned if no single document can be named.
func (r *render) narrow(culprit int, f rules.Finding, document string) (string, string) {
	merged := merge.New(r.provider)

	var set []address

	created := map[merge.ID]bool{}

	for i, each := range r.edits[:culprit+1] {
		var observe merge.Observer
		if i == culprit {
			observe = func(change merge.Change) {
				switch {
				case isIdentityField(change.Pointer):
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

	// Prefer values in the finding's document. If the edit set none, the cause is in another document.
	if within := xslices.Filter(set, func(each address) bool { return each.id == f.Document }); len(within) > 0 {
		set = within
	}

	if len(set) == 0 || len(set) > maxNarrowing {
		return document, ""
	}

	if culprit, ok := r.causingValue(merged, set, f); ok {
		return culprit.id.String(), culprit.pointer
	}

	// In a document that the edit created, the cause may be any field, including a missing one.
	id := set[0].id
	if created[id] {
		return id.String(), ""
	}

	if slices.ContainsFunc(set, func(each address) bool { return each.id != id }) {
		return document, ""
	}

	return id.String(), commonPointer(set)
}

// causingValue returns the value whose removal resolves the finding. It prefers one whose removal causes no new
// finding, because removing a name or a required field also makes the original message disappear.
func (r *render) causingValue(merged *merge.Config, set []address, f rules.Finding) (address, bool) {
	var first *address

	before := r.settledFindings(merged)

	for i := range set {
		left, ok := r.without(merged, set[i])
		if !ok || slices.ContainsFunc(left, f.Same) {
			continue
		}

		if !slices.ContainsFunc(left, func(each rules.Finding) bool { return !slices.ContainsFunc(before, each.Same) }) {
			return set[i], true
		}

		first = cmp.Or(first, &set[i])
	}

	return ptr.Deref(first, address{}), first != nil
}

// without returns the findings after removing one value, or false if the value cannot be removed.
func (r *render) without(merged *merge.Config, value address) ([]rules.Finding, bool) {
	without, err := merged.Clone()
	if err != nil {
		return nil, false
	}

	if removed, err := without.Delete(value.id, value.pointer, nil); err != nil || !removed {
		return nil, false
	}

	return r.settledFindings(without), true
}

// commonPointer returns the deepest common ancestor of the pointers.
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
