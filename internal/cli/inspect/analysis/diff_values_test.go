// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

// A changed value is shown as a line diff of its YAML, with three lines of context and a length limit. Equal values
// still appear as removed and added, because they are the masks of two different secrets.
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

// An edit removes field a and sets b to "good". WithoutApplied drops each change whose result the node already runs,
// such as after a failed change was taken back, comparing the real value instead of its mask. Without running values it
// drops nothing.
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

// The node already runs the kubelet change, which alone needed a restart. Once that is dropped, the machine's effect
// must be that of the remaining label change.
func TestEffectIsThatOfTheChangesThatRemain(t *testing.T) {
	edit := MachineDiff{Effect: "Restart", Changes: []FieldDiff{{Path: "kubelet", Effect: "Restart"}, {Path: "label", Effect: "Immediate"}}}

	NewWithT(t).Expect(edit.WithoutApplied(MachineDiff{running: map[string]any{"kubelet": nil}}).Effect).To(Equal("Immediate"))
}
