// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/tier"
)

// The commands must report every host. Their time limits apply to large clusters, so they are not checked here.
func TestCommandBenchmarksRunAtASmallSize(t *testing.T) {
	tier.OnlyLong(t)

	g := NewWithT(t)

	g.Expect(measureDistinct(t.Context(), sizes{fleet: 50})).To(HaveLen(9))
	g.Expect(measureAdopt(t.Context(), sizes{adoptFiles: 3})).To(HaveLen(3))
}
