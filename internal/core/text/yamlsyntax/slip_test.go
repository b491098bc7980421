// SPDX-License-Identifier: Apache-2.0

package yamlsyntax_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"go.yaml.in/yaml/v4"

	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

func TestSlipsAreFoundInValidYAML(t *testing.T) {
	for name, test := range map[string]struct {
		text, want string
		line       int
	}{
		"an indented item":         {text: "env:\n- A=b\n - C=d\n", want: "joins this line", line: 3},
		"an item without its dash": {text: "env:\n- A=b\n- C=d\n  E=f\n", want: "joins this line", line: 4},
		"after an empty line":      {text: "env:\n- A=b\n\n  E=f\n", want: "joins this line", line: 4},
		"a field without a space":  {text: "username: bob\n  password:x\n", want: "joins this line", line: 2},
		"a missing comma":          {text: "env: [A=b\n  C=d]\n", want: "joins this line", line: 2},
		"a comma for a colon":      {text: `{"username":"bob","password","x"}`, want: "has no value", line: 1},
		"a value in a key":         {text: "a: b\npassword:x: y\n", want: "a key contains", line: 2},
		"a login in a key":         {text: "proxy:bob:x@host: y\n", want: "a key contains", line: 1},
		"an expression":            {text: "match: disk.size > 1u &&\n  disk.transport=='nvme'\n"},
		"a sentence with a URL":    {text: "note: see\n  https://example.com\n"},
		"a wrapped line":           {text: "args: " + strings.Repeat("word ", 16) + "\n  --flag=x\n"},
		"a quoted value":           {text: "a: 'b\n  C=d'\n"},
		"a block":                  {text: "a: |\n  b\n  - C=d\n"},
		"a host and its port":      {text: "secret-registry:5000: {a: null}\n"},
		"a value before an item":   {text: "- a b\n  c\n- D=e\n"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			root := &yaml.Node{}
			g.Expect(yaml.Unmarshal([]byte(test.text), root)).To(Succeed())

			slip := yamlsyntax.FindSlip(root, []byte(test.text), 1)
			if test.want == "" {
				g.Expect(slip).To(BeNil())

				return
			}

			g.Expect(slip).To(MatchError(ContainSubstring(test.want)))
			g.Expect(slip.Line).To(Equal(test.line))
		})
	}
}
