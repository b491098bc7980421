// SPDX-License-Identifier: Apache-2.0

package version

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// valueRule records when Talos began to accept some values of an existing field. Older nodes reject the whole config.
type valueRule struct {
	// field is a JSON Pointer into documents of the kind.
	kind, field string

	// since is the minor version of the first Talos release that accepts the values. valueRules sets it.
	since int

	// value describes the values for error messages.
	value string

	// applies reports whether the rule applies to a value.
	applies func(value string) bool
}

func isNegative(value string) bool { return strings.HasPrefix(value, "-") }

func oneOf(values ...string) func(string) bool {
	return func(value string) bool { return slices.Contains(values, value) }
}

// valueRules returns a kind's rules for values that older Talos rejects: new enum values in any case, then newValues.
func valueRules(kind string) []valueRule {
	fields := firstMinorOfValue[kind]

	var rules []valueRule

	for _, field := range slices.Sorted(maps.Keys(fields)) {
		for _, value := range slices.Sorted(maps.Keys(fields[field])) {
			rules = append(rules, valueRule{
				field: field, since: fields[field][value], value: value,
				applies: func(have string) bool { return strings.EqualFold(have, value) },
			})
		}
	}

	for _, contract := range Supported() {
		for _, rule := range contract.Talos().facts().newValues {
			if rule.kind == kind {
				rule.since = contract.minor
				rules = append(rules, rule)
			}
		}
	}

	return rules
}

// CheckValues returns a *TooNewError, in order, for each value that a Talos release rejects in a document that passed
// CheckDocument. valueOf returns the encoded value at a JSON Pointer, or false if the field is unset.
func CheckValues(talos Talos, kind string, valueOf func(pointer string) (string, bool)) error {
	if talos.IsZero() {
		return errors.New("the machine's Talos version must be known to check values against it")
	}

	if _, known := firstMinorOfKind[kind]; !known {
		return fmt.Errorf("talos has no document kind %q", kind)
	}

	var errs []error

	for _, rule := range valueRules(kind) {
		if _, included := backport(talos, kind, rule.field); included || talos.Contract().AtLeast(rule.since) {
			continue
		}

		if value, set := valueOf(rule.field); set && rule.applies(value) {
			since := Contract{major: talosMajor, minor: rule.since}
			errs = append(errs, &TooNewError{Kind: kind, Field: rule.field, Value: rule.value, Since: since, Talos: talos})
		}
	}

	return errors.Join(errs...)
}
