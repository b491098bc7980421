// SPDX-License-Identifier: Apache-2.0

package configchange

import "slices"

// HasRule reports whether an unconditional classification rule covers a kind or one of its fields.
func HasRule(kind string, path ...string) bool {
	return slices.ContainsFunc(rules, func(r rule) bool { return r.when == nil && Change{Kind: kind, Path: path}.under(r.at...) })
}

// RuleLocations returns the locations of all rules and notes.
func RuleLocations() []string {
	var locations []string

	for _, r := range rules {
		locations = append(locations, r.at...)
	}

	for _, note := range notes {
		locations = append(locations, note.at...)
	}

	return locations
}

// Loads reports whether machinery can load the config.
func (c Config) Loads() bool { return c.load() != nil }
