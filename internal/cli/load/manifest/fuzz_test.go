// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"encoding/json"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/mutants"
)

func FuzzSplit(f *testing.F) {
	mutants.Add(f, "# a\n---\napiVersion: v1\nkind: Secret\nmetadata: &m {name: a}\nstringData:\n  <<: *m\n  b: |\n    c\n...\n--- {kind: List, items: []}\n",
		`{"apiVersion":"v1","kind":"ConfigMap"}`+"\r\n"+`{"apiVersion":"v1","kind":"Secret"}`)

	f.Fuzz(func(t *testing.T, text string) {
		for _, document := range Split("input.yaml", []byte(text)) {
			if _, data, err := document.decode(); err != nil {
				NewWithT(t).Expect(err.Error()).To(ContainSubstring("input.yaml"))
			} else if data != nil {
				NewWithT(t).Expect(json.Valid(data)).To(BeTrue())
			}
		}
	})
}
