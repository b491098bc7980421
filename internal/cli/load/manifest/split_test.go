// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

func TestDocumentsTogetherAreNoLargerThanTheirFile(t *testing.T) {
	content := strings.Repeat("---\na: 1\n", 1000)
	size := 0

	for _, document := range Split("f", []byte(content)) {
		size += len(document.Data)
	}

	NewWithT(t).Expect(size).To(BeNumerically("<=", len(content)))
}

// Each document is parsed apart from the three lines before it.
func TestErrorsOfALaterDocumentHaveTheLinesOfTheFile(t *testing.T) {
	for document, want := range map[string]string{
		"a: 1\n\tb: 2\n":     "f:5",
		"a: 1\nb: 2\na: 3\n": `line 6: key "a" already set`,
		"kind: a\nkind: b\n": "f:5",
	} {
		t.Run(document, func(t *testing.T) {
			_, err := parse(Split("f", []byte("a: 1\nb: 2\n---\n"+document))[1], "default")
			NewWithT(t).Expect(err).To(MatchError(ContainSubstring(want)))
		})
	}
}
