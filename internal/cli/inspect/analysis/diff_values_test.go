// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

func TestValuesAreComparedAsYAMLLines(t *testing.T) {
	for name, tc := range map[string]struct {
		from, to any
		want     string
	}{
		"a removed map": {from: map[string]any{"a": true, "b": "1"}, want: "- a: true\n- b: \"1\""},
		"one item":      {from: []any{1, 2, 3, 4, 5}, to: []any{1, 2, 3, 4, 6}, want: "  - 2\n  - 3\n  - 4\n- - 5\n+ - 6"},
		"a file":        {from: "a\nb\n", to: "a\nc\n", want: "  |\n    a\n-   b\n+   c"},
		"a secret":      {from: "masked", to: "masked", want: "- masked\n+ masked"},
		"a long list":   {to: make([]int, maxValueLines+2), want: strings.Repeat("+ - 0\n", maxValueLines) + "  ... and 2 more lines"},
		"no values":     {},
	} {
		t.Run(name, func(t *testing.T) {
			NewWithT(t).Expect(strings.Join(FieldDiff{From: tc.from, To: tc.to}.yamlDiffLines(), "\n")).To(Equal(tc.want), name)
		})
	}
}

func TestChangesThatANodeAlreadyRunsAreDropped(t *testing.T) {
	g := NewWithT(t)
	removed := FieldDiff{Path: "a", From: "bad"}
	modified := FieldDiff{Path: "b", From: "bad", To: "masked", desired: "good"}
	edit := MachineDiff{Effect: "Try", Changes: []FieldDiff{removed, modified}}

	g.Expect(edit.WithoutApplied(MachineDiff{})).To(Equal(edit))
	g.Expect(edit.WithoutApplied(MachineDiff{running: map[string]any{"a": nil, "b": "other"}}).Changes).To(ConsistOf(modified))
	g.Expect(edit.WithoutApplied(MachineDiff{running: map[string]any{"a": nil, "b": "good"}})).
		To(And(HaveField("Effect", EffectUnchanged), HaveField("Changes", BeEmpty())))
}

func TestEffectIsThatOfTheChangesThatRemain(t *testing.T) {
	edit := MachineDiff{Effect: "Restart", Changes: []FieldDiff{{Path: "kubelet", Effect: "Restart"}, {Path: "label", Effect: "Immediate"}}}

	NewWithT(t).Expect(edit.WithoutApplied(MachineDiff{running: map[string]any{"kubelet": nil}}).Effect).To(Equal("Immediate"))
}
