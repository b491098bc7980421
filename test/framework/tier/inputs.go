// SPDX-License-Identifier: Apache-2.0

package tier

import "os"

// ender is a test or a Ginkgo spec.
type ender interface {
	Helper()
	Skip(args ...any)
	Fatal(args ...any)
}

// Missing ends a test that lacks a program or file from outside the repository. It skips the test, or fails it if
// ICHOR_REQUIRE_INPUTS is set, as in the GitHub workflow.
func Missing(t ender, reason string) {
	t.Helper()

	if os.Getenv("ICHOR_REQUIRE_INPUTS") == "" {
		t.Skip(reason)
	} else {
		t.Fatal(reason)
	}
}
