// SPDX-License-Identifier: Apache-2.0

package yamlsyntax_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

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
	} {
		t.Run(name, func(t *testing.T) {
			NewWithT(t).Expect(yamlsyntax.CheckAliases([]byte(test.text)) != nil).To(Equal(test.rejected))
		})
	}
}
