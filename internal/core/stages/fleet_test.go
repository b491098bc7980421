// SPDX-License-Identifier: Apache-2.0

package stages_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/stages"
)

// Each cluster is written as NAME:EARLIER,EARLIER. The case checks the first.
func TestStageNumbersAndCycles(t *testing.T) {
	for fleet, want := range map[string]struct {
		number  int32
		problem string
	}{
		"b:a a:":              {2, ""},
		"d:a,c c:b b:a a:":    {4, ""},
		"b:typo a:":           {2, "matches no Cluster of namespace n"},
		"a:a":                 {0, "forms a cycle through Cluster a"},
		"a:b b:c c:a":         {0, "forms a cycle through Cluster b"},
		"behind:a,x a:b b:a ": {0, ""},
	} {
		t.Run(fleet, func(t *testing.T) {
			var members []stages.Member

			for each := range strings.FieldsSeq(fleet) {
				name, after, _ := strings.Cut(each, ":")
				members = append(members, *member("n", name, after))
			}

			first := members[0].ControlPlane
			stage := stages.NewFleet(members).StageOf(first)

			g := NewWithT(t)
			g.Expect(stage.Number).To(Equal(want.number))
			g.Expect(stage.Problem).To(ContainSubstring(want.problem))
			g.Expect(stage.Problem == "").To(Equal(want.problem == ""), stage.Problem)
		})
	}
}
