// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/siderolabs/talos/pkg/machinery/config/config"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// Finding is one problem in a config or patch. It does not contain secret values.
type Finding struct {
	// Rule is empty for Talos' own validation.
	Rule ID
	// Document is zero if the finding concerns the whole config.
	Document merge.ID
	// Field is a JSON Pointer within Document, if known.
	Field string
	// Err describes the problem and the remedy.
	Err error
	// Advice follows Err in the message. It may depend on other fields, so Same ignores it.
	Advice string
	// Enforced makes the finding an error although its rule's severity depends on what nodes already run.
	Enforced bool

	twin address
}

type address struct {
	id      merge.ID
	pointer string
}

var legacyID = merge.ID{Kind: merge.LegacyKind}

// orEmpty returns a section of the legacy document, or an empty one if it is not set.
func orEmpty[T any](section *T) *T {
	if section == nil {
		return new(T)
	}

	return section
}

// Same reports whether both findings describe the same problem.
func (f Finding) Same(other Finding) bool {
	return f.Document == other.Document && f.Field == other.Field && f.Err.Error() == other.Err.Error()
}

// Twin returns the field that this one conflicts with. The document is zero if there is none.
func (f Finding) Twin() (document merge.ID, pointer string) { return f.twin.id, f.twin.pointer }

// Detail returns Err followed by the advice and the rule ID.
func (f Finding) Detail() error {
	err := f.Err
	if f.Advice != "" {
		err = fmt.Errorf("%w; %s", err, f.Advice)
	}

	if f.Rule != "" {
		err = fmt.Errorf("%w [rule: %s]", err, f.Rule)
	}

	return err
}

func findingf(document merge.ID, field, format string, args ...any) Finding {
	return Finding{Document: document, Field: field, Err: fmt.Errorf(format, args...)}
}

// findingf returns a finding for the value at the address.
func (a address) findingf(format string, args ...any) Finding {
	return findingf(a.id, a.pointer, format, args...)
}

func (f Finding) enforcedIf(enforced bool) Finding {
	f.Enforced = enforced

	return f
}

func (f Finding) withAdvice(advice string) Finding {
	f.Advice = advice

	return f
}

func hasKind(documents []config.Document, kind string) bool {
	return slices.ContainsFunc(documents, func(each config.Document) bool { return each.Kind() == kind })
}

func hasDocument(documents []config.Document, id merge.ID) bool {
	return slices.ContainsFunc(documents, func(each config.Document) bool { return merge.IDOf(each) == id })
}

// ruleError assigns an error to a different rule than the other findings of its check.
type ruleError struct {
	error

	rule ID
}

func (e *ruleError) Unwrap() error { return e.error }

func withRule(rule ID, err error) error { return &ruleError{err, rule} }

// tag assigns the rule to every finding that does not specify its own.
func tag(rule ID, lists ...[]Finding) []Finding {
	findings := slices.Concat(lists...)

	for i := range findings {
		findings[i].Rule = cmp.Or(findings[i].Rule, rule)
		if own, ok := errors.AsType[*ruleError](findings[i].Err); ok {
			findings[i].Rule = own.rule
		}
	}

	return findings
}

func sortFindings(findings []Finding) {
	slices.SortStableFunc(findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.Document.Kind, b.Document.Kind), cmp.Compare(a.Document.Name, b.Document.Name), cmp.Compare(a.Field, b.Field))
	})
}
