// SPDX-License-Identifier: Apache-2.0

package lists_test

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/lists"
)

func TestFirstAndCountConsiderOnlyMatchingItems(t *testing.T) {
	isEven := func(n int) bool { return n%2 == 0 }

	for name, test := range map[string]struct {
		items        []int
		first, count int
	}{
		"no items":        {},
		"no match":        {items: []int{1, 3}},
		"several matches": {items: []int{1, 4, 3, 6}, first: 4, count: 2},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			g.Expect(lists.First(test.items, isEven)).To(Equal(test.first))
			g.Expect(lists.Count(test.items, isEven)).To(Equal(test.count))
		})
	}
}
