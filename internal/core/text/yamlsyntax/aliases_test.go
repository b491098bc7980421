// SPDX-License-Identifier: Apache-2.0

package yamlsyntax_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	sigsyaml "sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/test/framework/mutants"
)

// YAML aliases may expand to at most 16 MiB over all documents, however they are nested or encoded. repeated(n) has n
// aliases of a 1 MiB string. A plain syntax error is left for the parser to report.
func TestAliasesAreLimitedByWhatTheyExpandTo(t *testing.T) {
	repeated := func(times int) string {
		return "a: &a " + strings.Repeat("x", 1<<20) + "\nb: [" + strings.Repeat("*a,", times) + "]\n"
	}

	var nested strings.Builder

	nested.WriteString("l0: &l0 x\n")

	for level := range 40 {
		fmt.Fprintf(&nested, "l%d: &l%[1]d [*l%d, *l%[2]d]\n", level+1, level)
	}

	for name, test := range map[string]struct {
		text     string
		rejected bool
	}{
		"a few":                  {text: repeated(10)},
		"many":                   {text: repeated(20), rejected: true},
		"over several documents": {text: repeated(10) + "---\n" + repeated(10), rejected: true},
		"nested":                 {text: nested.String(), rejected: true},
		"invalid":                {text: "a: &a [*b"},
		"in UTF-16":              {text: "\xff\xfe" + strings.Join(strings.Split(repeated(20), ""), "\x00") + "\x00", rejected: true},
		"an ambiguous anchor":    {text: "c: &a x\n" + strings.Replace(repeated(20), "&a ", "&a?", 1), rejected: true},
	} {
		t.Run(name, func(t *testing.T) {
			NewWithT(t).Expect(yamlsyntax.CheckAliases([]byte(test.text)) != nil).To(Equal(test.rejected))
		})
	}
}

// Whatever aliases a text has, the check sees them: if one is repeated until the limit is exceeded, it fails.
func FuzzCheckAliases(f *testing.F) {
	f.Add("a: &b?X\nc: [ALIASES]\n")
	f.Add("d: &b x\na: &b?X\nc: [ALIASES]\n")
	mutants.Add(f, "a: &b X\nc: [ALIASES]\n", "- &b {k: X}\n- {<<: *b}\n- [ALIASES]\n", "a: &c [&b X]\n---\nb: &b X\nc: [*b, ALIASES]\n")

	const value, aliases = 4 << 10, 4200

	expand := strings.NewReplacer("X", strings.Repeat("x", value), "ALIASES", strings.Repeat("*b,", aliases))

	f.Fuzz(func(t *testing.T, template string) {
		text := []byte(expand.Replace(template))
		if len(template) > 200 || new(yamlsyntax.AliasBudget).Spend(text) != nil {
			return
		}

		// This is the reader of Kubernetes, which has another parser. JSON escapes a character in six at most.
		expanded, _ := sigsyaml.YAMLToJSON(text)
		NewWithT(t).Expect(len(expanded)).To(BeNumerically("<", 16<<20+6*len(text)))
	})
}

// One AliasBudget limits the expanded aliases of several texts to 16 MiB in total, so the second text of 10 MiB is
// rejected. Invalid YAML is an error only if it may contain aliases.
func TestTextsShareABudget(t *testing.T) {
	g := NewWithT(t)
	budget := yamlsyntax.AliasBudget{}
	text := []byte("[&a " + strings.Repeat("x", 1<<20) + strings.Repeat(", *a", 10) + "]")

	g.Expect(budget.Spend([]byte("not: valid: YAML"))).To(Succeed())
	g.Expect(budget.Spend([]byte("[&a?x, *a]"))).To(MatchError("it is not valid YAML"))
	g.Expect(budget.Spend(text)).To(Succeed())
	g.Expect(budget.Spend(text)).To(MatchError(yamlsyntax.ErrAliasesTooLarge))
}
