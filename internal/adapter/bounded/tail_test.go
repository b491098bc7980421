// SPDX-License-Identifier: Apache-2.0

package bounded_test

import (
	"io"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
)

func TestTailKeepsOnlyWholeLines(t *testing.T) {
	for name, test := range map[string]struct {
		limit int
		want  string
	}{
		"all":              {limit: 14, want: "one\ntwo\nthree\n"},
		"start of a line":  {limit: 10, want: "two\nthree\n"},
		"within a line":    {limit: 9, want: "three\n"},
		"line is too long": {limit: 2, want: ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			tail := &bounded.Tail{Limit: test.limit}

			for _, chunk := range []string{"one\ntw", "o\nthr", "ee\n"} {
				g.Expect(io.WriteString(tail, chunk)).To(Equal(len(chunk)))
			}

			g.Expect(tail.String()).To(Equal(test.want))
		})
	}
}
