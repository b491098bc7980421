// SPDX-License-Identifier: Apache-2.0

package docs_test

import (
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/records"
)

// When a user replaces an object, Ichor preserves the annotations that are its own records (IsRecord). An annotation
// that only users write must not be preserved, or they could not remove it that way. Of the keys in
// docs/annotations.md, only the listed ones, which Ichor also writes, may therefore be records.
func TestDocumentedRequestsAreNotKeptInAReplacement(t *testing.T) {
	var kept []string

	for _, row := range regexp.MustCompile("(?m)^\\| `(\\S+)` ").FindAllStringSubmatch(page(t, "annotations.md"), -1) {
		if _, name, _ := strings.Cut(row[1], "/"); records.IsRecord(row[1]) {
			kept = append(kept, name)
		}
	}

	NewWithT(t).Expect(kept).To(ConsistOf("last-known-node", "node-operations", "survivor"))
}
