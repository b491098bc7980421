// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/tier"
)

// The UI benchmark runs on a small cluster and must load every page completely. Its time and memory limits apply to
// large clusters, so they are not checked here. In CI, test/integration/ui loads the same pages.
func TestUIBenchmarkLoadsEveryPage(t *testing.T) {
	tier.OnlyLong(t)

	g := NewWithT(t)

	results, err := measureUI(t.Context(), sizes{fleet: 60, volumes: 60})
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(results).To(HaveLen(len(uiPages) + 1))
	g.Expect(named(results, "ui: memory").measured).To(BeNumerically(">", 1))
}
