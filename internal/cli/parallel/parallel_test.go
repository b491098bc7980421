// SPDX-License-Identifier: Apache-2.0

package parallel_test

import (
	"errors"
	"strconv"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/parallel"
)

func TestResultsAndErrorsKeepTheOrderOfTheItems(t *testing.T) {
	g := NewWithT(t)

	items := make([]int, 1000)
	for i := range items {
		items[i] = i
	}

	results, err := parallel.Map(items, func(item int) (int, error) {
		if item%400 == 0 {
			return item, errors.New(strconv.Itoa(item))
		}

		return item, nil
	})

	g.Expect(results).To(Equal(items))
	g.Expect(err).To(MatchError("0\n400\n800"))
}

func TestPanicOfAComputationReachesTheCaller(t *testing.T) {
	NewWithT(t).Expect(func() {
		_ = parallel.Each([]int{1, 2}, func(int) error { panic("broken") })
	}).To(PanicWith(HavePrefix("broken")))
}
