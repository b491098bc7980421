// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"reflect"
	"slices"
	"strings"

	"github.com/pmezard/go-difflib/difflib"
	"github.com/siderolabs/gen/xslices"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	contextLines = 3

	// maxValueLines limits the diff of one field, which may hold a whole manifest.
	maxValueLines = 100
)

func (f FieldDiff) yamlDiffLines() []string {
	var lines []string

	add := func(mark string, texts []string) {
		for _, text := range texts {
			lines = append(lines, mark+" "+prose.Shorten(text))
		}
	}

	from, to := yamlLines(f.From), yamlLines(f.To)

	// The values are equal if only a masked secret changes.
	if slices.Equal(from, to) {
		add("-", from)
		add("+", to)
	}

	for i, hunk := range difflib.NewMatcher(from, to).GetGroupedOpCodes(contextLines) {
		if i > 0 {
			lines = append(lines, "  ...")
		}

		for _, edit := range hunk {
			if edit.Tag == 'e' {
				add(" ", from[edit.I1:edit.I2])
			} else {
				add("-", from[edit.I1:edit.I2])
				add("+", to[edit.J1:edit.J2])
			}
		}
	}

	return limited(lines)
}

func indented(lines []string) []string {
	return xslices.Map(lines, func(line string) string { return "  " + line })
}

func limited(lines []string) []string {
	if len(lines) > maxValueLines {
		return append(lines[:maxValueLines], "  ... and "+prose.Plural(len(lines)-maxValueLines, "more line"))
	}

	return lines
}

func yamlLines(value any) []string {
	encoded, err := yaml.Dump(value, yaml.WithIndent(2), yaml.WithLineWidth(-1), yaml.WithQuotePreference(yaml.QuoteDouble))
	if value == nil || err != nil {
		return nil
	}

	return strings.Split(strings.TrimSuffix(string(encoded), "\n"), "\n")
}

// WithoutApplied drops the changes that a node already runs, as after an automatic revert, and lowers the effect to
// that of the remaining ones. node is the machine's result of CompareWithNodes.
func (m MachineDiff) WithoutApplied(node MachineDiff) MachineDiff {
	remaining := slices.DeleteFunc(slices.Clone(m.Changes), func(change FieldDiff) bool {
		value, differs := node.running[change.Path]

		return differs && reflect.DeepEqual(value, change.desired)
	})

	onlyConfig := m.Current == m.Target && !m.NewTemplate
	if onlyConfig && len(remaining) == 0 && len(m.Changes) > 0 {
		return MachineDiff{Object: m.Object, Effect: EffectUnchanged, Notes: []string{"the edit restores the config that is already running"}}
	}

	if onlyConfig && hasEffect(m.Changes, m.Effect) {
		strongest := slices.IndexFunc(EffectOrder, func(effect string) bool { return hasEffect(remaining, effect) })

		m.Effect = EffectUnchanged
		if strongest >= 0 {
			m.Effect = EffectOrder[strongest]
		}
	}

	if !changesManifests(remaining) {
		m.Objects = nil
	}

	m.Changes = remaining

	return m
}

func hasEffect(changes []FieldDiff, effect string) bool {
	return slices.ContainsFunc(changes, func(change FieldDiff) bool { return change.Effect == effect })
}
